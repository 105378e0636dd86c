using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>A centre and a shop with the same accounts, whose permissions and imports name acks by their short subjects.</summary>
public sealed class TwoDomains : Sites
{
    private const string Accounts = """
        accounts {
          A {
            jetstream: enabled
            users: [
              { user: a, password: a }
              { user: worker, password: worker, permissions { publish: ["$JS.API.CONSUMER.MSG.NEXT.>", "$JS.ACK.ALLOWED.worker.>"] } }
              { user: reader, password: reader, permissions { publish { deny: "$JS.ACK.DENIED.*.*.*.*.*.*" } } }
            ]
            exports: [ { service: "$JS.API.>", response_type: stream }, { service: "$JS.ACK.>" } ]
          }
          GUEST {
            users: [ { user: guest, password: guest } ]
            imports: [ { service: { account: A, subject: "$JS.API.>" } }, { service: { account: A, subject: "$JS.ACK.LENT.worker.>" } } ]
          }
          N {
            jetstream: enabled
            users: [
              { user: n, password: n }
              { user: narrow, password: narrow, permissions { publish: ["$JS.centre.API.>", "$JS.ACK.FAR.worker.>", "mark.>"] } }
            ]
          }
        }

        """;

    public Site Centre { get; private set; } = null!;

    public Site Shop { get; private set; } = null!;

    public override async ValueTask InitializeAsync()
    {
        (Centre, Shop) = (Add('B', "centre"), Add('B', "shop"));
        var remotes = $"{{ url: {Centre.Url("a")}, account: A }}, {{ url: {Centre.Url("narrow")}, account: N }}";
        await Task.WhenAll(
            Centre.StartAsync($"{Centre.JetStream("centre")}{Accounts}leafnodes {{ {Centre.Listen} }}"),
            Shop.StartAsync($"{Shop.JetStream("shop")}{Accounts}leafnodes {{ remotes: [ {remotes} ] }}"));
        await Shop.WaitForLeavesAsync(2);
    }
}

/// <summary>The subjects of acks on servers that have a domain and leaves.</summary>
[Trait("Stage", "extended")]
public sealed class AckTests(TwoDomains domains) : Sites, IClassFixture<TwoDomains>
{
    [Theory, InlineData("UP", true), InlineData("DOWN", false)]
    public async Task An_ack_counts_only_in_the_domain_of_its_message(string stream, bool isAtShop)
    {
        var (centre, shop) = (await domains.Centre.ConnectAsync("a"), await domains.Shop.ConnectAsync("a"));
        var (near, far) = isAtShop ? (shop, centre) : (centre, shop);
        await FillAsync(near, stream, "near");
        await FillAsync(far, stream, "far");
        var job = await PullAsync(far, stream);
        await Site.SettleAsync(near, far);

        await near.RequestAsync((await PullAsync(near, stream)).ReplyTo, "+ACK"u8);
        near.Publish($"$JS.ACK.{stream}.worker.1.1.1.1.0", "+ACK"u8);
        await Site.SettleAsync(near, far);
        await AwaitEarlierAcksAsync(far, job);

        Assert.Equal((0, 1), (await CountPendingAsync(near, stream), await CountPendingAsync(far, stream)));
    }

    [Theory]
    [InlineData("worker", "ALLOWED", true), InlineData("worker", "OTHER", false), InlineData("reader", "DENIED", false)]
    [InlineData("guest", "LENT", true), InlineData("guest", "KEPT", false)]
    public async Task Permissions_and_imports_for_short_subjects_hold_for_long_ones(string user, string stream, bool counts)
    {
        var (owner, client) = (await domains.Centre.ConnectAsync("a"), await domains.Centre.ConnectAsync(user));
        await FillAsync(owner, stream, "jobs");
        var job = await PullAsync(client, stream);

        client.Publish(job.ReplyTo, "+ACK"u8);
        await client.RoundTripAsync();

        Assert.StartsWith("$JS.ACK.centre.", job.ReplyTo, StringComparison.Ordinal);
        await AwaitEarlierAcksAsync(owner, job);
        Assert.Equal(counts ? 0 : 1, await CountPendingAsync(owner, stream));
    }

    [Fact]
    public async Task The_permission_of_a_leaf_for_short_subjects_holds_for_long_ones()
    {
        var (owner, worker) = (await domains.Centre.ConnectAsync("n"), await domains.Shop.ConnectAsync("n"));
        await FillAsync(owner, "FAR", "jobs");
        await Site.SettleAsync(worker, owner);
        var job = await PullAsync(worker, "FAR", "$JS.centre.API");

        Assert.False((await worker.RequestAsync(job.ReplyTo, "+ACK"u8)).IsNoResponders);

        Assert.Equal(0, await CountPendingAsync(owner, "FAR"));
    }

    [Fact]
    public async Task A_cluster_keeps_the_short_subjects_while_one_of_its_servers_takes_no_others()
    {
        var (hub, shop) = (Add('n', "hub"), Add("BB", "till"));
        await hub.StartAsync($"leafnodes {{ {hub.Listen} }}");
        await Task.WhenAll(
            shop[0].StartAsync($"{shop[0].JetStream("shop")}{shop[0].Cluster("shop", shop)}leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}"),
            shop[1].StartAsync($"{shop[1].JetStream("shop")}{shop[1].Cluster("shop", shop)}feature_flags {{ js_ack_fc_v2: false }}"));
        var (owner, worker) = (await shop[0].ConnectAsync(), await hub.ConnectAsync());
        await FillAsync(owner, "JOBS", "jobs");
        await Site.SettleAsync(worker, owner);
        var job = await PullAsync(worker, "JOBS", "$JS.shop.API");

        await worker.RequestAsync(job.ReplyTo, "+ACK"u8);

        Assert.StartsWith("$JS.ACK.JOBS.worker.", job.ReplyTo, StringComparison.Ordinal);
        Assert.Equal(0, await CountPendingAsync(owner, "JOBS"));
    }

    [Theory, InlineData(null), InlineData("shop")]
    public async Task An_ack_counts_only_in_its_own_stream_where_sites_have_the_same_domain_or_none(string? domain)
    {
        var (hub, shops) = (Add('n', "hub"), Add("BB", "shop"));
        await hub.StartAsync($"leafnodes {{ {hub.Listen} }}");
        await Task.WhenAll(shops.Select(shop => shop.StartAsync($"{shop.JetStream(domain)}leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}")));
        var (near, far) = (await shops[0].ConnectAsync(), await shops[1].ConnectAsync());
        await FillAsync(near, "JOBS", "near");
        await FillAsync(far, "JOBS", "far");
        var job = await PullAsync(far, "JOBS");
        await Site.SettleAsync(near, far);

        Assert.False((await near.RequestAsync((await PullAsync(near, "JOBS")).ReplyTo, "+ACK"u8)).IsNoResponders);
        await Site.SettleAsync(near, far);
        await AwaitEarlierAcksAsync(far, job);

        Assert.Equal((0, 1), (await CountPendingAsync(near, "JOBS"), await CountPendingAsync(far, "JOBS")));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Sites_from_one_disk_image_share_neither_acks_nor_the_ids_of_forwarded_messages(bool areNamed)
    {
        var (hub, shops) = (Add('n', "hub"), Add("BB", "shop"));
        Array.ForEach(shops, shop => shop.IsNamed = areNamed);
        await StartAsync(shops[0]);
        var maker = await shops[0].ConnectAsync();
        await FillAsync(maker, "JOBS", "all");
        await Site.AskAsync(maker, "$JS.API.STREAM.INFO.$FORWARD");
        await shops[0].KillAsync();
        shops[1].CopyStoreOf(shops[0]);
        await Task.WhenAll([hub.StartAsync($"{hub.JetStream("centre")}leafnodes {{ {hub.Listen} }}"), .. shops.Select(StartAsync)]);
        var (centre, near, far) = (await hub.ConnectAsync(), await shops[0].ConnectAsync(), await shops[1].ConnectAsync());
        await Site.AskAsync(centre, "$JS.API.STREAM.CREATE.TRIPS", """{"name":"TRIPS"}""");
        var job = await PullAsync(far, "JOBS");
        await Site.SettleAsync(near, far);

        await Task.WhenAll(near.RequestAsync("TRIPS", "near"u8), far.RequestAsync("TRIPS", "far"u8));
        Assert.False((await near.RequestAsync((await PullAsync(near, "JOBS")).ReplyTo, "+ACK"u8)).IsNoResponders);
        await Site.SettleAsync(near, far);
        await AwaitEarlierAcksAsync(far, job);

        Assert.Equal((0, 1), (await CountPendingAsync(near, "JOBS"), await CountPendingAsync(far, "JOBS")));
        await Eventually.HoldsAsync(
            async () => (await centre.AskJetStreamAsync("STREAM.INFO.TRIPS")).GetProperty("state").GetProperty("messages").GetInt32() == 2);

        // The ack of a site's own client still counts after a restart.
        await shops[1].KillAsync();
        await shops[1].StartAsync();
        Assert.False((await (await shops[1].ConnectAsync()).RequestAsync(job.ReplyTo, "+ACK"u8)).IsNoResponders);

        Task StartAsync(Site shop) =>
            shop.StartAsync($"{shop.JetStream(domain: null)}leafnodes {{ remotes: [ {{ url: {hub.Url()}, forward {{ subjects: TRIPS }} }} ] }}");
    }

    /// <summary>Makes a stream with a consumer <c>worker</c> and one job.</summary>
    private static async Task FillAsync(NatsConnection owner, string stream, string subject)
    {
        await Site.AskAsync(owner, $"$JS.API.STREAM.CREATE.{stream}", $$"""{"name":"{{stream}}","subjects":["{{stream}}.{{subject}}"]}""");
        await Site.AskAsync(
            owner, $"$JS.API.CONSUMER.DURABLE.CREATE.{stream}.worker",
            $$$"""{"stream_name":"{{{stream}}}","config":{"durable_name":"worker","ack_policy":"explicit","ack_wait":600000000000}}""");
        await owner.RequestAsync($"{stream}.{subject}", "job"u8);
    }

    private static Task<NatsMessage> PullAsync(NatsConnection worker, string stream, string api = "$JS.API")
    {
        var inbox = worker.Subscribe(UniqueName.Inbox());
        worker.Publish($"{api}.CONSUMER.MSG.NEXT.{stream}.worker", "1"u8, inbox.Subject);
        return inbox.NextAsync();
    }

    /// <summary>A server passes on the acks for a consumer in their order, so the answer to one that changes nothing comes behind all before it.</summary>
    private static async Task AwaitEarlierAcksAsync(NatsConnection owner, NatsMessage job) =>
        Assert.False((await owner.RequestAsync(job.ReplyTo, "+WPI"u8)).IsNoResponders);

    private static async Task<int> CountPendingAsync(NatsConnection owner, string stream) =>
        (await owner.AskJetStreamAsync($"CONSUMER.INFO.{stream}.worker")).GetProperty("num_ack_pending").GetInt32();
}
