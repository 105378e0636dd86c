using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.TestKit;
using Xunit;

namespace Bayou.NatsNet;

public sealed class CallTimeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Mirrors, outboxes and MQTT wait for news in this way. With a later answer, a quiet stream would look like a lost one.</summary>
    [Fact]
    public async Task A_wait_for_new_messages_ends_in_time_whatever_the_step_timeout()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("server.conf");
        await File.WriteAllTextAsync(file, "bayou { calls { step_timeout: 600s } }", Token);
        await using var server = await GrainServer.StartAsync("-js", "-c", file);
        var created = await server.Grains.GetGrain<IStreamsGrain>(0).CreateAsync(new StreamSettings { Name = "S", Subjects = ["s"], Replicas = 1 });

        var waiting = server.Grains.GetStream(created.Stream!.Channel).CopyAsync(new ExcerptRequest(0, Since: 0, Filters: [], Copier: ""));
        Assert.Empty((await waiting.WaitAsync(Timeouts.Long, Token))!.Messages);
    }
}
