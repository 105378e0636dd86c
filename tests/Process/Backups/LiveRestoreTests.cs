using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Backups;

/// <summary>The checks of a restore into a running server: before it begins, and before it reports success.</summary>
[Trait("Stage", "extended")]
public sealed class LiveRestoreTests
{
    private const int Count = 50;

    /// <summary>By nats-server 2.14.5, of the stream of interest ORIGIN. Its three messages wait for the consumer through which stream S sources it.</summary>
    private const string OfSourcedStream = """
        /wYAAFMyc1R3TwCmBQAedaLUgHxUUGF4SGVhZGVycy4wL21ldGEuaW5mABEBFQA+ADAJAAAACQcEMAAJABUIEDAwMzYABQAJBCQAMDExNjQ0ACB4EYcVAD5WTQAcdXN0YXIAMDAVAD0R
        QxUAonQzMCBtdGltZT0xNzk4ODM3MzI0LjM2NzY4MTA3OAoVAB0RJRkAsQBx8xUARzITAhAwMDAwNnnwPggAYDEwMDEAMTUzMTYwMTIxMTQAMDEyNDE2ACBxlBUAVZEADG5hdHMVABR+
        IACFux3dZkoAERoVAH3wR3siQ3JlYXRlZCI6IjIwMjctMDEtMDFUMjE6MDI6MDIuODQxMjUxODU3WiIsIm5hbWUiOiJPUklHSU4iLCJzdWJqZWN0cyI6WxEVqF0sInJldGVudGlvbiI6
        ImludGVyZXN0IiwibWF4X2NvbnN1bWVycyI6LTEJEwhtc2cdDgxieXRlHR0UYWdlIjowGSkQX3Blcl8NdhkmHG1zZ19zaXplCTjwRWRpc2NhcmQiOiJvbGQiLCJzdG9yYWdlIjoiZmls
        ZSIsIm51bV9yZXBsaWNhcyI6MSwiZHVwbGljYXRlX3dpbmRvdyI6MTItzzAwMDAsImNvbXByZXNzCdOEbm9uZSIsImFsbG93X2RpcmVjdCI6ZmFsc2UsIm1pcnJvcj4WABRzZWFsZWQV
        JShkZW55X2RlbGV0ZTYUAAxwdXJnGRMJYShyb2xsdXBfaGRycxUaMUYoX2xpbWl0cyI6e30RLxhtc2dfdHRsFSuEbWV0YWRhdGEiOnsiX25hdHMucmVxLmxldmVsIjoiMCJ9fVGOFQB9
        EYwZAGYARgAKCHN1bTGHFQA/ZUe9GzoQAFIACgA3GQBoAnHzFQBCMkIEegAKDDAwMjAVAAkANBkAYwA8ZjdmOWY3YWI5ODA3N2NhNjK5AREMGQDXABBtc2dzLzIFCBAxLmJsazH6FQA9
        OvAHPgAOSgAIDDIwMjMZAGMCCHNnc3HzFQBDMj8EfgAICDE1NxUACAg2MTAZAGIAECUAAAABLa4k5aZLDwTB9hgGABbNETR4eGnHBy3Ce5UlAAAAAgkkDACkiX82JQAwKlVLtcFgee0l
        AAAAAw0ACGnEgxUABhwjqRgXUeEvPQkfEQUZAH8ARgAIHGluZGV4LmRiFQB1CDYwNxkAZwJx8xUAQjI7BIIACEIAGgwzMzYxGQBiAGQLBANvAcqb3fSBweD2MQPSkZ74gcHg9jEBBhYE
        CEADAQEBAW8BAAOI9sADAAAAAfHKHN6lenUBdjvOGQCFANaHAUhvYnMvSlNfU1JDX042bFhsclNGNg8Q7iEeDQDGABAMNTExMBkAYgJOAARx8xUAMzKMBH4ACAg3MzQ6ABAINTY37gAY
        GQAnAHYAIjwzLjAwODMxMjE5MloiLCJOCQA6MAYoIiwiZHVyYWJsZV8aISJGIQBiGQBkZGVsaXZlcl9wb2xpY3kiOiJhbGwiLCJhY2sZEzBmbG93X2NvbnRyb2wiFg0iDTcWBCIUcmVw
        bGF5GTAUaW5zdGFuHnQiBUsgZW5kaW5nIjoxEtEhMlEAEDp0cnVlGYkiXiJ8IiRKUy5TLm94MmkySUJaIiwiaWRsZV9oZWFydGJlYXQJTcncPlUiKDAsInNvdXJjaW5nEWB2iiEINCIs
        GqAhLHNyYy5hY2MiOiIkRzIVAGBzdHJlYW0iOiJTIn0sInBhdXNlX3VudGlsOrojIDM6MDA6MDBaIpLbIU4ABDIPGIUN9iEcKSRC+B8eCBhKABgINTE07gAIGQBAAvbzAzJ7BH4ACEYA
        IAw1NzEyGQBiADwzYzJiMGIzMjRiZDU5MzUxGQDsAIIACBBvLmRhdPYVAsYACAg0NDHuACgZACcCTgAEcfMVADMyMASCAAgAMRUACQgxNjUZAGIAABYe2B8RBxkA6wQ=
        """;

    [Fact]
    public async Task Full_stream_loses_no_message_on_its_way_under_a_key()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        await using var plain = await StartAsync(directory.File("plain"));
        await using var before = await NatsConnection.ConnectAsync(plain.Port);

        // Each message counts 30 bytes beside its subject and payload.
        await before.AskJetStreamAsync("STREAM.CREATE.S", $$"""{"name":"S","max_bytes":{{Count * 131}}}""");
        for (var i = 0; i < Count; i++)
        {
            await before.RequestAsync("S", new byte[100]);
        }

        await plain.AdministerAsync($"backup {file}");
        var snapshots = await new Inventory(before, "").SaveStreamsAsync();

        // A new store takes the messages as they are.
        string[] key = ["-encryption_key", "new"];
        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", file, "-dir", directory.File("keyed"), .. key]);
        await using var keyed = await StartAsync(directory.File("keyed"), key);
        await using var nats = await NatsConnection.ConnectAsync(keyed.Port);
        Assert.Equal(Count, (await DescribeAsync(nats)).GetProperty("state").GetProperty("messages").GetInt32());

        await nats.AskJetStreamAsync("STREAM.DELETE.S");
        var output = await keyed.AdministerAsync($"restore --from {file}");
        var restored = await DescribeAsync(nats);
        var needed = restored.GetProperty("state").GetProperty("bytes").GetInt64();
        Assert.Equal(Count, restored.GetProperty("state").GetProperty("messages").GetInt32());
        Assert.Equal(needed, restored.GetProperty("config").GetProperty("max_bytes").GetInt64());
        Assert.Contains($"max_bytes is raised from {Count * 131} to {needed}", output, StringComparison.Ordinal);

        await nats.AskJetStreamAsync("STREAM.DELETE.S");
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => new Inventory(nats, "").RestoreStreamsAsync(snapshots, copies: []));
        Assert.Contains($"max_bytes of {needed} or more", refusal.Message, StringComparison.Ordinal);
        snapshots[0].Request["config"]!["max_bytes"] = needed;

        // A snapshot that nats-server takes under load can have fewer messages than its state counts.
        snapshots[0].Request["state"]!["messages"] = Count + 1;
        await new Inventory(nats, "").RestoreStreamsAsync(snapshots, copies: []);
        await keyed.WaitForLogAsync($"The backup has {Count} messages, although the stream had {Count + 1}.");
        Assert.Equal(Count, (await DescribeAsync(nats)).GetProperty("state").GetProperty("messages").GetInt32());
    }

    [Fact]
    public async Task Subjects_and_the_limit_of_streams_are_checked_before_any_message_is_sent()
    {
        using var directory = new TemporaryDirectory();
        var (file, configuration) = (directory.File("backup"), directory.File("server.conf"));
        await File.WriteAllTextAsync(
            configuration,
            "accounts { A { jetstream { max_streams: 2 }, users: [ { user: a, password: a } ] } }",
            TestContext.Current.CancellationToken);
        await using var server = await StartAsync(directory.File("data"), "-c", configuration);
        await using var nats = await NatsConnection.ConnectAsync(server.Port, user: "a");
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","subjects":["s.one"]}""");
        await server.AdministerAsync($"backup {file}");
        var request = (await new Inventory(nats, "a").SaveStreamsAsync())[0].Request.ToJsonString();
        await nats.AskJetStreamAsync("STREAM.DELETE.S");

        await nats.AskJetStreamAsync("STREAM.CREATE.RIVAL", """{"name":"RIVAL","subjects":["s.*"]}""");
        Assert.Contains("A/RIVAL has subjects of", await server.AdministerAsync($"restore --from {file} --dry-run", exitCode: 1), StringComparison.Ordinal);
        Assert.Contains("10065", await RefuseAsync(), StringComparison.Ordinal);

        await nats.AskJetStreamAsync("STREAM.UPDATE.RIVAL", """{"name":"RIVAL"}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.SECOND", """{"name":"SECOND"}""");
        Assert.Contains("10027", await RefuseAsync(), StringComparison.Ordinal);

        async Task<string> RefuseAsync() =>
            (await Assert.ThrowsAsync<InvalidOperationException>(() => nats.AskJetStreamAsync("STREAM.RESTORE.S", request))).Message;
    }

    [Fact]
    public async Task Restore_stays_within_the_limits_of_its_account()
    {
        using var directory = new TemporaryDirectory();
        var (file, configuration) = (directory.File("backup"), directory.File("server.conf"));
        await using (var plain = await StartWithAsync("plain", "max_file: 1MB"))
        {
            await using var before = await NatsConnection.ConnectAsync(plain.Port, user: "a");
            await before.AskJetStreamAsync("STREAM.CREATE.S", $$"""{"name":"S","max_bytes":{{Count * 131}}}""");
            for (var i = 0; i < Count; i++)
            {
                await before.RequestAsync("S", new byte[100]);
            }

            await plain.AdministerAsync($"backup {file}");
        }

        await RefuseAsync("small", "max_file: 6000", $"its messages take {Count * 131} bytes, and its account has room for 6000");

        await File.WriteAllTextAsync(directory.File("full.conf"), "jetstream { max_file_store: 6000 }", TestContext.Current.CancellationToken);
        await using (var full = await StartAsync(directory.File("full"), "-c", directory.File("full.conf")))
        {
            Assert.Contains("limit leaves room for 6000", await full.AdministerAsync($"restore --from {file}", exitCode: 1), StringComparison.Ordinal);
        }

        // Under a key each message grows by 41 bytes.
        await RefuseAsync("keyed", "max_file: 1MB, disk_max_stream_bytes: 8000", $"max_bytes of {Count * 172} or more", "-encryption_key", "new");

        async Task RefuseAsync(string data, string limits, string reason, params string[] flags)
        {
            await using var server = await StartWithAsync(data, limits, flags);
            await using var nats = await NatsConnection.ConnectAsync(server.Port, user: "a");
            Assert.Contains(reason, await server.AdministerAsync($"restore --from {file}", exitCode: 1), StringComparison.Ordinal);
            Assert.Equal(0, (await nats.AskJetStreamAsync("STREAM.NAMES")).GetProperty("total").GetInt32());
        }

        async Task<ServerProcess> StartWithAsync(string data, string limits, params string[] flags)
        {
            await File.WriteAllTextAsync(
                configuration,
                $$"""accounts { A { jetstream { {{limits}} }, users: [ { user: a, password: a } ] } }""",
                TestContext.Current.CancellationToken);
            return await StartAsync(directory.File(data), ["-c", configuration, .. flags]);
        }
    }

    [Theory]
    [InlineData("\"sources\":[{\"name\":\"ORIGIN\"}]")]
    [InlineData("\"mirror\":{\"name\":\"ORIGIN\"}")]
    public async Task Copy_that_is_ahead_of_its_restored_origin_gets_every_new_message(string copies)
    {
        using var directory = new TemporaryDirectory();
        var (early, late) = (directory.File("early"), directory.File("late"));
        await using (var lost = await StartAsync(directory.File("lost")))
        {
            await using var before = await NatsConnection.ConnectAsync(lost.Port);
            await before.AskJetStreamAsync("STREAM.CREATE.ORIGIN", """{"name":"ORIGIN"}""");
            await before.RequestAsync("ORIGIN", "saved"u8);
            await lost.AdministerAsync($"backup {early}");
            await before.AskJetStreamAsync("STREAM.CREATE.S", $$"""{"name":"S",{{copies}}}""");
            await PublishAndAwaitAsync(before, count: 3, copied: 4);
            await lost.AdministerAsync($"backup {late}");
        }

        // As the first stream of a new server the origin gets its former group number, which shows nothing of the restore to the copy.
        await using var server = await StartAsync(directory.File("new"));
        await server.AdministerAsync($"restore --from {early}");
        await server.AdministerAsync($"restore --from {late} --skip-existing");
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await PublishAndAwaitAsync(nats, count: 5, copied: 9);
    }

    [Fact]
    public async Task Stream_of_interest_keeps_what_its_source_has_yet_to_copy()
    {
        const string Source = """{"name":"S","sources":[{"name":"ORIGIN"}],"discard":"new","max_msgs":2}""";
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        await using var server = await StartAsync(directory.File("data"));
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.ORIGIN", """{"name":"ORIGIN","retention":"interest"}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.S", Source);
        await nats.AskJetStreamAsync("CONSUMER.CREATE.ORIGIN.c", """{"stream_name":"ORIGIN","config":{"durable_name":"c","ack_policy":"explicit"}}""");
        await PublishAndAwaitAsync(nats, count: 10, copied: 2);
        var inbox = nats.Subscribe(UniqueName.Inbox());
        nats.Publish("$JS.API.CONSUMER.MSG.NEXT.ORIGIN.c", "10"u8, inbox.Subject);
        for (var i = 0; i < 10; i++)
        {
            await nats.RequestAsync((await inbox.NextAsync()).ReplyTo, "+ACK"u8);
        }

        await server.AdministerAsync($"backup {file}");
        await DeleteAsync(nats, "ORIGIN", "S");

        await server.AdministerAsync($"restore --from {file}");
        Assert.InRange(await CountAsync(nats, "ORIGIN"), 8, 10);
        await nats.AskJetStreamAsync("STREAM.UPDATE.S", Source.Replace(":2", ":10", StringComparison.Ordinal));
        await PublishAndAwaitAsync(nats, count: 0, copied: 10);
    }

    [Theory]
    [InlineData("\"sources\":[{\"name\":\"ORIGIN\"}]", false)]
    [InlineData("\"mirror\":{\"name\":\"ORIGIN\"}", true)]
    public async Task Copy_repeats_nothing_of_an_origin_that_was_restored_long_before(string copies, bool isSnapshot)
    {
        using var directory = new TemporaryDirectory();
        var (early, late) = (directory.File("early"), directory.File("late"));
        await using var server = await StartAsync(directory.File("data"));
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.ORIGIN", """{"name":"ORIGIN"}""");
        await nats.RequestAsync("ORIGIN", "saved"u8);
        await server.AdministerAsync($"backup {early}");
        await DeleteAsync(nats, "ORIGIN");
        await server.AdministerAsync($"restore --from {early}");
        await nats.AskJetStreamAsync("STREAM.CREATE.S", $$"""{"name":"S",{{copies}}}""");
        await PublishAndAwaitAsync(nats, count: 3, copied: 4);
        await server.AdministerAsync($"backup {late}");
        var snapshots = await new Inventory(nats, "").SaveStreamsAsync();
        await DeleteAsync(nats, "S");

        await (isSnapshot
            ? new Inventory(nats, "").RestoreStreamsAsync(snapshots[1..], copies: [])
            : server.AdministerAsync($"restore --from {late} --stream S"));
        await nats.RequestAsync("ORIGIN", "last"u8);
        await ConfiguredServers.UntilAsync(
            () => nats.AskJetStreamAsync("STREAM.MSG.GET.S", """{"last_by_subj":"ORIGIN"}"""),
            static found => found.GetProperty("message").GetProperty("data").GetBytesFromBase64().AsSpan().SequenceEqual("last"u8));
        Assert.Equal(5, await CountAsync(nats, "S"));
    }

    [Fact]
    public async Task Jobs_that_a_restored_source_has_leave_their_restored_queue()
    {
        using var directory = new TemporaryDirectory();
        var (early, late) = (directory.File("early"), directory.File("late"));
        await using var server = await StartAsync(directory.File("data"));
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.ORIGIN", """{"name":"ORIGIN","retention":"workqueue"}""");
        await nats.RequestAsync("ORIGIN", "job"u8);
        await server.AdministerAsync($"backup {early}");
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","sources":[{"name":"ORIGIN"}]}""");
        await PublishAndAwaitAsync(nats, count: 0, copied: 1);
        await server.AdministerAsync($"backup {late}");
        await DeleteAsync(nats, "ORIGIN", "S");

        await server.AdministerAsync($"restore --from {late} --stream S");
        await server.AdministerAsync($"restore --from {early}");
        await ConfiguredServers.UntilAsync(() => CountAsync(nats, "ORIGIN"), static count => count == 0);
        Assert.Equal(1, await CountAsync(nats, "S"));
    }

    [Fact]
    public async Task Snapshot_of_a_restored_copy_that_has_not_met_its_origin_can_be_restored()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        await using (var lost = await StartAsync(directory.File("lost")))
        {
            await using var before = await NatsConnection.ConnectAsync(lost.Port);
            await before.AskJetStreamAsync("STREAM.CREATE.ORIGIN", """{"name":"ORIGIN"}""");
            await before.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","sources":[{"name":"ORIGIN"}]}""");
            await PublishAndAwaitAsync(before, count: 1, copied: 1);
            await lost.AdministerAsync($"backup {file}");
        }

        await using var server = await StartAsync(directory.File("new"));
        await server.AdministerAsync($"restore --from {file} --stream S");
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var snapshots = await new Inventory(nats, "").SaveStreamsAsync();
        await DeleteAsync(nats, "S");
        await new Inventory(nats, "").RestoreStreamsAsync(snapshots, copies: []);
        Assert.Equal(1, await CountAsync(nats, "S"));
    }

    [Fact]
    public async Task Consumer_that_nats_server_made_for_a_copy_is_left_out_where_that_copy_is_there()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await StartAsync(directory.Path);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        Assert.Equal(1, await RestoreAsync());
        Assert.Equal(3, await CountAsync(nats, "ORIGIN"));

        await DeleteAsync(nats, "ORIGIN");
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","sources":[{"name":"ORIGIN"}]}""");
        Assert.Equal(0, await RestoreAsync());
        await ConfiguredServers.UntilAsync(() => CountAsync(nats, "S"), static messages => messages == 3);
        await ConfiguredServers.UntilAsync(() => CountAsync(nats, "ORIGIN"), static messages => messages == 0);

        async Task<int> RestoreAsync()
        {
            var request = JsonNode.Parse("""{"config":{"name":"ORIGIN","retention":"interest"},"state":{"messages":3,"first_seq":1,"last_seq":3}}""")!;
            await new Inventory(nats, "").RestoreStreamsAsync([(request, [Convert.FromBase64String(OfSourcedStream)])], copies: []);
            return (await nats.AskJetStreamAsync("CONSUMER.NAMES.ORIGIN")).GetProperty("total").GetInt32();
        }
    }

    [Fact]
    public async Task Age_limit_that_begins_only_when_a_stream_with_TTLs_opens_is_announced()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await StartAsync(directory.Path);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","allow_msg_ttl":true}""");
        await nats.RequestAsync("S", "old"u8);
        var snapshots = await new Inventory(nats, "").SaveStreamsAsync();
        await nats.AskJetStreamAsync("STREAM.DELETE.S");

        var age = TimeSpan.FromMilliseconds(100);
        snapshots[0].Request["config"]!["duplicate_window"] = 0;
        snapshots[0].Request["config"]!["max_age"] = (long)age.TotalNanoseconds;
        await Task.Delay(age * 2, TestContext.Current.CancellationToken);
        await new Inventory(nats, "").RestoreStreamsAsync(snapshots, copies: []);
        await server.WaitForLogAsync("It has messages that are older than its max_age");
    }

    private static async Task PublishAndAwaitAsync(NatsConnection nats, int count, int copied)
    {
        for (var i = 0; i < count; i++)
        {
            await nats.RequestAsync("ORIGIN", "later"u8);
        }

        await ConfiguredServers.UntilAsync(() => CountAsync(nats, "S"), messages => messages == copied);
    }

    private static async Task DeleteAsync(NatsConnection nats, params string[] streams)
    {
        foreach (var stream in streams)
        {
            await nats.AskJetStreamAsync($"STREAM.DELETE.{stream}");
        }
    }

    private static async Task<int> CountAsync(NatsConnection nats, string stream) =>
        (await nats.AskJetStreamAsync($"STREAM.INFO.{stream}")).GetProperty("state").GetProperty("messages").GetInt32();

    private static Task<JsonElement> DescribeAsync(NatsConnection nats) => nats.AskJetStreamAsync("STREAM.INFO.S");

    private static Task<ServerProcess> StartAsync(string data, params string[] flags) =>
        ServerProcess.StartAsync(new ServerLaunch { Directory = data, Flags = ["-js", .. flags] });
}
