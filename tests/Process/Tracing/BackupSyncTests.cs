using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>The syncs of the commands that write backups and restore them.</summary>
[Trait("Stage", "extended")]
public sealed class BackupSyncTests
{
    /// <summary>After a power cut, a generation must not be there without its pieces.</summary>
    [Fact]
    public async Task Each_file_and_name_of_a_backup_is_synced_before_the_next_change()
    {
        using var directory = new TemporaryDirectory();
        var (place, trace) = (Directory.CreateDirectory(directory.File("place")).FullName, directory.File("trace"));
        await using var server = await StartAsync(directory);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        string[] generation = ["--to", $"{place}/generations", "--keep", "1"];
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var target in (string[][])[generation, generation, [$"{place}/file"]])
        {
            await nats.AskJetStreamAsync("STREAM.PURGE.S");
            await nats.RequestAsync("S", "message"u8);
            await Strace.RunTracedAsync(trace, "/^(rename|unlink|mkdir|fsync|fdatasync)", ["backup", .. target, "--server", server.Monitoring.ToString()]);
            var calls = SystemCallTrace.Read(trace).FindAll(call => call.Result == 0 && call.Mentions(place));
            foreach (var (index, call) in calls.Index().Where(static one => !IsSync(one.Item)))
            {
                var paths = Array.FindAll(call.Arguments.Split('"'), part => part.StartsWith(place, StringComparison.Ordinal));
                Assert.True(IsSyncOf(calls.ElementAtOrDefault(index + 1), Path.GetDirectoryName(paths[^1])!), $"No sync follows {call}.");
                Assert.True(paths.Length == 1 || calls.Take(index).Reverse().TakeWhile(other => !other.Mentions($"\"{paths[0]}\""))
                    .Any(other => IsSyncOf(other, paths[0])), $"No sync precedes {call}.");
                seen.Add(call.Name[..5]);
            }
        }

        Assert.Equal(["mkdir", "renam", "unlin"], seen.Order(StringComparer.Ordinal));

        static bool IsSync(SystemCall call) => call.Name is "fsync" or "fdatasync";

        static bool IsSyncOf(SystemCall? call, string path) => call is not null && IsSync(call) && call.Mentions($"<{path}>");
    }

    [Fact]
    public async Task Failed_sync_of_a_generation_or_of_a_restored_store_is_the_reason_that_is_named()
    {
        using var directory = new TemporaryDirectory();
        var (place, parent) = (directory.File("place"), Directory.CreateDirectory(directory.File("parent")).FullName);
        await using var server = await StartAsync(directory);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await server.AdministerAsync($"backup --to {place}");

        string[] backup = ["backup", "--to", place, "--keep", "1", "--server", server.Monitoring.ToString()];
        await FailAsync($"{place}/unfinished", backup);
        await FailAsync($"{place}/generations", backup);
        await FailAsync(parent, "restore", "--from", place, "-js", "-dir", $"{parent}/store");

        static async Task FailAsync(string path, params string[] command)
        {
            var (exitCode, output) = await Strace.RunWithFailingSyncsOfAsync(path, command);
            Assert.True(exitCode == 1 && output.Contains($"sync of {path} ", StringComparison.Ordinal), output);
        }
    }

    private static Task<ServerProcess> StartAsync(TemporaryDirectory directory) =>
        ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-js"] });
}
