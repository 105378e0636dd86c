using Bayou.ProcessTests.Killing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Backups;

/// <summary><c>bayou backup</c> of a server that is at work, and <c>bayou restore</c> into an empty directory.</summary>
public sealed class BackupTests
{
    private const string Channel = "ledger";
    private const string Busy = "busy";

    [Fact]
    public async Task Restored_server_has_what_was_acknowledged_and_durables_go_on_where_they_were()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        string[] key = ["-encryption_key", "right"];
        await using (var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("lost"), Flags = key }))
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port);
            var client = await StanClient.ConnectAsync(connection, "worker");
            await client.PublishAsync(Channel, 1, 20);
            var durable = await client.SubscribeAsync(Channel, WorkInTens);
            await durable.TakeAndAckAsync(5);
            await durable.TakeAsync(10);
            await durable.CloseAsync();

            await using var publisher = await LoadPublisher.StartAsync(server.Port, "publisher", Busy, mayBeRefused: false);
            await publisher.AdvanceAsync(100);
            var acknowledged = publisher.Acknowledged().Length;
            Assert.Contains("Channels: 2,", await server.AdministerAsync($"backup {file}"), StringComparison.Ordinal);
            await publisher.StopAsync();
            await server.KillAsync();

            var saved = await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken);
            Assert.Equal(-1, saved.AsSpan().IndexOf("publisher:1"u8));
            var refused = await RestoreAsync(file, directory.File("restored"));
            Assert.Equal(1, refused.ExitCode);
            Assert.Contains("there is no encryption_key", refused.Output, StringComparison.Ordinal);
            var restored = await RestoreAsync(file, directory.File("restored"), key);
            Assert.True(restored.ExitCode == 0, restored.Output);

            await using var again = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("restored"), Flags = key });
            await RequireAsync(again, acknowledged);
        }
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Backup_that_is_refused_says_why_and_leaves_the_last_one_alone()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        await File.WriteAllTextAsync(file, "This stands for the last backup.", TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data") });
        var answer = await server.AdministerAsync($"backup {file} --channel a..b", exitCode: 1);
        Assert.Contains("neither a channel nor a pattern", answer, StringComparison.Ordinal);
        Assert.Equal([file], Directory.GetFiles(directory.Path));
        var restored = await RestoreAsync(file, directory.File("restored"));
        Assert.Equal((1, "bayou restore: The file is not a backup of Bayou.\n"), (restored.ExitCode, restored.Output));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Restore_through_the_client_port_fits_a_small_max_payload()
    {
        using var directory = new TemporaryDirectory();
        var (configuration, file) = (directory.File("server.conf"), directory.File("backup"));
        await File.WriteAllTextAsync(configuration, "max_payload: 4096", TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-js", "-c", configuration] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        for (var i = 0; i < 3; i++)
        {
            await nats.RequestAsync("S", new byte[4000]);
        }

        await server.AdministerAsync($"backup {file}");
        await nats.AskJetStreamAsync("STREAM.DELETE.S");
        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", file, "--server", $"nats://127.0.0.1:{server.Port}"]);

        Assert.Equal(3, (await nats.AskJetStreamAsync("STREAM.INFO.S")).GetProperty("state").GetProperty("messages").GetInt32());
    }

    [Fact]
    public async Task Backup_into_a_pipe_fails_if_its_reader_has_ended()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");

        // More than a pipe holds.
        await nats.RequestAsync("S", new byte[900_000]);
        Assert.Contains("exit code 1", await PipeAsync("true"), StringComparison.Ordinal);
        Assert.Contains("exit code 0", await PipeAsync($"cat > {directory.File("piped")}"), StringComparison.Ordinal);
        Assert.StartsWith("Good.", await server.AdministerAsync($"backup --verify {directory.File("piped")}"), StringComparison.Ordinal);

        async Task<string> PipeAsync(string reader) => (await Programs.TryAsync(
            ["sh", "-c", $"({ServerProgram.Path} backup - --server {server.Monitoring}; echo exit code $? >&2) | {reader}"])).Output;
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Value_or_object_that_is_not_written_whole_is_a_failure()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-js"] });

        // Both are more than a pipe holds.
        await File.WriteAllBytesAsync(directory.File("value"), new byte[900_000], TestContext.Current.CancellationToken);
        await File.WriteAllBytesAsync(directory.File("object"), new byte[30_000_000], TestContext.Current.CancellationToken);
        var script = $$"""
            export NATS_URL=nats://127.0.0.1:{{server.Port}}; b={{ServerProgram.Path}}
            { $b kv add b && $b kv put b k < value && $b object add s && $b object put s object; } > made
            for get in "kv get b k" "object get s object"; do
              ($b $get 2> errors; echo $? > code) | true; cat code
              ($b $get; echo $? > code) | wc -c | tr -d ' '; cat code
            done
            $b object get s object -o missing/file 2> errors; echo $?
            mkfifo pipe; $b object get s object > pipe 2> errors &
            { head -c 1; kill $!; cat; } < pipe > got
            if wait $! && ! cmp -s got object; then echo cut; fi
            """;
        Assert.Equal("1 900000 0 1 30000000 0 1", (await Programs.RunAsync(["sh", "-c", script], directory.Path)).Trim().Replace('\n', ' '));
    }

    /// <summary>A link stands for a mount point, which only root could make.</summary>
    [Fact]
    public async Task Restore_fills_a_volume_in_place_also_after_a_failed_try()
    {
        using var directory = new TemporaryDirectory();
        var (file, cut, volume, link) = (directory.File("backup"), directory.File("cut"), directory.File("volume"), directory.File("link"));
        await using (var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("lost"), Flags = ["-js"] }))
        {
            await using var nats = await NatsConnection.ConnectAsync(server.Port);
            await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
            await nats.RequestAsync("S", "message"u8);
            await server.AdministerAsync($"backup {file}");
        }

        Directory.CreateDirectory(volume);
        Directory.CreateSymbolicLink(link, volume);
        var saved = await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken);
        await File.WriteAllBytesAsync(cut, saved[..^1], TestContext.Current.CancellationToken);
        Assert.Contains("is not complete", (await RestoreAsync(cut, link, "-js")).Output, StringComparison.Ordinal);

        // The rest of this file is a hole, which takes no room.
        using (var huge = File.OpenWrite(cut))
        {
            huge.SetLength(new DriveInfo(volume).AvailableFreeSpace * 2);
        }

        Assert.Contains("The new store needs about", (await RestoreAsync(cut, link, "-js")).Output, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(volume));

        Directory.CreateDirectory(Path.Combine(volume, "lost+found"));
        var restored = await RestoreAsync(file, link, "-js");
        Assert.True(restored.ExitCode == 0, restored.Output);
        Assert.Contains("is not empty", (await RestoreAsync(file, link, "-js")).Output, StringComparison.Ordinal);

        await using var again = await ServerProcess.StartAsync(new ServerLaunch { Directory = volume, Flags = ["-js"] });
        Assert.Contains("message", await again.AdministerAsync("stream messages S"), StringComparison.Ordinal);
    }

    private static void WorkInTens(TestKit.Stan.Wire.SubscriptionRequest request) => (request.DurableName, request.MaxInFlight) = ("work", 10);

    private static Task<(int ExitCode, string Output)> RestoreAsync(string file, string target, params string[] flags) =>
        Programs.TryAsync([ServerProgram.Path, "restore", "--from", file, "-dir", target, .. flags]);

    private static async Task RequireAsync(ServerProcess server, int acknowledged)
    {
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection, "worker");
        var all = await (await client.SubscribeAsync(Channel)).TakeAsync(20);
        Assert.Equal(Enumerable.Range(1, 20).Select(static number => ((ulong)number, $"{number}")), all.Select(static message =>
            (message.Sequence, message.Data.ToStringUtf8())));
        Assert.Equal(acknowledged, (await (await client.SubscribeAsync(Busy)).TakeAsync(acknowledged)).Count);

        // Pending messages come again, flagged, and then the messages that were never sent.
        var durable = await client.SubscribeAsync(Channel, WorkInTens);
        var messages = await durable.TakeAndAckAsync(15);
        Assert.Equal(Enumerable.Range(6, 15).Select(static number => (ulong)number), messages.Select(static message => message.Sequence));
        Assert.All(messages.Take(10), static message => Assert.True(message.Redelivered));
        await client.PublishAsync(Channel, "21");
        Assert.Equal(21UL, (await durable.NextAsync()).Sequence);
    }
}
