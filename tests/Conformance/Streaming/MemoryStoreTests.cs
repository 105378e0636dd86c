using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>A server with a memory store that is killed and started again.</summary>
[Trait("Stage", "extended")]
public sealed class MemoryStoreTests
{
    [Fact]
    public async Task S2_Everything_is_forgotten_and_clients_are_told()
    {
        const string channel = "forgotten";
        using var directory = new TemporaryDirectory();
        var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-st", "memory"] });
        try
        {
            await using var nats = await NatsConnection.ConnectAsync(server.Port, reconnects: true);
            var client = await StanClient.ConnectAsync(nats);
            var durable = await client.SubscribeAsync(channel, static request => request.DurableName = "d");
            await client.PublishAsync(channel, 1, 3);
            await durable.TakeAsync(3);
            Assert.Empty((await client.PingAsync()).Payload);

            var back = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            nats.Reconnected += () => back.TrySetResult();
            await server.KillAsync();
            await server.DisposeAsync();
            server = await server.StartAgainAsync();
            await back.Task.WaitAsync(Timeouts.Long);
            Assert.Equal("client has been replaced or is no longer registered", PingResponse.Parser.ParseFrom((await client.PingAsync()).Payload).Error);
            Assert.Equal("stan: invalid publish request", (await client.TryPublishAsync(channel, "late"u8)).Error);

            // After the restart the client id is free, the durable has lost its position, and sequences start at 1 again.
            var successor = await StanClient.ConnectAsync(nats, client.Id);
            var anew = await successor.SubscribeAsync(channel, static request => request.DurableName = "d");
            await successor.PublishAsync(channel, "first");
            var message = await anew.NextAsync();
            Assert.Equal((1ul, "first", false), (message.Sequence, message.Data.ToStringUtf8(), message.Redelivered));
            Assert.False(Directory.Exists(directory.File("data")));
        }
        finally
        {
            await server.DisposeAsync();
        }
    }
}
