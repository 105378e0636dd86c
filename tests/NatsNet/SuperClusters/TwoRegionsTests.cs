using Bayou.TestKit;
using Bayou.TestKit.Stan;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Client.KeyValueStore;
using Xunit;
using static Bayou.NatsNet.SuperClusters.RegionClient;

namespace Bayou.NatsNet.SuperClusters;

/// <summary>Two regions of one server each, which the tests of a class share.</summary>
public sealed class TwoRegions : IAsyncLifetime
{
    public Regions Regions { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Regions = await Regions.StartAsync(Plan("east"), Plan("west"));

    public ValueTask DisposeAsync() => Regions.DisposeAsync();
}

/// <summary>One JetStream over regions that reach each other.</summary>
public sealed class TwoRegionsTests(TwoRegions fixture) : IClassFixture<TwoRegions>, IAsyncDisposable
{
    private readonly RegionClient _east = new(fixture.Regions["east", 0]);
    private readonly RegionClient _west = new(fixture.Regions["west", 0]);
    private readonly string _name = UniqueName.Next("s");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _east.DisposeAsync();
        await _west.DisposeAsync();
    }

    [Fact]
    public async Task The_view_of_a_channel_keeps_its_name_in_its_region()
    {
        var later = UniqueName.Next("s");
        await _west.CreateAsync(Stream(later));
        await using var connection = await TestKit.Nats.NatsConnection.ConnectAsync(fixture.Regions["east", 0].Port);
        var stan = await StanClient.ConnectAsync(connection, cluster: "east");
        await stan.PublishAsync(_name, "one");
        await stan.PublishAsync(later, "one");

        Assert.Equal(10058, await _west.RefusalOfAsync(Stream(_name)));
        await _west.PublishAsync($"{later}.a");
        await _west.PublishAsync($"{later}.a");
        Assert.Equal(1, (await _east.InfoAsync(later)).State.Messages);
        await _east.ErrorOfAsync($"$JS.API.STREAM.PURGE.{later}");
        Assert.Equal(2, (await _west.InfoAsync(later)).State.Messages);
    }

    [Fact]
    public async Task A_far_stream_tells_an_advisory_from_its_imitation()
    {
        var subject = $"$JS.EVENT.ADVISORY.STREAM.CREATED.{_name}";
        await _west.CreateAsync(new StreamConfig($"{_name}-events", [subject]));
        await _east.CreateAsync(Stream(_name));
        await _west.ReachAsync($"{_name}-events", 1);
        await _east.PublishAsync(subject);

        Assert.Equal((false, true), (await HasHeadersAsync(1), await HasHeadersAsync(2)));

        async Task<bool> HasHeadersAsync(int sequence) =>
            (await _west.AskAsync($"$JS.API.STREAM.MSG.GET.{_name}-events", $$"""{"seq":{{sequence}}}""")).GetProperty("message").TryGetProperty("hdrs", out _);
    }

    [Fact]
    public async Task A_stream_of_the_other_region_takes_publishes_pulls_and_acks()
    {
        await using var audit = await _east.Nats.SubscribeCoreAsync<string>("$JS.EVENT.ADVISORY.API", cancellationToken: Token);
        await using var listener = await _west.Nats.SubscribeCoreAsync<string>($"{_name}.>", cancellationToken: Token);
        Assert.Equal("west", await _east.CreateAsync(Stream(_name, "west") with { Retention = StreamConfigRetention.Workqueue }));
        foreach (var number in Enumerable.Range(1, 20))
        {
            Assert.Equal((ulong)number, (await _east.PublishAsync($"{_name}.a", $"{number}")).Seq);
        }

        var consumer = await _east.Js.CreateOrUpdateConsumerAsync(_name, new ConsumerConfig("worker"), Token);
        var got = new List<string?>();
        await foreach (var message in consumer.FetchAsync<string>(new NatsJSFetchOpts { MaxMsgs = 20 }, cancellationToken: Token))
        {
            got.Add(message.Data);
            Assert.Equal($"{_name}.a", message.Subject);
            await message.AckAsync(new AckOpts { DoubleAck = got.Count % 2 == 0 }, Token);
        }

        Assert.Equal(Enumerable.Range(1, 20).Select(static number => $"{number}"), got);
        await _west.ReachAsync(_name, 0);
        Assert.Equal(20ul, (await _east.InfoAsync(_name)).State.LastSeq);
        Assert.Contains("\"user\":\"app\"", (await audit.Msgs.ReadAsync(Token)).Data, StringComparison.Ordinal);

        await _east.Js.DeleteStreamAsync(_name, Token);
        Assert.Equal(10059, await _east.ErrorOfAsync($"$JS.API.STREAM.INFO.{_name}"));
        Assert.Equal("east", await _east.CreateAsync(Stream(_name)));
    }

    /// <summary>While a subscription to it is new, a reply subject crosses with a routing prefix. That of the server itself is new after each start.</summary>
    [Fact]
    public async Task An_ack_counts_right_after_its_subject_was_subscribed_to_at_the_home()
    {
        await _east.CreateAsync(Stream(_name, "west") with { Retention = StreamConfigRetention.Workqueue });
        await _east.PublishAsync($"{_name}.a");
        var consumer = await _east.Js.CreateOrUpdateConsumerAsync(_name, new ConsumerConfig("worker") { AckWait = TimeSpan.FromHours(1) }, Token);
        await using var observer = await _west.Nats.SubscribeCoreAsync<string>($"$JS.ACK.*.*.{_name}.>", cancellationToken: Token);
        await _west.Nats.PingAsync(Token);

        var message = await consumer.NextAsync<string>(cancellationToken: Token);
        await message!.AckAsync(new AckOpts { DoubleAck = true }, Token);

        await _west.ReachAsync(_name, 0);
    }

    /// <summary>The same for the chunks of a backup, of which one is sent at a time here.</summary>
    [Fact]
    public async Task A_backup_goes_on_right_after_the_subject_of_its_acks_was_subscribed_to_at_the_home()
    {
        await using var client = await TestKit.Nats.NatsConnection.ConnectAsync(fixture.Regions["east", 0].Port);
        var chunks = client.Subscribe(UniqueName.Inbox());
        await client.RoundTripAsync();
        await _east.BeKnownToAsync(_west);
        Assert.Equal(0, await _west.ErrorOfAsync($"$JS.API.STREAM.CREATE.{_name}", $$"""{"name":"{{_name}}"}"""));
        Assert.Equal(0, await _west.ErrorOfAsync(_name, new Random(1).GetHexString(10_000)));
        await Eventually.HoldsAsync(() => _east.SucceedsAsync($"$JS.API.STREAM.INFO.{_name}", ""));
        await using var observer = await _west.Nats.SubscribeCoreAsync<string>($"$JS.SNAPSHOT.ACK.{_name}.>", cancellationToken: Token);
        await _west.Nats.PingAsync(Token);

        var request = $$"""{"deliver_subject":"{{chunks.Subject}}","chunk_size":1024,"window_size":1024}""";
        Assert.Equal(0, await _east.ErrorOfAsync($"$JS.API.STREAM.SNAPSHOT.{_name}", request));
        var chunk = await chunks.NextAsync();
        for (; chunk.Payload.Length > 0; chunk = await chunks.NextAsync())
        {
            client.Publish(chunk.ReplyTo, []);
        }

        Assert.StartsWith("NATS/1.0 204", chunk.Headers, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Names_and_subjects_are_taken_once()
    {
        await _west.CreateAsync(Stream(_name));
        Assert.Equal("west", await _east.CreateAsync(Stream(_name)));
        Assert.Equal(10058, await _east.RefusalOfAsync(Stream(_name, "east")));
        Assert.Equal(10065, await _east.RefusalOfAsync(new StreamConfig(_name + "b", [$"{_name}.*"])));
        await _east.CreateAsync(Stream(_name + "b"));
        Assert.Equal(10065, await _east.ErrorOfAsync($"$JS.API.STREAM.UPDATE.{_name}b", $$"""{"name":"{{_name}}b","subjects":["{{_name}}.x"]}"""));

        foreach (var name in Enumerable.Range(0, 5).Select(round => $"{_name}r{round}"))
        {
            var homes = await Task.WhenAll(_east.CreateAsync(Stream(name)), _west.CreateAsync(Stream(name)));
            Assert.Equal(homes[0], homes[1]);
        }
    }

    [Fact]
    public async Task Tags_choose_the_region_and_lists_show_both()
    {
        Assert.Equal("west", await _east.CreateAsync(Stream(_name + "a") with { Placement = new() { Tags = ["in-west"] } }));
        Assert.Equal("east", await _east.CreateAsync(Stream(_name + "b") with { Placement = new() { Tags = ["!in-west"] } }));
        Assert.Equal(10005, await _east.RefusalOfAsync(Stream(_name) with { Placement = new() { Tags = ["on-mars"] } }));
        Assert.Equal(10005, await _east.RefusalOfAsync(Stream(_name, "mars")));

        var listed = await _east.Js.ListStreamsAsync(cancellationToken: Token).Select(static stream => stream.Info).ToListAsync(Token);
        Assert.Equal(["west", "east"], listed.Where(info => info.Config.Name!.StartsWith(_name, StringComparison.Ordinal)).Select(info => info.Cluster!.Name));
        Assert.Equal([_name + "b"], await _west.Js.ListStreamNamesAsync($"{_name}b.x", Token).ToListAsync(Token));
    }

    [Fact]
    public async Task A_bucket_is_read_from_its_mirror_and_a_work_queue_is_sourced()
    {
        var bucket = await new NatsKVContext(_west.Js).CreateStoreAsync(_name, Token);
        var far = await new NatsKVContext(_east.Js).GetStoreAsync(_name, Token);
        await far.PutAsync("key", "one", cancellationToken: Token);
        Assert.Equal("one", (await far.GetEntryAsync<string>("key", cancellationToken: Token)).Value);
        Assert.Equal($"KV_{_name}", await ReadAsync());

        await _east.CreateAsync(new StreamConfig { Name = _name + "copy", Mirror = new StreamSource { Name = $"KV_{_name}" } });
        await bucket.PutAsync("key", "two", cancellationToken: Token);
        await _east.ReachAsync(_name + "copy", 1);
        await Eventually.HoldsAsync(async () => await ReadAsync() == _name + "copy");
        await Eventually.HoldsAsync(async () => (await far.GetEntryAsync<string>("key", cancellationToken: Token)).Value == "two");
        Assert.Equal(["east", "west"], (await _east.InfoAsync($"KV_{_name}")).Alternates!.Select(static one => one.Cluster));

        await _east.CreateAsync(new StreamConfig { Name = _name + "all", Sources = [new StreamSource { Name = _name + "jobs" }] });
        await _west.CreateAsync(Stream(_name + "jobs") with { Retention = StreamConfigRetention.Workqueue });
        await _east.PublishAsync($"{_name}jobs.a");
        await _east.ReachAsync(_name + "all", 1);
        await _west.ReachAsync(_name + "jobs", 0);

        async Task<string?> ReadAsync() => (await _east.Nats.RequestAsync<string, string>(
            $"$JS.API.DIRECT.GET.KV_{_name}.$KV.{_name}.key", "", cancellationToken: Token)).Headers?["Nats-Stream"];
    }

    [Fact]
    public async Task Limits_of_an_account_count_both_regions()
    {
        await using RegionClient east = new(fixture.Regions["east", 0], "small"), west = new(fixture.Regions["west", 0], "small");
        await _west.CreateAsync(Stream(_name));
        Assert.Equal(10059, await east.ErrorOfAsync($"$JS.API.STREAM.INFO.{_name}"));

        await west.CreateAsync(Stream("a") with { MaxBytes = 80_000 });
        Assert.Equal(10047, await east.RefusalOfAsync(Stream("b") with { MaxBytes = 80_000 }));
        await east.CreateAsync(Stream("b"));
        await west.CreateAsync(Stream("c"));
        Assert.Equal(10027, await east.RefusalOfAsync(Stream("d")));

        await west.PublishAsync("a.x", new string('x', 70_000));
        await west.PublishAsync("c.x", new string('x', 29_000));
        var account = await east.Js.GetAccountInfoAsync(Token);
        Assert.True(account is { Streams: 3, Storage: > 99_000 });

        // Alone, this region would take two thousand of these.
        var count = 0;
        await Eventually.HoldsAsync(async () => ++count > 0 && await east.ErrorOfAsync("b.x", "x") != 0);
        Assert.InRange(count, 1, 500);
    }

    [Fact]
    public async Task Streaming_clients_reach_the_channels_of_the_other_region()
    {
        await using var nats = await TestKit.Nats.NatsConnection.ConnectAsync(fixture.Regions["east", 0].Port);
        var client = await StanClient.ConnectAsync(nats, cluster: "west");
        var subscription = await client.SubscribeAsync(_name, static request => request.MaxInFlight = 1);
        await client.PublishAsync(_name, 1, 5);
        Assert.Equal([1ul, 2ul, 3ul, 4ul, 5ul], (await subscription.TakeAndAckAsync(5)).Select(static message => message.Sequence));
        await client.CloseAsync();
        Assert.Equal(5, (await _west.InfoAsync(_name)).State.Messages);
    }
}
