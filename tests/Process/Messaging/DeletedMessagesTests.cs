using System.Globalization;
using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Messaging;

/// <summary>Deleted messages on the disk.</summary>
[Trait("Stage", "extended")]
public sealed class DeletedMessagesTests
{
    private const string Bucket = """
        {"name":"KV_conf","subjects":["$KV.conf.>"],"max_msgs_per_subject":1,"storage":"file","retention":"limits","num_replicas":1,"allow_direct":true}
        """;

    private static ReadOnlySpan<byte> Secret => "the secret that nobody may find"u8;

    [Fact]
    public async Task Bucket_gives_back_the_values_that_others_have_replaced()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js", "-SD"] });
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        await AskAsync(connection, "STREAM.CREATE.KV_conf", Bucket);

        // A message that stays before all others: without it they would be removed as the beginning of the channel.
        await connection.RequestAsync("$KV.conf.first", "stays"u8);
        var value = new byte[250_000];
        for (var i = 0; i < 200; i++)
        {
            value[0] = (byte)i;
            await connection.RequestAsync($"$KV.conf.{i % 10}", value);
        }

        await server.WaitForLogAsync("Gave back the space of deleted messages");
        await server.KillAsync();
        await using var again = await server.StartAgainAsync();
        await using var reader = await NatsConnection.ConnectAsync(again.Port);
        for (var i = 0; i < 10; i++)
        {
            var found = await reader.RequestAsync($"$JS.API.DIRECT.GET.KV_conf.$KV.conf.{i}", []);
            Assert.Equal((byte)(190 + i), found.Payload[0]);
        }
    }

    [Fact]
    public async Task Message_that_is_erased_is_in_no_file_soon_afterwards()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js", "-SD"] });
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        await AskAsync(connection, "STREAM.CREATE.KV_conf", Bucket);
        await connection.RequestAsync("$KV.conf.other", "stays"u8);
        await connection.RequestAsync("$KV.conf.secret", Secret);
        Assert.NotEmpty(FilesWith(directory.Path, Secret));
        await AskAsync(connection, "STREAM.MSG.DELETE.KV_conf", """{"seq":2}""");

        await server.WaitForLogAsync("No file holds the messages any more");
        Assert.Empty(FilesWith(directory.Path, Secret));
        var found = await connection.RequestAsync("$JS.API.DIRECT.GET.KV_conf.$KV.conf.other", []);
        Assert.EndsWith("stays", found.Text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Rows_of_deleted_messages_go_from_the_database()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch
        {
            Directory = directory.Path,
            Flags = ["-js", "-SD", "-store", "sql", "-sql_source", database.ConnectionString],
        });
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        await AskAsync(connection, "STREAM.CREATE.KV_conf", Bucket);
        await connection.RequestAsync("$KV.conf.first", "stays"u8);
        await connection.RequestAsync("$KV.conf.secret", Secret);
        await AskAsync(connection, "STREAM.MSG.DELETE.KV_conf", """{"seq":2}""");
        await server.WaitForLogAsync("No file holds the messages any more");
        Assert.Equal(0, await CountAsync($"position('{Encoding.UTF8.GetString(Secret)}'::bytea IN Data) > 0"));

        // Replaced data are removed by a checkpoint, which each erasure asks for.
        for (var i = 0; i < 100; i++)
        {
            await connection.RequestAsync("$KV.conf.often", "old"u8);
        }

        using var timeout = new CancellationTokenSource(Timeouts.Long);
        for (var sequence = 103; !await IsSmallAsync(); sequence++)
        {
            await connection.RequestAsync("$KV.conf.other", "goes"u8);
            await AskAsync(connection, "STREAM.MSG.DELETE.KV_conf", $$"""{"seq":{{sequence}}}""");
        }

        await connection.RequestAsync("$KV.conf.last", "is newer"u8);
        await server.KillAsync();
        await using var again = await server.StartAgainAsync();
        await using var reader = await NatsConnection.ConnectAsync(again.Port);
        Assert.Equal("stays", (await reader.RequestAsync("$JS.API.DIRECT.GET.KV_conf.$KV.conf.first", [])).Text);
        Assert.Equal("is newer", (await reader.RequestAsync("$JS.API.DIRECT.GET.KV_conf.$KV.conf.last", [])).Text);

        // The rows are removed soon after the checkpoint. Data written meanwhile are in the next one.
        async Task<bool> IsSmallAsync()
        {
            for (var look = 0; look < 20; look++)
            {
                if (await CountAsync("true") <= 10)
                {
                    return true;
                }

                await Task.Delay(50, timeout.Token);
            }

            return false;
        }

        async Task<int> CountAsync(string condition) =>
            int.Parse(await database.ExecuteAsync($"SELECT count(*) FROM bayou_store.MessageBatch WHERE {condition}"), CultureInfo.InvariantCulture);
    }

    private static async Task AskAsync(NatsConnection connection, string subject, string request)
    {
        var answer = await connection.RequestAsync($"$JS.API.{subject}", Encoding.UTF8.GetBytes(request));
        Assert.DoesNotContain("\"error\"", answer.Text, StringComparison.Ordinal);
    }

    private static List<string> FilesWith(string directory, ReadOnlySpan<byte> text)
    {
        var found = new List<string>();
        var files = Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories);
        foreach (var path in files.Where(static path => Path.GetFileName(path) is not ("BALLAST" or "LOCK")))
        {
            using var file = File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            var bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            if (bytes.AsSpan().IndexOf(text) >= 0)
            {
                found.Add(path);
            }
        }

        return found;
    }
}
