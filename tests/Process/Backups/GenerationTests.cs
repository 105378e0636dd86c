using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Backups;

/// <summary><c>bayou backup --to</c>, and restores from its generations.</summary>
[Trait("Stage", "extended")]
public sealed class GenerationTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Generations_share_their_pieces_and_a_damaged_one_is_refused_by_name()
    {
        using var directory = new TemporaryDirectory();
        var place = directory.File("backups");
        await using var server = await StartAsync(directory);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await PublishAsync(nats, 200);
        var first = WrittenBy(await server.AdministerAsync($"backup --to {place}"));
        await PublishAsync(nats, 2);
        Assert.InRange(WrittenBy(await server.AdministerAsync($"backup --to {place}")), 100_000, first / 20);
        using var http = new HttpClient();
        var metrics = await http.GetStringAsync(new Uri(server.Monitoring, "/metrics"), Cancellation);
        Assert.Matches(@"\nbayou_backup_age_seconds(\{.*\})? \d{1,3}\b", metrics);

        var oldest = Path.GetFileName(Directory.GetFiles(Path.Combine(place, "generations")).Min(StringComparer.Ordinal));
        var restore = $"restore --from {place} --generation {oldest}";
        Assert.Contains("The cluster has S, and nothing was changed", await server.AdministerAsync(restore, exitCode: 1), StringComparison.Ordinal);
        await nats.AskJetStreamAsync("STREAM.DELETE.S");
        var piece = Directory.GetFiles(Path.Combine(place, "pieces"), "*", SearchOption.AllDirectories).MaxBy(static path => new FileInfo(path).Length)!;
        var bytes = await File.ReadAllBytesAsync(piece, Cancellation);
        await File.WriteAllBytesAsync(piece, [.. bytes[..^1], (byte)~bytes[^1]], Cancellation);
        Assert.Contains($"{Path.GetFileName(piece)} is damaged", await server.AdministerAsync(restore, exitCode: 1), StringComparison.Ordinal);
        File.Delete(piece);
        Assert.Contains($"{Path.GetFileName(piece)} is missing", await server.AdministerAsync($"backup --verify {place}", 1), StringComparison.Ordinal);
        Assert.Equal(0, (await nats.AskJetStreamAsync("STREAM.NAMES")).GetProperty("total").GetInt32());

        await File.WriteAllBytesAsync(piece, bytes, Cancellation);
        Assert.Matches($@"^Checking \d+ bytes of {oldest}", await server.AdministerAsync(restore));
        Assert.Equal(200, await CountAsync(nats));

        Assert.Contains("Name another place", await server.AdministerAsync($"backup --to {place} --stream S --keep 1", 1), StringComparison.Ordinal);
        Assert.Equal(2, Directory.GetFiles(Path.Combine(place, "generations")).Length);
        await nats.AskJetStreamAsync("STREAM.PURGE.S");
        Assert.Contains("generations removed: 2", await server.AdministerAsync($"backup --to {place} --keep 1"), StringComparison.Ordinal);
        Assert.False(File.Exists(piece));
    }

    [Fact]
    public async Task File_is_restored_into_a_running_server_and_a_broken_restore_spares_a_later_stream()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        await using var server = await StartAsync(directory);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");

        // Without messages a file has the order that a running server takes. Without its last byte, it leaves the stream unfinished.
        var empty = (await nats.RequestAsync("$JS.API.BAYOU.backup", [])).Payload;
        var hourly = $"backup --to {directory.File("generations")} --keep 1";
        await server.AdministerAsync(hourly);
        await nats.AskJetStreamAsync("STREAM.DELETE.S");
        Assert.Contains("waits for more", await SendAsync(0, empty[..^1]), StringComparison.Ordinal);
        Assert.Contains("Stream S is being restored", await server.AdministerAsync(hourly, exitCode: 1), StringComparison.Ordinal);
        Assert.Contains($"as {file}.incomplete. Streams: 0,", await server.AdministerAsync($"backup {file}", exitCode: 1), StringComparison.Ordinal);
        Assert.Contains("\"error\"", (await nats.RequestAsync("$JS.API.BAYOU.backup", [])).Text, StringComparison.Ordinal);
        Assert.Contains("A portion of the backup is missing", await SendAsync(1, empty[^1..]), StringComparison.Ordinal);
        Assert.Equal(0, (await nats.AskJetStreamAsync("STREAM.NAMES")).GetProperty("total").GetInt32());

        Assert.Contains("waits for more", await SendAsync(0, empty[..^1]), StringComparison.Ordinal);
        await nats.AskJetStreamAsync("STREAM.DELETE.S");
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await PublishAsync(nats, 30);
        Assert.Contains("was deleted while it was restored", await SendAsync(empty.Length - 1, empty[^1..]), StringComparison.Ordinal);
        Assert.Equal(30, await CountAsync(nats));

        await nats.AskJetStreamAsync("STREAM.CREATE.KEPT", """{"name":"KEPT"}""");
        await server.AdministerAsync($"backup {file}");
        await nats.AskJetStreamAsync("STREAM.DELETE.S");
        var bytes = await File.ReadAllBytesAsync(file, Cancellation);
        await File.WriteAllBytesAsync(file, bytes[..^1], Cancellation);
        Assert.Contains("is not complete", await server.AdministerAsync($"restore --from {file} --stream S", exitCode: 1), StringComparison.Ordinal);
        await File.WriteAllBytesAsync(file, bytes, Cancellation);
        await server.AdministerAsync($"restore --from {file} --skip-existing");
        Assert.Equal(30, await CountAsync(nats));

        async Task<string> SendAsync(int offset, byte[] base64) =>
            (await nats.RequestAsync("$JS.API.BAYOU.restore", JsonSerializer.SerializeToUtf8Bytes(new { id = "one", offset, base64 }))).Text;
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Bucket_takes_generations_and_gives_them_back()
    {
        await using var s3 = await S3Server.StartAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await StartAsync(directory);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await PublishAsync(nats, 200);
        var first = WrittenBy(await RunAsync("backup", "--to", "s3://backups/one/two"));
        await PublishAsync(nats, 2);
        Assert.InRange(WrittenBy(await RunAsync("backup", "--to", "s3://backups/one/two", "--keep", "1")), 100_000, first / 20);
        var verified = await RunAsync("backup", "--verify", "s3://backups/one/two");
        Assert.Single(verified.Split('\n'), static line => line.Contains("good", StringComparison.Ordinal));
        await nats.AskJetStreamAsync("STREAM.DELETE.S");
        await RunAsync("restore", "--from", "s3://backups/one/two");
        Assert.Equal(202, await CountAsync(nats));

        Task<string> RunAsync(params string[] command) => Programs.RunAsync([.. s3.Bayou, .. command, "-s", $"nats://127.0.0.1:{server.Port}"]);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Backup_that_is_terminated_gives_up_its_lock_in_the_bucket()
    {
        await using var s3 = await S3Server.StartAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await StartAsync(directory);
        string[] command = [.. s3.Bayou, "backup", "--to", "s3://backups/one", "--server", server.Monitoring.ToString(), "--timeout", "600"];

        // The command takes the lock, and then waits for the server.
        server.Freeze();
        using var backup = Process.Start(command[0], command[1..]);
        try
        {
            using var timeout = new CancellationTokenSource(Timeouts.Long);
            while (!await s3.HasAsync("one/lock"))
            {
                await Task.Delay(100, timeout.Token);
            }

            await Programs.RunAsync(["sh", "-c", $"kill -TERM {backup.Id}"]);
            await backup.WaitForExitAsync(timeout.Token);
        }
        finally
        {
            backup.Kill();
            server.Thaw();
        }

        Assert.NotEqual(0, backup.ExitCode);
        Assert.False(await s3.HasAsync("one/lock"));
        Assert.Contains("Saved generation", await Programs.RunAsync(command), StringComparison.Ordinal);
    }

    private static Task<ServerProcess> StartAsync(TemporaryDirectory directory) =>
        ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-js"] });

    private static long WrittenBy(string output) => long.Parse(output.Split("written: ")[1].Split(',')[0], CultureInfo.InvariantCulture);

    private static async Task<int> CountAsync(NatsConnection nats) =>
        (await nats.AskJetStreamAsync("STREAM.INFO.S")).GetProperty("state").GetProperty("messages").GetInt32();

    private static async Task PublishAsync(NatsConnection nats, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await nats.RequestAsync("S", RandomNumberGenerator.GetBytes(50_000));
        }
    }
}
