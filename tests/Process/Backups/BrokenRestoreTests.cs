using System.Diagnostics;
using Bayou.ProcessTests.Streams;
using Bayou.ProcessTests.Tracing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Backups;

/// <summary>A server that is started on the directory of a restore which is under way, or was killed.</summary>
[Trait("Stage", "extended")]
public sealed class BrokenRestoreTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_does_not_start_until_the_restore_is_complete(bool hasLocks)
    {
        using var directory = new TemporaryDirectory();
        var (file, data, traces) = (await BackUpAsync(directory), directory.File("data"), 0);
        await RestoreAllButOneByteAsync(file, data, Launch().Wrapper, _ => RequireRefusalAsync("is in use by another server"));
        await RequireRefusalAsync("has a restore or import that did not end");
        await Programs.RunAsync([.. Launch().Wrapper, ServerProgram.Path, "restore", "--from", file, "-dir", data, "-js"]);
        await using var restored = await ServerProcess.StartAsync(Launch());
        Assert.Contains("message", await restored.AdministerAsync("stream messages S"), StringComparison.Ordinal);

        ServerLaunch Launch() => new()
        {
            Directory = data,
            Flags = ["-js"],
            Wrapper = hasLocks ? [] : Strace.Trace(data, directory.File($"trace{traces++}"), "flock", "flock:error=EOPNOTSUPP").Wrapper,
        };

        async Task RequireRefusalAsync(string reason)
        {
            await using var server = ServerProcess.Begin(Launch());
            Assert.Equal(1, await server.ExitAsync());
            Assert.Contains(reason, server.Log, StringComparison.Ordinal);
        }
    }

    /// <summary>Without locks, a restore that stands still for two seconds can lose its directory. What is in it then belongs to the other.</summary>
    [Fact]
    public async Task Restore_that_has_lost_its_directory_neither_completes_nor_deletes_anything()
    {
        using var directory = new TemporaryDirectory();
        var (file, data) = (await BackUpAsync(directory), directory.File("data"));
        var wrapper = Strace.Trace(data, directory.File("trace"), "flock", "flock:error=EOPNOTSUPP").Wrapper;
        await RestoreAllButOneByteAsync(file, data, wrapper, async restore =>
        {
            await File.WriteAllTextAsync(directory.File("claim"), "held by another server", Cancellation);
            File.Move(directory.File("claim"), Path.Combine(data, "OWNER"), overwrite: true);
            restore.StandardInput.BaseStream.WriteByte((await File.ReadAllBytesAsync(file, Cancellation))[^1]);
            restore.StandardInput.Close();
            await restore.WaitForExitAsync(Cancellation).WaitAsync(Timeouts.Long, Cancellation);
            Assert.Equal(1, restore.ExitCode);
        });

        Assert.Equal(["LOCK", "OWNER", "restore.partial"], Directory.GetFileSystemEntries(data).Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    private static async Task<string> BackUpAsync(TemporaryDirectory directory)
    {
        await using var lost = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("lost"), Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(lost.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await nats.RequestAsync("S", "message"u8);
        await lost.AdministerAsync($"backup {directory.File("backup")}");
        return directory.File("backup");
    }

    /// <summary>Does something while a restore waits for its last byte, and then kills the restore if it still runs.</summary>
    private static async Task RestoreAllButOneByteAsync(string file, string data, IEnumerable<string> wrapper, Func<Process, Task> meanwhile)
    {
        string[] command = [.. wrapper, ServerProgram.Path, "restore", "--from", "-", "-dir", data, "-js"];
        var start = new ProcessStartInfo(command[0], command[1..]) { UseShellExecute = false, RedirectStandardInput = true, RedirectStandardOutput = true };
        using var restore = Process.Start(start)!;
        try
        {
            await restore.StandardInput.BaseStream.WriteAsync((await File.ReadAllBytesAsync(file, Cancellation)).AsMemory(..^1), Cancellation);
            await restore.StandardInput.BaseStream.FlushAsync(Cancellation);
            await ConfiguredServers.UntilAsync(() => Task.FromResult(Directory.Exists(Path.Combine(data, "restore.partial"))), static has => has);
            await meanwhile(restore);
        }
        finally
        {
            restore.Kill(entireProcessTree: true);
            await restore.WaitForExitAsync(Cancellation);
        }
    }
}
