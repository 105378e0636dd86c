using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>Linux before 5.8, where the sync of a whole file system does not report that a file could not be written.</summary>
public sealed class OldKernelTests
{
    private const int SegmentWriteBytes = 256 << 10;

    [Fact]
    [Trait("Stage", "long")]
    public async Task Segment_that_does_not_reach_the_disk_stops_the_server_and_its_messages_are_still_there()
    {
        using var directory = new TemporaryDirectory();
        var data = directory.File("data");
        var segment = Path.Combine(data, "seg/0000000000000001/0000000000000001.seg");
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = data, Wrapper = ["setarch", "--uname-2.6"] });
        await using (var connection = await NatsConnection.ConnectAsync(server.Port))
        {
            var client = await StanClient.ConnectAsync(connection);
            await client.PublishAsync("old", new string('x', SegmentWriteBytes));
        }

        using var tracer = await Strace.FailRunningAsync(server.ProcessId, directory.File("trace"), "fdatasync", segment);
        Assert.Equal(ServerProcess.Aborted, await server.StopAsync());
        Assert.Contains($"fdatasync of {segment} failed: Input/output error", server.Log, StringComparison.Ordinal);
        await tracer.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);

        await using var again = await server.StartAgainAsync();
        await using var second = await NatsConnection.ConnectAsync(again.Port);
        var reader = await StanClient.ConnectAsync(second);
        Assert.Equal(SegmentWriteBytes, (await (await reader.SubscribeAsync("old")).NextAsync()).Data.Length);
    }
}
