using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>A checkpoint that gave the disk all segments at once would hold up every publisher meanwhile.</summary>
[Trait("Stage", "extended")]
public sealed class WriteBackTests
{
    [Fact]
    public async Task Large_write_to_a_segment_goes_to_the_disk_in_pieces_before_the_sync_of_a_checkpoint()
    {
        using var directory = new TemporaryDirectory();
        var trace = directory.File("trace");
        await using var server = await ServerProcess.StartAsync(Strace.Trace(directory.File("data"), trace, "sync_file_range,syncfs"));
        await using (var connection = await NatsConnection.ConnectAsync(server.Port))
        {
            var client = await StanClient.ConnectAsync(connection);
            await client.PublishAsync("large", new string('x', 600 << 10));
        }

        Assert.Equal(0, await server.StopAsync());
        var calls = SystemCallTrace.Read(trace);
        Assert.SkipWhen(calls.TrueForAll(static call => call.Name != "syncfs"), "This file system is synced file by file.");
        Assert.True(calls.Count(static call => call.Name == "sync_file_range" && call.Mentions(".seg>")) > 1);
        Assert.Equal("syncfs", calls[^1].Name);
    }
}
