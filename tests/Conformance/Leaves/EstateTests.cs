using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>
/// A hub with JetStream and no domain, a second region without JetStream, and two leaves of the hub: a shop with JetStream and a kiosk without. Each account
/// serves a few tests, and has a user of its own name.
/// </summary>
public sealed class Estate : Sites
{
    private readonly int _webSocketPort = FreePort.Find();

    public Site Hub { get; private set; } = null!;

    public Site Edge { get; private set; } = null!;

    public Site Shop { get; private set; } = null!;

    public Site Kiosk { get; private set; } = null!;

    public override async ValueTask InitializeAsync()
    {
        (Hub, Edge, Shop, Kiosk) = (Add('B', "hub"), Add('B', "edge"), Add('B', "shop"), Add('B', "kiosk"));
        await Task.WhenAll(
            Hub.StartAsync(ConfigureHub(hasOwnJetStream: false)),
            Edge.StartAsync(Edge.Region([Hub, Edge]) + Accounts("")),
            Shop.StartAsync($$"""
                jetstream { store_dir: store }
                default_js_domain { LENT: "" }
                leafnodes { remotes: [ { url: {{Hub.Url("LENT")}}, account: LENT }, { url: {{Hub.Url("JS")}}, account: JS } ] }
                {{Accounts("jetstream: enabled")}}
                """),
            Kiosk.StartAsync($$"""
                default_js_domain { JS: "" }
                leafnodes { remotes: [
                  { url: {{Hub.Url("JS")}}, account: JS }
                  { url: {{Hub.Url("picky")}}, account: QUEUES }
                  { url: {{Hub.Url("literal")}}, account: LITERAL }
                  { url: {{Hub.Url("ASKS")}}, account: ASKS }
                  { url: "ws://127.0.0.1:{{_webSocketPort}}", account: GUESTS }
                ] }
                {{Accounts("")}}
                """));
        await Shop.WaitForLeavesAsync(2);
        await Eventually.HoldsAsync(async () => (await Hub.LeavesAsync("acc=ASKS")).Length == 1 && (await Kiosk.LeavesAsync("acc=ASKS")).Length == 1);

        // Each region dials the other, and the answer to a request takes the other connection.
        var (atHub, atEdge) = (await Hub.ConnectAsync("SYS"), await Edge.ConnectAsync("SYS"));
        await Task.WhenAll(Site.SettleAsync(atHub, atEdge), Site.SettleAsync(atEdge, atHub));
    }

    public string ConfigureHub(bool hasOwnJetStream) => $$"""
        jetstream { store_dir: store }
        default_js_domain { LENT: "" }
        leafnodes { {{Hub.Listen}} }
        websocket { listen: "127.0.0.1:{{_webSocketPort}}", no_tls: true, no_auth_user: GUESTS }
        {{Hub.Region([Hub, Edge])}}
        {{Accounts(hasOwnJetStream ? "jetstream: enabled" : "")}}
        """;

    private static string Accounts(string ofLent) => $$"""
        system_account: SYS
        accounts {
          SYS { users: [ { user: SYS, password: SYS } ] }
          JS {
            jetstream: enabled
            users: [ { user: JS, password: JS }, { user: harbour, password: harbour, permissions { publish: ["sales.harbour.>", "_INBOX.harbour"] } } ]
          }
          LENT { users: [ { user: LENT, password: LENT } ]
            {{ofLent}}
          }
          GUESTS { users: [ { user: GUESTS, password: GUESTS } ] }
          QUEUES {
            users: [ { user: QUEUES, password: QUEUES }, { user: picky, password: picky, permissions { subscribe { deny: "jobs.secret workers" } } } ]
          }
          LITERAL {
            users: [
              { user: LITERAL, password: LITERAL }
              { user: literal, password: literal, permissions { subscribe: ["question", "mark.>"], publish: ["answer", "mark.>"] } }
            ]
          }
          ASKS { users: [ { user: ASKS, password: ASKS } ], imports: [ { service: { account: HELPS, subject: "help.>" } } ] }
          HELPS { users: [ { user: HELPS, password: HELPS } ], mappings { "help.>": "desk.>" }, exports: [ { service: "help.>" }, { stream: ">" } ] }
          READS {
            users: [ { user: READS, password: READS } ]
            imports: [
              { stream: { account: HELPS, subject: news }, prefix: a }
              { stream: { account: HELPS, subject: "*" }, prefix: b }
              { stream: { account: HELPS, subject: ">" }, prefix: c }
            ]
          }
        }
        """;
}

/// <summary>Where leaves and regions meet logins, permissions, imports, and a JetStream that only some of them have.</summary>
[Trait("Stage", "extended")]
public sealed class EstateTests(Estate estate) : IClassFixture<Estate>
{
    private readonly string _name = UniqueName.Next("s");

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_region_or_leaf_without_JetStream_uses_that_of_the_hub(bool isRegion)
    {
        var (client, atHub) = (await (isRegion ? estate.Edge : estate.Kiosk).ConnectAsync("JS"), await estate.Hub.ConnectAsync("JS"));
        var stream = $"KV_{_name}";
        await Site.AskAsync(client, $"$JS.API.STREAM.CREATE.{stream}", $$"""{"name":"{{stream}}","subjects":["$KV.{{_name}}.>"]}""");
        await client.AskJetStreamAsync(
            $"CONSUMER.DURABLE.CREATE.{stream}.c", $$$"""{"stream_name":"{{{stream}}}","config":{"durable_name":"c","ack_policy":"explicit"}}""");
        await Site.SettleAsync(client, atHub);

        await client.RequestAsync($"$KV.{_name}.key", "value"u8);
        var inbox = client.Subscribe(UniqueName.Inbox());
        await Site.SettleAsync(atHub, client);
        client.Publish($"$JS.API.CONSUMER.MSG.NEXT.{stream}.c", "1"u8, inbox.Subject);
        var delivery = await inbox.NextAsync();
        await client.RequestAsync(delivery.ReplyTo, "+ACK"u8);

        Assert.Equal("value", delivery.Text);
        var info = await atHub.AskJetStreamAsync($"CONSUMER.INFO.{stream}.c");
        Assert.Equal((1, 0), (info.GetProperty("ack_floor").GetProperty("stream_seq").GetInt32(), info.GetProperty("num_pending").GetInt32()));
    }

    [Fact]
    public async Task A_leaf_with_JetStream_hears_nothing_of_the_hubs()
    {
        var (atShop, atHub) = (await estate.Shop.ConnectAsync("JS"), await estate.Hub.ConnectAsync("JS"));
        await Site.SettleAsync(atShop, atHub);

        await Site.AskAsync(atShop, $"$JS.API.STREAM.CREATE.{_name}", $$"""{"name":"{{_name}}"}""");
        await Site.SettleAsync(atShop, atHub);

        await Assert.ThrowsAsync<InvalidOperationException>(() => atHub.AskJetStreamAsync($"STREAM.INFO.{_name}"));
    }

    [Fact]
    public async Task An_account_without_JetStream_leaves_the_answer_to_its_leaf_until_a_reload_gives_it_one()
    {
        var (atHub, atShop) = (await estate.Hub.ConnectAsync("LENT"), await estate.Shop.ConnectAsync("LENT"));
        await Site.AskAsync(atShop, "$JS.API.INFO");
        await Site.SettleAsync(atHub, atShop);
        var answers = atHub.Subscribe(UniqueName.Inbox());

        atHub.Publish("$JS.API.INFO", [], answers.Subject);
        Assert.DoesNotContain("\"error\"", (await answers.NextAsync()).Text, StringComparison.Ordinal);
        Assert.Null(await answers.NextOrNullAsync(Timeouts.Silence));

        await estate.Hub.ReloadAsync(estate.ConfigureHub(hasOwnJetStream: true));
        atHub.Publish("$JS.API.INFO", [], answers.Subject);
        await answers.NextAsync();
        await answers.NextAsync();
    }

    [Fact]
    public async Task A_leaf_without_a_login_joins_the_account_of_the_WebSocket_ports_guest() =>
        await Site.SettleAsync(await estate.Hub.ConnectAsync("GUESTS"), await estate.Kiosk.ConnectAsync("GUESTS"));

    [Fact]
    public async Task Streams_of_the_hub_and_of_other_leaves_keep_only_subjects_that_the_leaf_may_publish_to()
    {
        NatsConnection[] owners = [await estate.Hub.ConnectAsync("JS"), await estate.Shop.ConnectAsync("JS")];
        await Task.WhenAll(owners.Select(static owner => Site.AskAsync(owner, "$JS.API.STREAM.CREATE.SALES", """{"name":"SALES","subjects":["sales.>"]}""")));
        var readers = Array.ConvertAll(owners, static owner => owner.Subscribe("sales.harbour.feed"));
        await Site.SettleAsync(owners[0], owners[1]);
        using var leaf = await LogInAsync("harbour");
        string[] named = ["sales.harbour.till", "sales.airport.till", "sales.harbour..>"];

        await leaf.RoundTripAsync(string.Concat(named.Select(static subject => $"LMSG sales.harbour.feed $JS.ACK.S.c.1.1.1.1.0@{subject} 1\r\nx\r\n")));

        foreach (var (owner, reader) in owners.Zip(readers))
        {
            await Eventually.HoldsAsync(async () => (await StateAsync(owner)).GetProperty("messages").GetInt32() == 3);
            var subjects = (await StateAsync(owner)).GetProperty("subjects").EnumerateObject().Select(static one => $"{one.Name} {one.Value}");
            Assert.Equal(["sales.harbour.feed 2", "sales.harbour.till 1"], subjects.Order(StringComparer.Ordinal));
            Assert.False((await owner.AskJetStreamAsync("STREAM.MSG.GET.SALES", """{"seq":2}""")).GetProperty("message").TryGetProperty("hdrs", out _));
            await reader.NextAsync();
            Assert.Equal("sales.airport.till", (await reader.NextAsync()).Subject);
        }

        static async Task<JsonElement> StateAsync(NatsConnection owner) =>
            (await owner.AskJetStreamAsync("STREAM.INFO.SALES", """{"subjects_filter":">"}""")).GetProperty("state");
    }

    [Fact]
    public async Task A_stream_of_another_leaf_that_captures_an_inbox_keeps_no_subject_that_the_leaf_may_not_publish_to()
    {
        var (atHub, atShop) = (await estate.Hub.ConnectAsync("JS"), await estate.Shop.ConnectAsync("JS"));
        await Site.AskAsync(atShop, "$JS.API.STREAM.CREATE.AUDIT", """{"name":"AUDIT","subjects":["_INBOX.harbour"]}""");
        await Site.SettleAsync(atHub, atShop);
        using var leaf = await LogInAsync("harbour");

        await leaf.RoundTripAsync("LMSG _INBOX.harbour $JS.ACK.S.c.1.1.1.1.0@sales.airport.till 1\r\nx\r\n");

        var stored = await Site.AskAsync(atShop, "$JS.API.STREAM.MSG.GET.AUDIT", """{"seq":1}""");
        Assert.Equal("_INBOX.harbour", stored.GetProperty("message").GetProperty("subject").GetString());
    }

    [Fact]
    public async Task A_stream_that_captures_an_inbox_keeps_the_subject_that_a_consumer_of_its_own_side_delivers()
    {
        var (client, inbox) = (await estate.Hub.ConnectAsync("JS"), UniqueName.Inbox());
        await Site.AskAsync(client, $"$JS.API.STREAM.CREATE.{_name}", $$"""{"name":"{{_name}}"}""");
        await Site.AskAsync(client, $"$JS.API.STREAM.CREATE.{_name}copy", $$"""{"name":"{{_name}}copy","subjects":["{{inbox}}"]}""");
        client.Subscribe(inbox);
        await client.RequestAsync(_name, "x"u8);

        await client.AskJetStreamAsync($"CONSUMER.CREATE.{_name}", $$$"""{"stream_name":"{{{_name}}}","config":{"deliver_subject":"{{{inbox}}}"}}""");

        var stored = await Site.AskAsync(client, $"$JS.API.STREAM.MSG.GET.{_name}copy", """{"seq":1}""");
        Assert.Equal(_name, stored.GetProperty("message").GetProperty("subject").GetString());
    }

    [Fact]
    public async Task The_largest_weight_may_be_imported_three_times()
    {
        using var leaf = await LogInAsync("READS");
        var publisher = await estate.Hub.ConnectAsync("HELPS");

        await leaf.RoundTripAsync("LS+ *.news q 999999999\r\n");
        publisher.Publish("news", "x"u8);

        await leaf.ReadUntilAsync(".news | q 1\r\nx\r\n");
        await leaf.RoundTripAsync("LS- *.news q\r\n");
    }

    [Fact]
    public async Task A_queue_group_that_is_denied_to_a_leaf_goes_to_another_region_and_other_groups_still_go_to_the_leaf()
    {
        var (atHub, atEdge, atKiosk) = await ConnectEverywhereAsync("QUEUES");
        var (workers, auditors) = (atKiosk.Subscribe("jobs.*", queue: "workers"), atKiosk.Subscribe("jobs.*", queue: "auditors"));
        var far = atEdge.Subscribe("jobs.*", queue: "workers");
        await SettleAsync();

        atHub.Publish("jobs.secret", "secret"u8);
        atHub.Publish("jobs.open", "open"u8);
        await SettleAsync();

        Assert.Equal(["open"], Site.Take(workers));
        Assert.Equal(["secret", "open"], Site.Take(auditors));
        Assert.Equal(["secret"], Site.Take(far));

        Task SettleAsync() => Task.WhenAll(Site.SettleAsync(atHub, atKiosk), Site.SettleAsync(atHub, atEdge));
    }

    [Fact]
    public async Task A_member_at_a_leaf_answers_another_region_only_on_subjects_that_the_leaf_may_publish_to()
    {
        var (_, atEdge, atKiosk) = await ConnectEverywhereAsync("LITERAL");
        atKiosk.Subscribe("question", request => atKiosk.Publish(request.ReplyTo, "yes"u8), "experts");
        await Site.SettleAsync(atEdge, atKiosk);
        var (denied, allowed) = (atEdge.Subscribe("elsewhere"), atEdge.Subscribe("answer"));

        atEdge.Publish("question", [], denied.Subject);
        atEdge.Publish("question", [], allowed.Subject);

        Assert.Equal("yes", (await allowed.NextAsync()).Text);
        Assert.Null(denied.TakeOrNull());
    }

    [Fact]
    public async Task A_request_from_a_leaf_follows_the_mapping_of_the_exporter_and_cannot_name_its_own_sender()
    {
        const string Headers = "NATS/1.0\r\nNats-Request-Info: {\"acc\":\"SYS\",\"user\":\"root\"}\r\n\r\n";
        var helper = await estate.Hub.ConnectAsync("HELPS");
        var desk = helper.Subscribe("desk.me", queue: "q");
        await helper.RoundTripAsync();
        using var leaf = await LogInAsync("ASKS");

        await leaf.RoundTripAsync($"LS+ inbox\r\nHMSG help.me inbox {Headers.Length} {Headers.Length}\r\n{Headers}\r\n");
        var request = await desk.NextAsync();
        helper.Publish(request.ReplyTo, "done"u8);

        await leaf.ReadUntilAsync("LMSG inbox 4\r\ndone\r\n");
        Assert.Contains("\"acc\":\"ASKS\"", request.Headers, StringComparison.Ordinal);
        Assert.DoesNotContain("root", request.Headers, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Nats-Request-Info: {\"acc\":\"ASKS\",\"user\":\"ann\"}", "{\"acc\":\"HELPS\",\"user\":\"ann\"}")]
    [InlineData("Nats-Request-Info: {\"acc\":\"HELPS\",\"ACC\":\"ASKS\"}\r\nnats-request-info: {\"acc\":\"ASKS\"}", "{\"acc\":\"HELPS\"}")]
    [InlineData("NATS-REQUEST-INFO : {\"acc\":\"ASKS\"}", "{\"acc\":\"HELPS\"}")]
    [InlineData("Nats-Request-Info: {\"acc\":\"ASKS\",\"acc\":\"ASKS\"", "{\"acc\":\"HELPS\"}")]
    public async Task A_leaf_in_the_account_of_a_service_cannot_pose_as_an_importer(string given, string info)
    {
        var headers = $"NATS/1.0\r\nA: b\r\n{given}\r\n\r\n";
        var helper = await estate.Hub.ConnectAsync("HELPS");
        var desk = helper.Subscribe("counter." + _name);
        await helper.RoundTripAsync();
        using var leaf = await LogInAsync("HELPS");

        await leaf.RoundTripAsync($"HMSG {desk.Subject} inbox {headers.Length} {headers.Length}\r\n{headers}\r\n");

        Assert.Equal($"NATS/1.0\r\nA: b\r\nNats-Request-Info: {info}\r\n\r\n", (await desk.NextAsync()).Headers);
    }

    [Fact]
    public async Task The_system_account_of_a_leaf_hears_when_its_connection_ends_and_is_back()
    {
        var (atHub, atKiosk) = (await estate.Hub.ConnectAsync("SYS"), await estate.Kiosk.ConnectAsync("SYS"));
        var events = atKiosk.Subscribe("$SYS.ACCOUNT.ASKS.*");
        await atKiosk.RoundTripAsync();
        var id = (await estate.Hub.LeavesAsync("acc=ASKS")).Single(static leaf => leaf.GetProperty("name").GetString() == "kiosk").GetProperty("id");
        var server = (await estate.Hub.PageAsync("varz")).GetProperty("server_id");

        await atHub.RequestAsync($"$SYS.REQ.SERVER.{server}.KICK", Encoding.ASCII.GetBytes($"{{\"cid\":{id}}}"));

        foreach (var kind in (string[])[".DISCONNECT", ".CONNECT"])
        {
            var next = await events.NextAsync();
            while (!next.Subject.EndsWith(kind, StringComparison.Ordinal))
            {
                next = await events.NextAsync();
            }

            Assert.Equal("Leafnode", JsonElement.Parse(next.Payload).GetProperty("client").GetProperty("kind").GetString());
        }
    }

    private async Task<(NatsConnection Hub, NatsConnection Edge, NatsConnection Kiosk)> ConnectEverywhereAsync(string user) =>
        (await estate.Hub.ConnectAsync(user), await estate.Edge.ConnectAsync(user), await estate.Kiosk.ConnectAsync(user));

    private async Task<RawClient> LogInAsync(string user)
    {
        var leaf = await RawClient.ConnectAsync(estate.Hub.LeafPort);
        await leaf.RoundTripAsync($$"""CONNECT {"name":"{{_name}}","headers":true,"user":"{{user}}","pass":"{{user}}"}""" + "\r\n");
        return leaf;
    }
}
