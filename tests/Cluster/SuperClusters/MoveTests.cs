using System.Diagnostics;
using System.Text.Json;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Client.KeyValueStore;
using Xunit;

namespace Bayou.ClusterTests.SuperClusters;

/// <summary>Streams move between two regions that have different keys. The west has little room in memory, and for the account SMALL.</summary>
[Trait("Stage", "extended")]
public sealed class MoveTests(MoveTests.TwoRegions regions) : IClassFixture<MoveTests.TwoRegions>
{
    private const string West = """{"cluster":"west"}""";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Clients_of_both_regions_go_on_while_a_stream_moves_there_and_back()
    {
        await using var east = regions.Connect("east");
        await using var west = regions.Connect("west");
        await using var ledger = await Ledger.BeginAsync(new StreamConfig { Name = "BUSY" }, east, east, west);
        foreach (var home in (string[])["west", "east"])
        {
            await ledger.GoesOnAsync();
            Assert.Equal(home, (await east.PlaceAsync("BUSY", $$"""{"cluster":"{{home}}"}""")).GetProperty("move").GetProperty("cluster").GetString());
            await Task.WhenAll(east.WaitForHomeAsync("BUSY", home), west.WaitForHomeAsync("BUSY", home));
        }

        await ledger.GoesOnAsync();
        await ledger.CheckAsync();
        Assert.Empty(ledger.Refusals);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Publishes_without_a_reply_subject_are_all_stored_once_and_in_order()
    {
        await using var east = regions.Connect("east");
        await east.AskAsync("STREAM.CREATE.BLIND", """{"name":"BLIND"}""");
        await east.PlaceAsync("BLIND", West);
        var (moved, count) = (regions.Servers["east", 0].WaitForLogAsync("Stream APP/BLIND is open in cluster west"), 0);
        for (var after = 0; after < 50; after += moved.IsCompleted ? 1 : 0)
        {
            await east.PublishAsync("BLIND", ++count, cancellationToken: Cancellation);
            await Task.Delay(1, Cancellation);
        }

        await moved;
        await east.RequestAsync<int, string>("BLIND", ++count, cancellationToken: Cancellation);
        Assert.Equal(Enumerable.Range(1, count).Select(static number => $"{number}"), (await ReadAsync(east, "BLIND")).Select(static one => one.Text));
    }

    [Fact]
    public async Task Messages_gaps_times_ids_and_pending_deliveries_are_the_same_afterwards()
    {
        await using var east = regions.Connect("east");
        var jetStream = new NatsJSContext(east);
        await east.AskAsync("STREAM.CREATE.JOBS", """{"name":"JOBS","subjects":["jobs"],"retention":"workqueue","first_seq":101}""");
        var stream = await jetStream.GetStreamAsync("JOBS", cancellationToken: Cancellation);
        var consumer = await stream.CreateOrUpdateConsumerAsync(new ConsumerConfig("slow") { AckWait = TimeSpan.FromHours(1) }, Cancellation);
        for (var job = 101; job <= 106; job++)
        {
            await PublishAsync(job);
        }

        var jobs = await consumer.FetchAsync<int>(new NatsJSFetchOpts { MaxMsgs = 4 }, cancellationToken: Cancellation).ToListAsync(Cancellation);
        await Task.WhenAll(ConfirmAsync(jobs[0].ReplyTo!), ConfirmAsync(jobs[2].ReplyTo!));

        // An erasure would wipe the id too, if it came before the move.
        await stream.DeleteMessageAsync(new StreamMsgDeleteRequest { Seq = 106, NoErase = true }, Cancellation);
        var before = await DescribeAsync();

        await east.PlaceAsync("JOBS", West);
        await east.WaitForHomeAsync("JOBS", "west");

        Assert.Equal(before, await DescribeAsync());
        for (var job = 101; job <= 106; job++)
        {
            Assert.Equal((true, (ulong)job), await PublishAsync(job));
        }

        // The acks are for deliveries of the old home.
        await Task.WhenAll(ConfirmAsync(jobs[1].ReplyTo!), ConfirmAsync(jobs[3].ReplyTo!));
        Assert.Equal((false, 107UL), await PublishAsync(107));
        var rest = consumer.FetchAsync<int>(new NatsJSFetchOpts { MaxMsgs = 2 }, cancellationToken: Cancellation);
        Assert.Equal([105, 107], await rest.Select(static job => job.Data).ToListAsync(Cancellation));

        async Task<(bool, ulong)> PublishAsync(int job) =>
            await jetStream.PublishAsync("jobs", job, opts: new NatsJSPubOpts { MsgId = $"job{job}" }, cancellationToken: Cancellation) is var ack
                ? (ack.Duplicate, ack.Seq)
                : default;

        Task ConfirmAsync(string subject) => east.RequestAsync<string, string>(subject, "+ACK", cancellationToken: Cancellation).AsTask();

        async Task<string> DescribeAsync()
        {
            var (info, reader) = (await east.AskAsync("STREAM.INFO.JOBS"), await east.AskAsync("CONSUMER.INFO.JOBS.slow"));
            return string.Join(
                '\n',
                Show(info, "created"),
                Show(info.GetProperty("state"), "messages", "first_seq", "first_ts", "last_seq", "last_ts", "num_deleted", "consumer_count"),
                Show(reader, "created", "config", "num_ack_pending", "num_pending"),
                Show(reader.GetProperty("delivered"), "consumer_seq", "stream_seq"),
                Show(reader.GetProperty("ack_floor"), "consumer_seq", "stream_seq"),
                Show(await east.AskAsync("STREAM.MSG.GET.JOBS", """{"seq":104}"""), "message"));
        }

        static string Show(JsonElement element, params string[] names) => string.Join(' ', names.Select(name => $"{name}={element.GetProperty(name)}"));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Bucket_moves_by_a_tag_with_its_revisions_and_its_watcher()
    {
        await using var east = regions.Connect("east");
        var bucket = await new NatsKVContext(new NatsJSContext(east)).CreateStoreAsync(new NatsKVConfig("big"), Cancellation);
        var value = new byte[900_000];
        new Random(1).NextBytes(value);
        foreach (var key in (string[])["a", "b", "a", "c", "a"])
        {
            await bucket.PutAsync(key, value, cancellationToken: Cancellation);
        }

        var wanted = new NatsKVWatchOpts { MetaOnly = true, IdleHeartbeat = TimeSpan.FromSeconds(1) };
        await using var watcher = bucket.WatchAsync<byte[]>("b", opts: wanted, cancellationToken: Cancellation).GetAsyncEnumerator(Cancellation);
        Assert.True(await watcher.MoveNextAsync());

        await east.PlaceAsync("KV_big", """{"tags":["coast"]}""");
        await east.WaitForHomeAsync("KV_big", "west");

        var entry = await bucket.GetEntryAsync<byte[]>("b", cancellationToken: Cancellation);
        Assert.Equal(value, entry.Value);
        Assert.Equal(6UL, await bucket.UpdateAsync("b", "new", revision: 2, cancellationToken: Cancellation));
        Assert.Equal(3, (await bucket.GetStatusAsync(Cancellation)).Info.State.Messages);
        Assert.True(await watcher.MoveNextAsync().AsTask().WaitAsync(Timeouts.Long, Cancellation));
        Assert.Equal(6UL, watcher.Current.Revision);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Counter_goes_on_from_its_total_and_a_schedule_from_its_next_time()
    {
        await using var east = regions.Connect("east");
        await east.AskAsync("STREAM.CREATE.COUNT", """{"name":"COUNT","allow_msg_counter":true}""");
        await east.AskAsync("STREAM.CREATE.CLOCK", """{"name":"CLOCK","subjects":["clock.*"],"allow_msg_schedules":true}""");
        await SendAsync("COUNT", new() { ["Nats-Incr"] = "40" });
        await SendAsync("clock.plan", new() { ["Nats-Schedule"] = "@every 1s", ["Nats-Schedule-Target"] = "clock.tick" });
        await Traffic.UntilAsync("a tick", async () => (await ReadAsync(east, "CLOCK")).Count > 1);

        await Task.WhenAll(east.PlaceAsync("COUNT", West), east.PlaceAsync("CLOCK", West));
        await Task.WhenAll(east.WaitForHomeAsync("COUNT", "west"), east.WaitForHomeAsync("CLOCK", "west"));

        Assert.Contains("\"val\":\"42\"", await SendAsync("COUNT", new() { ["Nats-Incr"] = "2" }), StringComparison.Ordinal);
        var moved = (await ReadAsync(east, "CLOCK")).Count;
        await Traffic.UntilAsync("a tick in the west", async () => (await ReadAsync(east, "CLOCK")).Count > moved);
        var times = new List<string>();
        for (var sequence = 2; sequence <= moved + 1; sequence++)
        {
            var tick = (await east.AskAsync("STREAM.MSG.GET.CLOCK", $$"""{"seq":{{sequence}}}""")).GetProperty("message");
            times.Add(tick.GetProperty("hdrs").GetString()!);
        }

        // Each tick names the time of the next one in its headers.
        Assert.Distinct(times);

        async Task<string?> SendAsync(string subject, NatsHeaders headers) =>
            (await east.RequestAsync<string, string>(subject, null, headers, cancellationToken: Cancellation)).Data;
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Mirror_and_its_origin_move_one_after_the_other_and_copying_goes_on()
    {
        await using var east = regions.Connect("east");
        await east.AskAsync("STREAM.CREATE.ORIGIN", """{"name":"ORIGIN"}""");
        await east.AskAsync("STREAM.CREATE.COPY", """{"name":"COPY","mirror":{"name":"ORIGIN"}}""");
        await east.AskAsync("STREAM.CREATE.SUM", """{"name":"SUM","sources":[{"name":"ORIGIN"}]}""");
        foreach (var moving in (string[])["SUM", "ORIGIN", "COPY"])
        {
            await east.RequestAsync<string, string>("ORIGIN", moving, cancellationToken: Cancellation);
            await east.PlaceAsync(moving, West);
            await east.WaitForHomeAsync(moving, "west");
        }

        await east.RequestAsync<string, string>("ORIGIN", "end", cancellationToken: Cancellation);
        var origin = await ReadAsync(east, "ORIGIN");
        await Traffic.UntilAsync("the copies", async () => (await ReadAsync(east, "COPY")).Count >= 4 && (await ReadAsync(east, "SUM")).Count >= 4);
        Assert.Equal(origin, await ReadAsync(east, "COPY"));
        Assert.Equal(["SUM", "ORIGIN", "COPY", "end"], (await ReadAsync(east, "SUM")).Select(static message => message.Text));
    }

    [Fact]
    public async Task Source_that_is_made_during_the_move_of_an_interest_stream_misses_nothing()
    {
        await using var east = regions.Connect("east");
        await east.AskAsync("STREAM.CREATE.WANTED", """{"name":"WANTED","retention":"interest"}""");
        await east.PlaceAsync("WANTED", West);
        await east.AskAsync("STREAM.CREATE.LATE", """{"name":"LATE","sources":[{"name":"WANTED"}]}""");
        var stored = 0;
        for (var publishing = Stopwatch.StartNew(); publishing.Elapsed < TimeSpan.FromSeconds(5); await Task.Delay(10, Cancellation))
        {
            stored += CodeOf(JsonElement.Parse((await east.RequestAsync<string, string>("WANTED", "", cancellationToken: Cancellation)).Data!)) == 0 ? 1 : 0;
        }

        Assert.NotEqual(0, stored);
        await Traffic.UntilAsync("the source", async () => (await ReadAsync(east, "LATE")).Count >= stored);
    }

    [Fact]
    public async Task Move_for_which_the_account_has_no_room_is_refused_before_it_begins()
    {
        await using var east = regions.Connect("east", "small");
        await east.AskAsync("STREAM.CREATE.HEAVY", """{"name":"HEAVY"}""");
        await east.RequestAsync<byte[], string>("HEAVY", new byte[600_000], cancellationToken: Cancellation);
        await east.RequestAsync<byte[], string>("HEAVY", new byte[600_000], cancellationToken: Cancellation);

        var refusal = await east.PlaceAsync("HEAVY", West);
        Assert.Equal(10005, CodeOf(refusal));
        Assert.Matches(
            "^the stream cannot move to cluster west: .* its account has room for", refusal.GetProperty("error").GetProperty("description").GetString());
        Assert.False((await east.AskAsync("STREAM.INFO.HEAVY")).TryGetProperty("move", out _));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Move_that_finds_no_room_says_so_and_is_cancelled_without_a_trace()
    {
        await using var east = regions.Connect("east");
        await using var system = regions.Connect("west", "system");
        await east.AskAsync("STREAM.CREATE.WIDE", """{"name":"WIDE","storage":"memory"}""");
        for (var count = 0; count < 6; count++)
        {
            await east.RequestAsync<byte[], string>("WIDE", new byte[600_000], cancellationToken: Cancellation);
        }

        await system.AskAsync("ACCOUNT.STREAM.MOVE.APP.WIDE", West);
        await Traffic.UntilAsync("the trouble", async () =>
            (await east.AskAsync("STREAM.INFO.WIDE")).GetProperty("move").TryGetProperty("problem", out var problem)
            && problem.GetString()!.Contains("as much as it may", StringComparison.Ordinal));
        Assert.Equal(10124, CodeOf(await east.PlaceAsync("WIDE", """{"tags":["inland"]}""")));
        var homes = (await regions.Servers["west", 0].GetPageAsync("/bayou/homes?search=WIDE")).GetProperty("homes");
        Assert.Equal("""[{"name":"APP/WIDE","home":"east","in_reach":true,"subjects":["WIDE"],"moving_to":"west"}]""", JsonSerializer.Serialize(homes));

        await system.AskAsync("ACCOUNT.STREAM.CANCEL_MOVE.APP.WIDE");
        await regions.Servers["west", 0].WaitForLogAsync("has ended the move of stream APP/WIDE");
        Assert.Equal(0, (await regions.Servers["west", 0].GetPageAsync("/bayou/streams?search=WIDE")).GetProperty("total").GetInt32());
        Assert.Equal(10129, CodeOf(await system.TryAskAsync("ACCOUNT.STREAM.CANCEL_MOVE.APP.WIDE")));
        Assert.Contains("\"seq\":7", (await east.RequestAsync<string, string>("WIDE", "", cancellationToken: Cancellation)).Data, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Command_cancels_a_move_only_by_naming_the_old_home()
    {
        await using var east = regions.Connect("east");
        var server = regions.Servers["east", 0];
        await east.AskAsync("STREAM.CREATE.STUCK", """{"name":"STUCK","storage":"memory","placement":{"cluster":"east"}}""");
        for (var count = 0; count < 6; count++)
        {
            await east.RequestAsync<byte[], string>("STUCK", new byte[600_000], cancellationToken: Cancellation);
        }

        await east.PlaceAsync("STUCK", West);
        foreach (var change in (string[])["--max-msgs 99", "--max-msgs 99 --dry-run", """--set placement={"tags":["inland"]}"""])
        {
            Assert.Contains("is moving to cluster west", await server.AdministerAsync($"stream edit APP/STUCK {change}", 1), StringComparison.Ordinal);
        }

        foreach (var option in (string[])["", " --dry-run"])
        {
            await server.AdministerAsync("""stream edit APP/STUCK --set placement={"cluster":"east","tags":["none"]}""" + option, exitCode: 1);
        }

        Assert.True((await east.AskAsync("STREAM.INFO.STUCK")).TryGetProperty("move", out _));
        await server.AdministerAsync("""stream edit APP/STUCK --set placement={"cluster":"east"}""");
        Assert.False((await east.AskAsync("STREAM.INFO.STUCK")).TryGetProperty("move", out _));
        await server.WaitForLogAsync("APP/STUCK stays here: its move is cancelled");
    }

    /// <summary>The west has room for only 1 MB in memory.</summary>
    [Fact]
    public async Task Dry_run_refuses_what_no_region_would_take_and_nothing_else()
    {
        var server = regions.Servers["west", 0];
        await server.AdministerAsync("stream add APP/NEAR");
        await server.AdministerAsync("""stream add APP/FAR --set placement={"cluster":"east"}""");
        const string Large = "stream add APP/NEW --max-bytes 5MB --set storage=\"memory\"";
        string[] passed = [Large, Large + """ --set placement={"cluster":"east"}""", """stream edit APP/NEAR --set placement={"tags":["inland"]}"""];
        string[] refused =
        [
            Large + """ --set placement={"cluster":"west"}""", """stream add APP/NEW --set placement={"cluster":"wset"}""", "stream add APP/NEW --subjects FAR",
            "stream edit APP/NEAR --subjects FAR", """stream edit APP/NEAR --max-msgs 1 --set placement={"cluster":"east"}""",
            """stream edit APP/NEAR --max-msgs 1 --set placement={"tags":["inland"]}""",
        ];
        foreach (var command in refused)
        {
            Assert.Equal(await server.AdministerAsync(command, exitCode: 1), await server.AdministerAsync($"{command} --dry-run", exitCode: 1));
        }

        string[] decidedElsewhere =
        [
            "stream add APP/FAR --subjects other", "stream edit APP/FAR --subjects NEAR", "consumer add APP/FAR c", .. passed,
            """stream edit APP/NEAR --set placement={"cluster":"east"}""",
        ];
        foreach (var command in decidedElsewhere)
        {
            Assert.Matches("not checked: (cluster east|another cluster) decides", await server.AdministerAsync($"{command} --dry-run"));
        }

        // A duplicate window beyond this region's limit.
        await server.AdministerAsync("""stream add APP/NEW --set duplicate_window=7200000000000 --set placement={"cluster":"east"} --dry-run""");
    }

    [Theory]
    [InlineData("""{"name":"A"}""", """{"name":"A","placement":{"cluster":"south"}}""", 10005)]
    [InlineData("""{"name":"B"}""", """{"name":"B","placement":{"cluster":"west"},"max_msgs":5}""", 10069)]
    [InlineData("""{"name":"C","metadata":{"bayou.stan":"on"}}""", """{"name":"C","metadata":{"bayou.stan":"on"},"placement":{"cluster":"west"}}""", 10069)]
    [InlineData("""{"name":"D"}""", """{"name":"D","placement":{"cluster":"west","tags":["inland"]}}""", 10005)]
    public async Task Move_that_cannot_work_is_refused_and_the_stream_stays(string config, string update, int code)
    {
        await using var east = regions.Connect("east");
        var name = JsonElement.Parse(config).GetProperty("name").GetString()!;
        await east.AskAsync($"STREAM.CREATE.{name}", config);
        Assert.Equal(code, CodeOf(await east.TryAskAsync($"STREAM.UPDATE.{name}", update)));
        Assert.False((await east.AskAsync($"STREAM.INFO.{name}")).TryGetProperty("move", out _));
    }

    private static int CodeOf(JsonElement answer) => answer.TryGetProperty("error", out var error) ? error.GetProperty("err_code").GetInt32() : 0;

    private static async Task<List<(ulong Sequence, DateTimeOffset Time, string? Text)>> ReadAsync(NatsConnection client, string stream)
    {
        var reader = await new NatsJSContext(client).CreateConsumerAsync(stream, new ConsumerConfig { AckPolicy = ConsumerConfigAckPolicy.None }, Cancellation);
        var all = new NatsJSFetchOpts { MaxMsgs = (int)reader.Info.NumPending };
        return all.MaxMsgs == 0 ? [] : await reader.FetchAsync<string>(all, cancellationToken: Cancellation)
            .Select(static message => (message.Metadata!.Value.Sequence.Stream, message.Metadata.Value.Timestamp, message.Data)).ToListAsync(Cancellation);
    }

    public sealed class TwoRegions : IAsyncLifetime
    {
        public Regions Servers { get; private set; } = null!;

        public NatsConnection Connect(string region, string user = "app") => Traffic.Connect($"nats://127.0.0.1:{Servers[region, 0].Port}", user);

        public async ValueTask InitializeAsync() =>
            Servers = await Regions.StartAsync(Plan("east", "inland", "1GB", "24h"), Plan("west", "coast", "1MB", "1h"));

        public ValueTask DisposeAsync() => Servers.DisposeAsync();

        private static RegionPlan Plan(string name, string tag, string room, string window) => new(name)
        {
            Settings = $$"""
                server_tags: [{{tag}}]
                jetstream { store_dir: js, max_memory_store: {{room}}, key: "the key of the {{name}}", limits { duplicate_window: "{{window}}" } }
                system_account: SYS
                accounts {
                  APP { jetstream: enabled, users: [{ user: app, password: app }] }
                  SMALL { jetstream { max_file: {{room}} }, users: [{ user: small, password: small }] }
                  SYS { users: [{ user: system, password: system }] }
                }
                """,
        };
    }
}
