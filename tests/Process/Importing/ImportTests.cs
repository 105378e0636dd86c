using System.Text.Json;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Importing;

/// <summary>Stores of nats-streaming-server 0.25.6, imported and served.</summary>
[Trait("Features", "S5")]
public sealed class ImportTests : IDisposable
{
    private const int Refused = 1;

    private readonly TemporaryDirectory _directory = new();

    private string Target => _directory.File("data");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("plain", Traits = new[] { "Stage", "long" })]
    [InlineData("plain-kill", Traits = new[] { "Stage", "long" })]
    [InlineData("mixed")]
    [InlineData("encrypted-aes", Traits = new[] { "Stage", "extended" })]
    [InlineData("encrypted-chacha", Traits = new[] { "Stage", "long" })]
    [InlineData("cluster", Traits = new[] { "Stage", "long" })]
    public async Task Imported_store_is_served_as_the_old_server_served_it(string name)
    {
        var store = SampleStore.Open(name);
        var configuration = store.WriteConfiguration(_directory);
        var import = await ImportProcess.RunAsync(store, configuration, Target, SampleStore.Key);
        Assert.True(import.ExitCode == 0, import.Error);

        await RequireServedAsync(store, configuration);
    }

    [Theory]
    [InlineData(false, Traits = new[] { "Stage", "long" })]
    [InlineData(true, Traits = new[] { "Stage", "long" })]
    public async Task Store_in_a_database_is_served_as_the_old_server_served_it(bool staysThere)
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; the import of a SQL store is not tested.");
        var store = SampleStore.Open("postgres");
        var configuration = store.WriteConfiguration(_directory);
        await using var database = await PostgresServer.StartAsync();
        var source = $"host=127.0.0.1 port={database.Port} user=postgres dbname=postgres sslmode=disable";
        string[] target = staysThere ? ["-sql_source", source] : ["-st", "file"];
        string[] arguments = ["--from-sql", source, "-sc", configuration, "-dir", Target, .. target];
        var refusal = await ImportProcess.RunAsync(key: null, arguments);
        Assert.Equal(Refused, refusal.ExitCode);
        Assert.Contains("The old server's database: ", refusal.Error, StringComparison.Ordinal);
        RequireNothingWritten(configuration);

        await database.LoadAsync(store.Dump);
        if (staysThere)
        {
            await RequireRefusedAsync(Target, "bayou import --from-sql", "-c", configuration, "-sql_source", source);
        }

        var import = await ImportProcess.RunAsync(key: null, arguments);
        Assert.True(import.ExitCode == 0, import.Error);
        await RequireServedAsync(store, configuration, target);
    }

    /// <summary>The old server counts 2,414 bytes for the 40 messages of foo in a database, and would count 40 more for each in files.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task Full_channel_in_a_database_is_refused_with_a_limit_that_keeps_its_messages()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; the import of a SQL store is not tested.");
        await using var database = await PostgresServer.StartAsync();
        await database.LoadAsync(SampleStore.Open("postgres").Dump);

        var refusal = await ImportAsync(2414);
        Assert.Equal(Refused, refusal.ExitCode);
        Assert.Contains("to 4014 for foo.", refusal.Error, StringComparison.Ordinal);
        Assert.Matches(@"\nfoo +1 +40 +40 +4014 ", (await ImportAsync(4014)).Output);

        async Task<ImportProcess> ImportAsync(int maxBytes)
        {
            var configuration = _directory.File("full.conf");
            await File.WriteAllTextAsync(configuration, $"streaming {{ id: sample, store_limits {{ channels {{ foo {{ max_bytes: {maxBytes} }} }} }} }}");
            var source = $"host=127.0.0.1 port={database.Port} user=postgres dbname=postgres sslmode=disable";
            return await ImportProcess.RunAsync(key: null, ["--from-sql", source, "-sc", configuration, "-st", "file", "-dir", Target]);
        }
    }

    [Fact]
    public async Task Server_refuses_to_start_on_a_nats_streaming_store_and_suggests_the_import()
    {
        foreach (var file in Directory.EnumerateFiles(SampleStore.Open("plain").Directory))
        {
            File.Copy(file, _directory.File(Path.GetFileName(file)));
        }

        await RequireRefusedAsync(_directory.Path, $"bayou import --from {_directory.Path}");
    }

    [Theory]
    [InlineData("damaged-crc", "record_at", "as delivered", "bar.baz")]
    [InlineData("damaged-tail", "last_record_at", "with --file_truncate_bad_eof", "bar.baz")]
    [InlineData("damaged-subs", "cut_record_at", "with --file_truncate_bad_eof", "foo")]
    [Trait("Stage", "long")]
    public async Task Damaged_store_is_refused_with_file_and_offset_until_the_operator_says_to_skip(
        string name, string offset, string reference, string channel)
    {
        var store = SampleStore.Open(name);
        var configuration = store.WriteConfiguration(_directory);
        var refusal = await ImportProcess.RunAsync(store, configuration, Target);
        var damage = store.Expected.GetProperty("damage");
        var file = damage.GetProperty("file").GetString()!["store/".Length..];
        Assert.Equal(Refused, refusal.ExitCode);
        Assert.Contains($"DAMAGED {file} at {damage.GetProperty(offset)}: ", refusal.Output, StringComparison.Ordinal);
        RequireNothingWritten(configuration);

        var import = await ImportProcess.RunAsync(store, configuration, Target, key: null, "--skip-damaged");
        Assert.True(import.ExitCode == 0, import.Error);
        await using var server = await ImportedServer.StartAsync(Target, configuration);
        var expected = store.Expected.GetProperty("server").GetProperty(reference).GetProperty("channels").GetProperty(channel);
        var page = await server.GetAsync($"channelsz?channel={channel}&subs=1");
        Assert.Equal(expected.GetProperty("last_seq").GetUInt64(), page.GetProperty("last_seq").GetUInt64());
        Assert.Equal(
            expected.GetProperty("subscriptions").EnumerateArray().Select(PositionOf).Order(StringComparer.Ordinal),
            page.GetProperty("subscriptions").EnumerateArray().Select(PositionOf).Order(StringComparer.Ordinal));
        var reader = await server.ConnectAsync("reader");
        await ImportedServer.RequireReplayAsync(reader, channel, [.. expected.GetProperty("delivered").EnumerateArray()]);
    }

    [Theory]
    [InlineData(null, "look encrypted")]
    [InlineData("another key", "The key opens none")]
    public async Task Encrypted_store_is_refused_without_its_key(string? key, string reason)
    {
        var store = SampleStore.Open("encrypted-aes");
        var configuration = store.WriteConfiguration(_directory);
        var refusal = await ImportProcess.RunAsync(store, configuration, Target, key);
        Assert.Equal(Refused, refusal.ExitCode);
        Assert.Contains(reason, refusal.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(key ?? SampleStore.Key, refusal.Output + refusal.Error, StringComparison.Ordinal);
        RequireNothingWritten(configuration);
    }

    [Fact]
    public async Task Key_may_come_from_a_file()
    {
        var store = SampleStore.Open("encrypted-chacha");
        var configuration = store.WriteConfiguration(_directory);
        var key = _directory.File("key");
        await File.WriteAllTextAsync(key, SampleStore.Key + "\n", TestContext.Current.CancellationToken);
        var run = await ImportProcess.RunAsync(store, configuration, Target, key: null, "--encryption-key", key, "--dry-run");
        Assert.True(run.ExitCode == 0, run.Error);
        Assert.DoesNotContain(SampleStore.Key, run.Output + run.Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "long")]
    [Trait("Features", "S6")]
    public async Task Encrypted_store_stays_encrypted_with_a_key_of_the_server()
    {
        var store = SampleStore.Open("encrypted-chacha");
        var configuration = store.WriteConfiguration(_directory);
        var key = _directory.File("key");
        await File.WriteAllTextAsync(key, SampleStore.Key, TestContext.Current.CancellationToken);
        var import = await ImportProcess.RunAsync(store, configuration, Target, key: null, "--encryption-key", key, "-encryption_key", "a new one");
        Assert.True(import.ExitCode == 0, import.Error);
        Assert.Contains("All will be, with the encryption_key of the server", import.Output, StringComparison.Ordinal);

        ServerLaunch wrong = new() { Directory = Target, Flags = ["-c", configuration, "-encryption_key", "another"] };
        await using (var refused = ServerProcess.Begin(wrong))
        {
            Assert.Equal(1, await refused.ExitAsync());
        }

        await using var server = await ImportedServer.StartAsync(Target, configuration, "-encryption_key", "a new one");
        var reader = await server.ConnectAsync("reader");
        foreach (var channel in store.Channels)
        {
            await ImportedServer.RequireReplayAsync(reader, channel.GetProperty("name").GetString()!, [.. channel.GetProperty("messages").EnumerateArray()]);
        }
    }

    [Fact]
    public async Task Dry_run_tells_all_and_writes_nothing()
    {
        var store = SampleStore.Open("plain");
        var configuration = store.WriteConfiguration(_directory);
        var run = await ImportProcess.RunAsync(store, configuration, Target, key: null, "--dry-run");
        Assert.True(run.ExitCode == 0, run.Error);
        string[][] rows = [.. run.Output.Split('\n').Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))];
        foreach (var channel in store.Channels)
        {
            var row = rows.Single(candidate => candidate.FirstOrDefault() == channel.GetProperty("name").GetString());
            var pending = channel.GetProperty("subscriptions").EnumerateArray().Sum(subscription => subscription.GetProperty("pending_count").GetInt32());
            Assert.Equal(
                [$"{channel.GetProperty("count")}", $"{channel.GetProperty("bytes")}", $"{channel.GetProperty("subscriptions").GetArrayLength()}",
                    $"{pending}"],
                [row[3], row[4], row[5], row[7]]);
        }

        RequireNothingWritten(configuration);
    }

    [Fact]
    public async Task Second_import_into_a_directory_is_refused_and_changes_nothing()
    {
        var store = SampleStore.Open("encrypted-aes");
        var configuration = store.WriteConfiguration(_directory);
        Assert.Equal(0, (await ImportProcess.RunAsync(store, configuration, Target, SampleStore.Key)).ExitCode);
        var before = Snapshot();
        var second = await ImportProcess.RunAsync(store, configuration, Target, SampleStore.Key);
        Assert.Equal(Refused, second.ExitCode);
        Assert.Contains("is not empty", second.Error, StringComparison.Ordinal);
        Assert.Equal(before, Snapshot());
    }

    [Fact]
    public async Task Store_of_another_cluster_id_is_refused()
    {
        var store = SampleStore.Open("plain");
        var configuration = store.WriteConfiguration(_directory);
        var refusal = await ImportProcess.RunAsync(store, configuration, Target, key: null, "-cid", "another");
        Assert.Equal(Refused, refusal.ExitCode);
        Assert.Contains("\"sample\"", refusal.Error, StringComparison.Ordinal);
        RequireNothingWritten(configuration);
    }

    [Fact]
    public async Task Store_of_a_cluster_is_refused_without_its_Raft_log()
    {
        var store = SampleStore.Open("cluster");
        var configuration = store.WriteConfiguration(_directory);
        var refusal = await ImportProcess.RunAsync(key: null, ["--from", store.Directory, "-sc", configuration, "-dir", Target]);
        Assert.Equal(Refused, refusal.ExitCode);
        Assert.Contains("node n2", refusal.Error, StringComparison.Ordinal);
        RequireNothingWritten(configuration);
    }

    private static async Task RequireRefusedAsync(string directory, string advice, params string[] flags)
    {
        await using var server = ServerProcess.Begin(new ServerLaunch { Directory = directory, Flags = flags });
        Assert.Equal(1, await server.ExitAsync());
        Assert.Contains(advice, server.Log, StringComparison.Ordinal);
    }

    private async Task RequireServedAsync(SampleStore store, string configuration, params string[] flags)
    {
        await using var server = await ImportedServer.StartAsync(Target, configuration, flags);
        await RequirePagesAsync(server, store);
        var live = new LiveSessions(server.Nats, store);
        await live.RequireKnownAsync();
        await live.RequirePendingAsync(areAllFlagged: store.Name != "plain-kill");
        await live.RequireAckMakesRoomAsync("foo", "dur-active");
        await live.RequireUnsubscribedAsync("limited.count", "alpha");
        await RequireDurablesAsync(server, store);

        var reader = await server.ConnectAsync("reader");
        foreach (var channel in store.Channels)
        {
            await ImportedServer.RequireReplayAsync(reader, channel.GetProperty("name").GetString()!, [.. channel.GetProperty("messages").EnumerateArray()]);
        }

        await live.RequirePublishAsync("aged");
        var aged = await server.GetAsync("channelsz?channel=aged");
        var before = store.Channels.Single(channel => channel.GetProperty("name").GetString() == "aged");
        Assert.Equal(before.GetProperty("last_seq").GetUInt64() + 1, aged.GetProperty("last_seq").GetUInt64());
    }

    private static async Task RequirePagesAsync(ImportedServer server, SampleStore store)
    {
        JsonElement[] pages = [.. (await server.GetAsync("channelsz?subs=1")).GetProperty("channels").EnumerateArray()];
        Assert.Equal(store.Channels.Select(channel => Text(channel, "name")), pages.Select(page => Text(page, "name")));
        foreach ((var channel, var page) in store.Channels.Zip(pages))
        {
            Assert.Equal(
                (channel.GetProperty("count").GetInt64(), channel.GetProperty("first_seq").GetUInt64(), channel.GetProperty("last_seq").GetUInt64()),
                (page.GetProperty("msgs").GetInt64(), page.GetProperty("first_seq").GetUInt64(), page.GetProperty("last_seq").GetUInt64()));

            // Encryption made messages larger, and a database was said to hold less of each.
            if (!store.IsEncrypted && store.Name != "postgres")
            {
                Assert.Equal(channel.GetProperty("bytes").GetInt64(), page.GetProperty("bytes").GetInt64());
            }

            JsonElement[] subscriptions = page.TryGetProperty("subscriptions", out var list) ? [.. list.EnumerateArray()] : [];
            Assert.Equal(
                channel.GetProperty("subscriptions").EnumerateArray().Select(DefinitionOf).Order(StringComparer.Ordinal),
                subscriptions.Select(DefinitionOf).Order(StringComparer.Ordinal));
        }

        JsonElement[] clients = [.. (await server.GetAsync("clientsz")).GetProperty("clients").EnumerateArray()];
        Assert.Equal(
            store.Expected.GetProperty("clients").EnumerateArray().Select(client => (Text(client, "client_id"), Text(client, "heartbeat_inbox"))),
            clients.Select(client => (Text(client, "id"), Text(client, "hb_inbox"))));
    }

    /// <summary>Checks that offline durables continue with their pending messages.</summary>
    private static async Task RequireDurablesAsync(ImportedServer server, SampleStore store)
    {
        var client = await server.ConnectAsync("gone-3");
        foreach (var channel in store.Channels)
        {
            foreach (var durable in channel.GetProperty("subscriptions").EnumerateArray().Where(candidate => candidate.GetProperty("is_offline").GetBoolean()))
            {
                var resumed = await client.SubscribeAsync(Text(channel, "name"), request =>
                    (request.DurableName, request.QGroup, request.MaxInFlight) = (Text(durable, "durable"), Text(durable, "queue"), 1));
                ulong[] pending = [.. durable.GetProperty("pending").EnumerateArray().Select(sequence => sequence.GetUInt64())];
                var messages = await resumed.TakeAsync(pending.Length);
                Assert.Equal(pending, messages.Select(message => message.Sequence));
                Assert.All(messages, message => Assert.True(message.Redelivered));
                if (pending.Length > 0)
                {
                    Assert.True(await resumed.IsQuietAsync());
                }

                Assert.Equal("", await resumed.CloseAsync());
            }
        }
    }

    private void RequireNothingWritten(string configuration) =>
        Assert.Equal([configuration], Directory.EnumerateFileSystemEntries(_directory.Path).Where(path => Path.GetFileName(path) != "key"));

    private string[] Snapshot() =>
        [.. Directory.EnumerateFiles(Target, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(path => $"{path} {new FileInfo(path).Length} {File.GetLastWriteTimeUtc(path):O}")];

    private static string DefinitionOf(JsonElement subscription) => string.Join(
        ' ',
        Text(subscription, "client_id"),
        DurableOf(subscription),
        TextOrNone(subscription, "queue_name"),
        Text(subscription, "inbox"),
        subscription.GetProperty("ack_wait"),
        subscription.TryGetProperty("max_in_flight", out var inFlight) ? inFlight : subscription.GetProperty("max_inflight"),
        subscription.GetProperty("is_durable"),
        subscription.GetProperty("is_offline"));

    private static string PositionOf(JsonElement subscription) => string.Join(
        ' ',
        Text(subscription, "client_id"),
        DurableOf(subscription),
        TextOrNone(subscription, "queue_name"),
        subscription.GetProperty("last_sent"),
        subscription.GetProperty("pending_count"));

    /// <summary>The pages name the durable of a queue group with the group.</summary>
    private static string DurableOf(JsonElement subscription) =>
        TextOrNone(subscription, "queue_name").Length > 0 ? "" : TextOrNone(subscription, "durable") + TextOrNone(subscription, "durable_name");

    private static string Text(JsonElement element, string name) => element.GetProperty(name).GetString()!;

    private static string TextOrNone(JsonElement element, string name) => element.TryGetProperty(name, out var value) ? value.GetString()! : "";
}
