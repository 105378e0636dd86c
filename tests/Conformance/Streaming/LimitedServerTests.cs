using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>Limits, on servers of their own, most with a few channels and subscriptions allowed.</summary>
[Trait("Stage", "extended")]
public sealed class LimitedServerTests
{
    [Fact]
    public async Task C4_Channel_above_the_limit_is_refused_to_publishers_and_subscribers()
    {
        await RunAsync(["-mc", "2"], static async client =>
        {
            await client.PublishAsync("one", "x");
            await client.SubscribeAsync("two");
            Assert.Equal("too many channels", (await client.TryPublishAsync("three", "x"u8)).Error);
            Assert.Equal("too many channels", (await client.TrySubscribeAsync("three")).Response.Error);
            await client.PublishAsync("two", "x");
        });
    }

    /// <summary>All publishes are in one write: whichever channel is created first, the last ones find no room.</summary>
    [Fact]
    public async Task C4_Of_many_new_channels_the_last_ones_are_refused()
    {
        await RunAsync(["-mc", "20"], static async client =>
        {
            var burst = new MemoryStream();
            var answers = new List<Task<PubAck>>();
            for (var i = 0; i < 30; i++)
            {
                burst.Write(client.EncodePublish($"channel-{i}", "x"u8, out var guid));
                answers.Add(client.ExpectAck(guid));
            }

            client.Nats.Send(burst.ToArray());
            var errors = (await Task.WhenAll(answers).WaitAsync(Timeouts.Long)).Select(static ack => ack.Error);
            Assert.Equal([.. Enumerable.Repeat("", 20), .. Enumerable.Repeat("too many channels", 10)], errors);
        });
    }

    [Fact]
    public async Task C5_Members_and_offline_durables_count_as_subscriptions()
    {
        await RunAsync(["-msu", "3"], static async client =>
        {
            var durable = await client.SubscribeAsync("limited", static request => request.DurableName = "d");
            Assert.Equal("", await durable.CloseAsync());
            await client.SubscribeAsync("limited", static request => request.QGroup = "g");
            var member = await client.SubscribeAsync("limited", static request => request.QGroup = "g");
            (_, var refused) = await client.TrySubscribeAsync("limited");
            Assert.Equal("too many subscriptions per channel", refused.Error);
            Assert.Equal("", await member.CloseAsync());
            await client.SubscribeAsync("limited");
            Assert.Equal("too many subscriptions per channel", (await client.TrySubscribeAsync("limited")).Response.Error);
            await client.SubscribeAsync("other");
        });
    }

    [Fact]
    public async Task W1_Server_is_found_below_its_own_discover_prefix_alone()
    {
        using var directory = new TemporaryDirectory();
        var configuration = directory.File("bayou.conf");
        await File.WriteAllTextAsync(configuration, "streaming { discover_prefix: here, store: memory }");
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", configuration] });
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var request = new ConnectRequest { ClientId = "a", HeartbeatInbox = UniqueName.Inbox() }.ToByteArray();
        Assert.Equal("", ConnectResponse.Parser.ParseFrom((await connection.RequestAsync("here.test-cluster", request)).Payload).Error);
        Assert.True((await connection.RequestAsync(StanClient.Discover, request)).IsNoResponders);
    }

    private static async Task RunAsync(string[] flags, Func<StanClient, Task> test)
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = flags });
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        await test(await StanClient.ConnectAsync(connection));
    }
}
