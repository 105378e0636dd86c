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
        var (file, data, traces) = (directory.File("backup"), directory.File("data"), 0);
        await using (var lost = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("lost"), Flags = ["-js"] }))
        {
            await using var nats = await NatsConnection.ConnectAsync(lost.Port);
            await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
            await nats.RequestAsync("S", "message"u8);
            await lost.AdministerAsync($"backup {file}");
        }

        string[] command = [.. Launch().Wrapper, ServerProgram.Path, "restore", "--from", "-", "-dir", data, "-js"];
        var start = new ProcessStartInfo(command[0], command[1..]) { UseShellExecute = false, RedirectStandardInput = true, RedirectStandardOutput = true };
        using (var restore = Process.Start(start)!)
        {
            try
            {
                // It waits for the last byte.
                await restore.StandardInput.BaseStream.WriteAsync((await File.ReadAllBytesAsync(file, Cancellation)).AsMemory(..^1), Cancellation);
                await restore.StandardInput.BaseStream.FlushAsync(Cancellation);
                await ConfiguredServers.UntilAsync(() => Task.FromResult(Directory.Exists(Path.Combine(data, "restore.partial"))), static has => has);
                await RequireRefusalAsync("is in use by another server");
            }
            finally
            {
                restore.Kill(entireProcessTree: true);
                await restore.WaitForExitAsync(Cancellation);
            }
        }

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
}
