using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>
/// A hub and a leaf of each kind. Each pair, named by the letters of hub and leaf, is joined in an account of that name, and in one with restrictions. The pair
/// of two nats-servers shows that the expectations are right.
/// </summary>
public sealed class Pairs : Sites
{
    private readonly Dictionary<char, Site> _hubs = [];
    private readonly Dictionary<char, Site> _leaves = [];

    public Site Hub(string pair) => Find(_hubs, pair[0], pair);

    public Site Leaf(string pair) => Find(_leaves, pair[1], pair);

    public override async ValueTask InitializeAsync()
    {
        var kinds = OracleServer.IsInstalled ? "Bn" : "B";
        foreach (var kind in kinds)
        {
            (_hubs[kind], _leaves[kind]) = (Add(kind, $"hub{kind}"), Add(kind, $"leaf{kind}"));
        }

        await Task.WhenAll(kinds.Select(kind => _hubs[kind].StartAsync($$"""
            {{_hubs[kind].JetStream("centre")}}
            leafnodes { {{_hubs[kind].Listen}} }
            accounts { {{string.Concat(kinds.Select(other => Accounts($"{kind}{other}")))}} }
            {{(kind == 'B' ? "streaming { cluster_id: centre }" : "")}}
            """)).Concat(kinds.Select(kind => _leaves[kind].StartAsync($$"""
            {{_leaves[kind].JetStream("shop")}}
            leafnodes { reconnect: 1, remotes: [ {{string.Concat(kinds.Select(other => Remotes($"{other}{kind}")))}} ] }
            accounts { {{string.Concat(kinds.Select(other => Accounts($"{other}{kind}")))}} }
            """))));
        await Task.WhenAll(_leaves.Values.Select(leaf => leaf.WaitForLeavesAsync(2 * kinds.Length)));
    }

    private static Site Find(Dictionary<char, Site> sites, char kind, string pair)
    {
        Assert.SkipUnless(pair == "BB" || OracleServer.IsInstalled, "nats-server is not installed: there is nothing to compare with.");
        return sites[kind];
    }

    private static string Accounts(string pair) => $$"""

        {{pair}} {
          jetstream: enabled
          users: [ { user: {{pair}}, password: {{pair}} } ]
          imports: [
            { stream: { account: X{{pair}}, subject: "news.>" }, prefix: imported }
            { service: { account: X{{pair}}, subject: "help.>" } }
          ]
        }
        X{{pair}} { users: [ { user: X{{pair}}, password: X{{pair}} } ], exports: [ { stream: "news.>" }, { service: "help.>" } ] }
        R{{pair}} {
          users: [
            { user: R{{pair}}, password: R{{pair}} }
            { user: L{{pair}}, password: L{{pair}}, permissions { publish: ["up.>", "mark.>"], subscribe { deny: "down.secret" } } }
          ]
        }

        """;

    private string Remotes(string pair) => $$"""

        { url: {{Hub(pair).Url(pair)}}, account: {{pair}} }
        { url: {{Hub(pair).Url("L" + pair)}}, account: R{{pair}}, deny_exports: "up.private", deny_imports: "down.noise" }

        """;
}

/// <summary>Bayou and nats-server in every combination of hub and leaf.</summary>
public sealed class PairTests(Pairs pairs) : IClassFixture<Pairs>
{
    private readonly string _name = UniqueName.Next("s");

    public static TheoryData<string> All => ["BB", "Bn", "nB", "nn"];

    public static TheoryData<string, bool> BothWays => new()
    {
        { "BB", true }, { "BB", false }, { "Bn", true }, { "Bn", false }, { "nB", true }, { "nB", false }, { "nn", true }, { "nn", false },
    };

    [Theory, MemberData(nameof(BothWays))]
    public async Task Messages_arrive_once_and_in_order_and_never_come_back(string pair, bool isUp)
    {
        var (near, far) = await ConnectAsync(pair, isUp);
        var (own, exact, wide) = (near.Subscribe($"{_name}.>"), far.Subscribe($"{_name}.a"), far.Subscribe($"{_name}.*"));
        await Site.SettleAsync(near, far);
        await Site.SettleAsync(far, near);
        string[] texts = [.. Enumerable.Range(0, 300).Select(static number => $"{number}{new string('x', number % 50 == 0 ? number * 3000 : number)}")];

        Array.ForEach(texts, text => near.Publish($"{_name}.a", Encoding.ASCII.GetBytes(text)));
        near.Send(Encoding.ASCII.GetBytes($"HPUB {_name}.b answer 18 20\r\nNATS/1.0\r\nA: b\r\n\r\nhi\r\n"));
        await Site.SettleAsync(near, far);
        await Site.SettleAsync(far, near);

        Assert.Equal(texts, Site.Take(exact));
        Assert.Equal([.. texts, "hi"], Site.Take(own));
        var last = texts.Append("").Select(_ => wide.TakeOrNull()).ToList()[^1]!;
        Assert.Equal(("answer", "NATS/1.0\r\nA: b\r\n\r\n", "hi"), (last.ReplyTo, last.Headers, last.Text));
        Assert.Null(wide.TakeOrNull());
    }

    [Theory, MemberData(nameof(BothWays))]
    public async Task A_queue_group_prefers_its_own_side_and_interest_ends(string pair, bool isUp)
    {
        var (near, far) = await ConnectAsync(pair, isUp);
        var (local, remote) = (near.Subscribe(_name, queue: "q"), far.Subscribe(_name, queue: "q"));
        await Site.SettleAsync(near, far);

        Publish(near, _name, 20);
        near.Unsubscribe(local);
        Publish(near, _name, 5);
        await Site.SettleAsync(near, far);
        far.Unsubscribe(remote);
        await Site.SettleAsync(near, far);

        Assert.Equal(5, Site.Take(remote).Count);
        Assert.True((await near.RequestAsync(_name, [])).IsNoResponders);
    }

    [Theory, MemberData(nameof(All))]
    public async Task Permissions_and_denied_subjects_hold_in_both_directions(string pair)
    {
        var (leaf, hub) = await ConnectAsync(pair, isUp: true, "R");
        var (other, _) = await ConnectAsync(pair, isUp: false);
        var (up, down, elsewhere) = (hub.Subscribe("*.*"), leaf.Subscribe("down.*"), other.Subscribe("up.*"));
        var wanted = hub.Subscribe("up.*");
        await Site.SettleAsync(leaf, hub);
        await Site.SettleAsync(hub, leaf);

        Array.ForEach(["up.open", "up.private", "side.open"], subject => leaf.Publish(subject, Encoding.ASCII.GetBytes(subject)));
        await Site.SettleAsync(leaf, hub);
        Assert.Equal(["up.open"], Site.Take(up).Where(static text => text.Length > 0));
        Array.ForEach(["down.open", "down.secret", "down.noise"], subject => hub.Publish(subject, Encoding.ASCII.GetBytes(subject)));
        await Site.SettleAsync(hub, leaf);
        await other.RoundTripAsync();

        Assert.Equal(["down.open"], Site.Take(down));
        Assert.Equal(["up.open"], Site.Take(wanted));
        Assert.Empty(Site.Take(elsewhere));
    }

    [Theory, MemberData(nameof(BothWays))]
    public async Task Imports_of_the_other_side_reach_across(string pair, bool isUp)
    {
        var (near, far) = await ConnectAsync(pair, isUp);
        var (_, exporter) = await ConnectAsync(pair, isUp, "X");
        var (plain, member) = (near.Subscribe($"imported.news.{_name}"), near.Subscribe($"imported.news.{_name}", queue: "q"));
        var help = exporter.Subscribe($"help.{_name}", request => exporter.Publish(request.ReplyTo, "helped"u8));
        await exporter.RoundTripAsync();
        await Site.SettleAsync(far, near);

        Publish(exporter, $"news.{_name}", 3);
        var answer = await near.RequestAsync(help.Subject, []);

        Assert.Equal("helped", answer.Text);
        Assert.Equal(["0", "1", "2"], Site.Take(plain));
        Assert.Equal(["0", "1", "2"], Site.Take(member));
    }

    [Theory, MemberData(nameof(BothWays))]
    public async Task A_stream_of_the_other_side_is_made_filled_and_read_by_its_domain(string pair, bool isUp)
    {
        var (near, far) = await ConnectAsync(pair, isUp);
        var api = isUp ? "$JS.centre.API" : "$JS.shop.API";
        await Site.AskAsync(near, $"{api}.STREAM.CREATE.{_name}", $$"""{"name":"{{_name}}","subjects":["{{_name}}.>"]}""");
        await Site.AskAsync(
            near, $"{api}.CONSUMER.DURABLE.CREATE.{_name}.c", $$$"""{"stream_name":"{{{_name}}}","config":{"durable_name":"c","ack_policy":"explicit"}}""");
        await Site.SettleAsync(near, far);

        var stored = JsonElement.Parse((await near.RequestAsync($"{_name}.a", "one"u8)).Payload);
        var inbox = near.Subscribe(UniqueName.Inbox());
        near.Publish($"{api}.CONSUMER.MSG.NEXT.{_name}.c", "1"u8, inbox.Subject);
        var delivery = await inbox.NextAsync();
        var confirmed = await near.RequestAsync(delivery.ReplyTo, "+ACK"u8);

        Assert.Equal((1, isUp ? "centre" : "shop"), (stored.GetProperty("seq").GetInt32(), stored.GetProperty("domain").GetString()));
        Assert.Equal(($"{_name}.a", "one"), (delivery.Subject, delivery.Text));
        Assert.False(confirmed.IsNoResponders);
        await Eventually.HoldsAsync(async () => (await far.AskJetStreamAsync($"CONSUMER.INFO.{_name}.c")).GetProperty("num_ack_pending").GetInt32() == 0);
        await Assert.ThrowsAsync<InvalidOperationException>(() => near.AskJetStreamAsync($"STREAM.INFO.{_name}"));
    }

    [Theory, MemberData(nameof(BothWays))]
    public async Task Buckets_of_one_name_stay_apart_and_are_reached_by_their_domain(string pair, bool isUp)
    {
        var (near, far) = await ConnectAsync(pair, isUp);
        foreach (var client in new[] { near, far })
        {
            await client.AskJetStreamAsync($"STREAM.CREATE.KV_{_name}", $$"""{"name":"KV_{{_name}}","subjects":["$KV.{{_name}}.>","$OBJ.{{_name}}.>"]}""");
        }

        await Site.SettleAsync(near, far);
        var api = isUp ? "$JS.centre.API" : "$JS.shop.API";

        await near.RequestAsync($"$KV.{_name}.here", "1"u8);
        await near.RequestAsync($"{api}.$KV.{_name}.there", "2"u8);
        await near.RequestAsync($"{api}.$OBJ.{_name}.chunk", "3"u8);

        Assert.Equal([$"$KV.{_name}.here"], await SubjectsAsync(near));
        Assert.Equal([$"$KV.{_name}.there", $"$OBJ.{_name}.chunk"], await SubjectsAsync(far));

        async Task<string[]> SubjectsAsync(NatsConnection client) =>
        [
            .. (await client.AskJetStreamAsync($"STREAM.INFO.KV_{_name}", """{"subjects_filter":">"}""")).GetProperty("state").GetProperty("subjects")
                .EnumerateObject().Select(static subject => subject.Name).Order(StringComparer.Ordinal),
        ];
    }

    [Theory, InlineData("BB"), InlineData("Bn")]
    public async Task Streaming_clients_at_a_leaf_reach_their_channels_in_the_centre(string pair)
    {
        var (leaf, hub) = await ConnectAsync(pair, isUp: true);
        var (shop, centre) = (await StanClient.ConnectAsync(leaf, cluster: "centre"), await StanClient.ConnectAsync(hub, cluster: "centre"));
        var subscription = await shop.SubscribeAsync(_name, static request => request.MaxInFlight = 1);

        await shop.PublishAsync(_name, "from the shop");
        await centre.PublishAsync(_name, "from the centre");

        Assert.Equal(["from the shop", "from the centre"], (await subscription.TakeAndAckAsync(2)).Select(static message => message.Data.ToStringUtf8()));
        Assert.Equal("", await subscription.UnsubscribeAsync());
        await shop.CloseAsync();
    }

    [Fact]
    public async Task The_streaming_side_of_a_leaf_does_not_answer_the_clients_of_its_hub()
    {
        var (hub, leaf) = await ConnectAsync("BB", isUp: false);
        await Site.SettleAsync(hub, leaf);

        Assert.True((await hub.RequestAsync(StanClient.Discover, [])).IsNoResponders);
    }

    [Theory, MemberData(nameof(All))]
    public async Task Monitoring_shows_the_connection_at_both_ends(string pair)
    {
        var (hub, leaf) = (pairs.Hub(pair), pairs.Leaf(pair));
        var (below, above) = await ConnectAsync(pair, isUp: true);
        below.Subscribe(_name);
        await Site.SettleAsync(above, below);

        var (atHub, atLeaf) = (Assert.Single(await hub.LeavesAsync($"acc={pair}&subs=1")), Assert.Single(await leaf.LeavesAsync($"acc={pair}")));

        Assert.Contains(_name, atHub.GetProperty("subscriptions_list").EnumerateArray().Select(static one => one.GetString()));
        Assert.Equal((pair, hub.LeafPort), (atLeaf.GetProperty("account").GetString(), atLeaf.GetProperty("port").GetInt32()));
        Assert.Equal(hub.LeafPort, (await hub.PageAsync("varz")).GetProperty("leaf").GetProperty("port").GetInt32());
        Assert.Equal((await leaf.LeavesAsync()).Length, (await leaf.PageAsync("varz")).GetProperty("leafnodes").GetInt32());
    }

    [Theory, MemberData(nameof(BothWays))]
    public async Task A_trace_has_an_event_from_each_side(string pair, bool isUp)
    {
        Assert.SkipUnless(await pairs.Hub(pair).IsCurrentAsync() && await pairs.Leaf(pair).IsCurrentAsync(), "This nats-server traces no messages.");
        var (near, far) = await ConnectAsync(pair, isUp);
        var (events, target) = (near.Subscribe($"{_name}.events"), far.Subscribe(_name));
        await Site.SettleAsync(near, far);
        var headers = $"NATS/1.0\r\nNats-Trace-Dest: {events.Subject}\r\nNats-Trace-Only: true\r\n\r\n";

        near.Send(Encoding.ASCII.GetBytes($"HPUB {_name} {headers.Length} {headers.Length}\r\n{headers}\r\n"));
        NatsMessage[] reports = [await events.NextAsync(), await events.NextAsync()];
        var steps = reports.Select(static one => JsonElement.Parse(one.Payload).GetProperty("events"));
        await Site.SettleAsync(near, far);

        Assert.Equal(["0 4", "4 0"], steps.Select(static one => $"{one[0].GetProperty("kind")} {one[1].GetProperty("kind")}").Order(StringComparer.Ordinal));
        Assert.Null(target.TakeOrNull());
    }

    private static void Publish(NatsConnection client, string subject, int count)
    {
        for (var i = 0; i < count; i++)
        {
            client.Publish(subject, Encoding.ASCII.GetBytes($"{i}"));
        }
    }

    /// <summary>A client at each end: first that of the leaf if messages go up.</summary>
    private async Task<(NatsConnection Near, NatsConnection Far)> ConnectAsync(string pair, bool isUp, string account = "")
    {
        var (hub, leaf) = (await pairs.Hub(pair).ConnectAsync(account + pair), await pairs.Leaf(pair).ConnectAsync(account + pair));
        return isUp ? (leaf, hub) : (hub, leaf);
    }
}
