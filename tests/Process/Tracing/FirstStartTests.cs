using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>A first start makes more than the store. A power cut must take none of it, or the next start would find no store, or choose another one.</summary>
[Trait("Stage", "extended")]
public sealed class FirstStartTests
{
    [Fact]
    public async Task New_directories_and_the_note_of_the_choice_are_synced()
    {
        using var directory = new TemporaryDirectory();
        var (parent, trace) = (directory.File("parent"), directory.File("trace"));
        var (data, configuration) = (Path.Combine(parent, "data"), directory.File("bayou.conf"));
        var launch = Strace.Trace(directory.Path, trace, "fsync,fdatasync") with { ConfigurationFile = configuration };
        await File.WriteAllTextAsync(
            configuration,
            $$"""
            listen: "127.0.0.1:{{launch.Port}}"
            http: "127.0.0.1:{{launch.MonitoringPort}}"
            jetstream { store_dir: "{{data}}" }
            """,
            TestContext.Current.CancellationToken);
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            await server.KillAsync();
        }

        var syncs = SystemCallTrace.Read(trace).Where(static call => call.Result == 0).ToList();
        var note = Path.Combine(data, "CHOSEN");
        Assert.All((string[])[directory.Path, parent, note], path => Assert.True(LastSyncOf(path) >= 0, $"{path} is not synced."));
        Assert.True(LastSyncOf(data) > LastSyncOf(note), "The name of the note is not synced.");

        int LastSyncOf(string path) => syncs.FindLastIndex(call => call.Mentions($"<{path}>"));
    }
}
