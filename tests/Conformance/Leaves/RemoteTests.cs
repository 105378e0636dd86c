using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>The ways in which a leaf reaches its hub and logs in, and what happens when that fails.</summary>
[Trait("Stage", "extended")]
public sealed class RemoteTests : Sites
{
    public static TheoryData<string> Mixed => ["BB", "Bn", "nB"];

    [Fact]
    public async Task A_reload_adds_and_removes_remotes_and_a_connection_comes_back_by_itself()
    {
        var (first, second, leaf) = (Add('n', "first"), Add('n', "second"), Add('B', "leaf"));
        await Task.WhenAll(first.StartAsync($"leafnodes {{ {first.Listen} }}"), leaf.StartAsync(Remotes(first)));
        await leaf.WaitForLeavesAsync(1);
        var id = (await leaf.LeavesAsync())[0].GetProperty("id").GetInt32();

        await leaf.ReloadAsync(Remotes(first, second));
        await Eventually.HoldsAsync(async () => (await leaf.PageAsync("leafz")).TryGetProperty("disconnected", out _));
        await second.StartAsync($"leafnodes {{ {second.Listen} }}");
        await leaf.WaitForLeavesAsync(2);
        Assert.Equal(id, (await leaf.LeavesAsync())[0].GetProperty("id").GetInt32());

        await leaf.ReloadAsync(Remotes(second));
        await first.WaitForLeavesAsync(0);
        await second.KillAsync();
        await second.StartAsync();
        await Site.SettleAsync(await second.ConnectAsync(), await leaf.ConnectAsync());

        static string Remotes(params Site[] hubs) => $"leafnodes {{ remotes: [ {string.Join(", ", hubs.Select(static hub => $"{{ url: {hub.Url()} }}"))} ] }}";
    }

    [Theory, InlineData('B'), InlineData('n')]
    public async Task A_subscription_that_the_hub_allows_only_to_a_queue_group_does_not_end_the_connection(char kind)
    {
        var (hub, leaf) = (Add(kind, "hub"), Add('B', "leaf"));
        await hub.StartAsync($$"""
            accounts { A { users: [ { user: A, password: A }, { user: L, password: L, permissions { subscribe: ["mark.*", "jobs workers"] } } ] } }
            leafnodes { {{hub.Listen}} }
            """);
        await leaf.StartAsync($"leafnodes {{ remotes: [ {{ url: {hub.Url("L")} }} ] }}");
        var (centre, worker) = (await hub.ConnectAsync("A"), await leaf.ConnectAsync());
        await Site.SettleAsync(centre, worker);

        var jobs = worker.Subscribe("jobs", queue: "workers");
        worker.Subscribe("_R_.of.client");
        await Site.SettleAsync(centre, worker);
        centre.Publish("jobs", "one"u8);
        await Site.SettleAsync(centre, worker);

        Assert.DoesNotContain("Violation", leaf.Process.Log, StringComparison.Ordinal);
        Assert.Equal(hub.IsBayou ? ["one"] : [], Site.Take(jobs));
    }

    [Theory, MemberData(nameof(Mixed)), Trait("Stage", "long")]
    public async Task Certificates_WebSockets_and_a_proxy_carry_messages(string pair)
    {
        using var certificates = new TestCertificates();
        var (hub, leaf, webSocketPort) = (Add(pair[0], "hub"), Add(pair[1], "leaf"), FreePort.Find());
        using var proxy = new Wire(webSocketPort, isProxy: true);
        await hub.StartAsync($$"""
            accounts { A { users: [ { user: A, password: A } ] }, B { users: [ { user: B, password: B } ] }, C { users: [ { user: C, password: C } ] } }
            leafnodes { {{hub.Listen}}, tls { {{Tls("server")}}, verify: true } }
            websocket { listen: "127.0.0.1:{{webSocketPort}}", compression: true, tls { {{Tls("server")}} } }
            """);
        var through = leaf.IsBayou ? $$""", proxy { url: "http://127.0.0.1:{{proxy.Port}}", username: u, password: p }""" : "";

        await leaf.StartAsync($$"""
            accounts { A { users: [ { user: A, password: A } ] }, B { users: [ { user: B, password: B } ] }, C { users: [ { user: C, password: C } ] } }
            leafnodes { remotes: [
              { url: "tls://A:A@localhost:{{hub.LeafPort}}", account: A, tls { {{Tls("client")}} } }
              { url: "wss://B:B@127.0.0.1:{{webSocketPort}}", account: B, tls { {{Tls("client")}} }, ws_compression: true, ws_no_masking: true }
              { url: "wss://C:C@127.0.0.1:{{webSocketPort}}", account: C, tls { {{Tls("client")}} }{{through}} }
            ] }
            """);

        await Task.WhenAll(ExchangeAsync(hub, leaf, "A"), ExchangeAsync(hub, leaf, "B"), ExchangeAsync(hub, leaf, "C"));
        Assert.Equal(leaf.IsBayou, proxy.Request.Contains("Proxy-Authorization: Basic dTpw\r\n", StringComparison.Ordinal));

        string Tls(string name) =>
            $"cert_file: \"{certificates.CertificateFile(name)}\", key_file: \"{certificates.KeyFile(name)}\", ca_file: \"{certificates.CaFile}\", timeout: 20";
    }

    [Theory, MemberData(nameof(Mixed)), Trait("Stage", "long")]
    public async Task A_certificate_names_the_user_after_a_handshake_that_comes_first(string pair)
    {
        using var certificates = new TestCertificates();
        var (hub, leaf) = (Add(pair[0], "hub"), Add(pair[1], "leaf"));
        await SkipOldAsync(pair);
        await hub.StartAsync($$"""
            accounts { A { users: [ { user: A, password: A } ] } }
            leafnodes { {{hub.Listen}}, tls { {{Tls("server")}}, verify_and_map: true }, authorization { users: [ { user: "ann@bayou.test", account: A } ] } }
            """);

        await leaf.StartAsync($$"""
            accounts { A { users: [ { user: A, password: A } ] } }
            leafnodes { remotes: [ { url: {{hub.Url()}}, account: A, tls { {{Tls("ann")}} } } ] }
            """);

        await ExchangeAsync(hub, leaf, "A");

        string Tls(string name) => $"cert_file: \"{certificates.CertificateFile(name)}\", key_file: \"{certificates.KeyFile(name)}\", "
            + $"ca_file: \"{certificates.CaFile}\", timeout: 20, handshake_first: true";
    }

    [Theory, InlineData("localhost"), InlineData("127.0.0.1")]
    public async Task A_discovered_server_may_have_a_certificate_for_the_configured_name_or_for_its_address(string host)
    {
        using var certificates = new TestCertificates();
        certificates.WriteForHost(host);
        var (hubs, leaf) = (Add("nn", "hub"), Add('B', "leaf"));
        await Task.WhenAll(hubs[0].StartAsync(Hub(hubs[0], "server")), hubs[1].StartAsync(Hub(hubs[1], host)));
        await Site.SettleAsync(await hubs[0].ConnectAsync(), await hubs[1].ConnectAsync());
        var remote = $"url: \"tls://localhost:{hubs[0].LeafPort}\", tls {{ ca_file: \"{certificates.CaFile}\", timeout: 20 }}";
        await leaf.StartAsync($"leafnodes {{ remotes: [ {{ {remote} }} ] }}");
        await leaf.WaitForLeavesAsync(1);

        await hubs[0].KillAsync();

        await hubs[1].WaitForLeavesAsync(1);

        string Hub(Site hub, string name) => hub.Cluster("hubs", hubs) + $"leafnodes {{ {hub.Listen}, "
            + $"tls {{ cert_file: \"{certificates.CertificateFile(name)}\", key_file: \"{certificates.KeyFile(name)}\", timeout: 20 }} }}";
    }

    [Fact]
    public async Task Reloads_at_both_ends_bring_the_authority_that_a_certificate_needs()
    {
        using var certificates = new TestCertificates();
        var (hub, leaf) = (Add('B', "hub"), Add('B', "leaf"));
        var authority = $", ca_file: \"{certificates.CaFile}\"";
        await Task.WhenAll(hub.StartAsync(Hub("")), leaf.StartAsync(Leaf("")));
        await leaf.Process.WaitForLogAsync("TLS leafnode handshake error");

        await leaf.ReloadAsync(Leaf(authority));
        Assert.Empty(await hub.LeavesAsync());
        await hub.ReloadAsync(Hub(authority));

        await Site.SettleAsync(await hub.ConnectAsync("t"), await leaf.ConnectAsync());

        string Hub(string more) => $"authorization {{ user: t, password: t }}\nleafnodes {{ {hub.Listen}, tls {{ {Files("server")}, verify: true{more} }} }}";

        string Leaf(string more) => $"leafnodes {{ remotes: [ {{ url: \"tls://t:t@localhost:{hub.LeafPort}\", tls {{ {Files("client")}{more} }} }} ] }}";

        string Files(string name) => $"cert_file: \"{certificates.CertificateFile(name)}\", key_file: \"{certificates.KeyFile(name)}\", timeout: 20";
    }

    [Theory, MemberData(nameof(Mixed)), Trait("Stage", "long")]
    public async Task A_user_of_an_operator_logs_in_with_its_credentials(string pair)
    {
        using var @operator = new TestOperator();
        using var directory = new TemporaryDirectory();
        var (hub, leaf) = (Add(pair[0], "hub"), Add(pair[1], "leaf"));
        await File.WriteAllTextAsync(directory.File("user.creds"), @operator.CreateCredentials(), TestContext.Current.CancellationToken);
        await hub.StartAsync($"{@operator.Configuration}leafnodes {{ {hub.Listen} }}");

        await leaf.StartAsync($"leafnodes {{ remotes: [ {{ url: {hub.Url()}, credentials: \"{directory.File("user.creds")}\" }} ] }}");

        await hub.WaitForLeavesAsync(1);
        Assert.Equal(@operator.Account.Public, (await hub.LeavesAsync())[0].GetProperty("account").GetString());
    }

    [Theory, MemberData(nameof(Mixed)), Trait("Stage", "long")]
    public async Task A_hub_that_dials_logs_in_with_a_key_and_compresses(string pair)
    {
        using var key = new TestUserKey();
        var (spoke, hub) = (Add(pair[0], "spoke"), Add(pair[1], "hub"));
        await SkipOldAsync(pair);
        using var wire = new Wire(spoke.LeafPort);
        await spoke.StartAsync($"leafnodes {{ {spoke.Listen}, compression: s2_fast, authorization {{ nkey: {key.Public} }} }}");

        await hub.StartAsync($"leafnodes {{ remotes: [ {{ url: {wire.Url}, hub: true, nkey: {key.Seed}, compression: s2_best }} ] }}");

        await ExchangeAsync(hub, spoke, user: null);
        Assert.True((await spoke.LeavesAsync())[0].GetProperty("is_spoke").GetBoolean());
        Assert.InRange(wire.CarriedBytes, 1, 800_000);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_hub_that_dials_drops_messages_above_the_limit_of_its_account_and_stays_connected()
    {
        var (spoke, hub) = (Add('n', "spoke"), Add('B', "hub"));
        await spoke.StartAsync($"leafnodes {{ {spoke.Listen} }}");
        await hub.StartAsync($$"""
            accounts { A { users: [ { user: A, password: A } ], limits { max_payload: 1000 } } }
            leafnodes { remotes: [ { url: {{spoke.Url()}}, account: A, hub: true } ] }
            """);
        var (publisher, subscriber) = (await spoke.ConnectAsync(), await hub.ConnectAsync("A"));
        var photos = subscriber.Subscribe("photos");
        await Site.SettleAsync(publisher, subscriber);

        publisher.Publish("photos", new byte[1001]);
        publisher.Publish("photos", new byte[1000]);

        Assert.Equal(1000, (await photos.NextAsync()).Payload.Length);
        Assert.Equal(1, Assert.Single(await hub.LeavesAsync()).GetProperty("dropped_msgs").GetInt32());
    }

    [Theory, InlineData("BB"), InlineData("BBB"), InlineData("Bnn"), InlineData("nBn"), Trait("Stage", "long")]
    public async Task A_loop_is_found_and_closed(string kinds)
    {
        var ring = Add(kinds, "ring");

        await Task.WhenAll(ring.Zip([.. ring[1..], ring[0]], static (site, next) =>
            site.StartAsync($"leafnodes {{ {site.Listen}, remotes: [ {{ url: {next.Url()} }} ] }}")));

        await await Task.WhenAny(ring.Select(static site => site.Process.WaitForLogAsync("Loop detected")));
        await Eventually.HoldsAsync(async () =>
            (await Task.WhenAll(ring.Select(static site => site.LeavesAsync()))).Sum(static leaves => leaves.Length) < 2 * ring.Length);
    }

    /// <summary>If the newer one were closed, two that come up together would both be.</summary>
    [Fact]
    public async Task Of_two_sides_that_dial_each_other_the_same_connection_stays_even_if_it_is_the_newer()
    {
        var (low, high) = (Add('B', "a"), Add('B', "b"));
        await Task.WhenAll(low.StartAsync(Dialing(low, high)), high.StartAsync($"leafnodes {{ {high.Listen} }}"));
        var (below, above) = (await low.ConnectAsync(), await high.ConnectAsync());
        await Task.WhenAll(Site.SettleAsync(below, above), Site.SettleAsync(above, below));

        await high.ReloadAsync(Dialing(high, low));

        await high.Process.WaitForLogAsync("Loop detected");
        JsonElement[] left = [];
        await Eventually.HoldsAsync(async () => (left = await high.LeavesAsync()).Length == 1);
        Assert.True(left[0].GetProperty("is_spoke").GetBoolean());
        await Site.SettleAsync(below, above);

        static string Dialing(Site site, Site other) => $"leafnodes {{ {site.Listen}, remotes: [ {{ url: {other.Url()} }} ] }}";
    }

    [Fact]
    public async Task Two_sites_that_forward_to_each_other_keep_both_connections()
    {
        var sites = Add("BB", "site");
        await Task.WhenAll(sites.Zip([sites[1], sites[0]], static (site, other) => site.StartAsync(site.JetStream(site.Name) + $$"""
            accounts { A { jetstream: enabled, users: [
              { user: A, password: A }
              { user: far, password: far, permissions { publish: ["to.{{site.Name}}", "$JS.{{site.Name}}.API.>"], subscribe: "_INBOX.>" } }
            ] } }
            leafnodes { {{site.Listen}}, remotes: [ { url: {{other.Url("far")}}, account: A, forward { subjects: "to.{{other.Name}}" } } ] }
            """)));
        var clients = await Task.WhenAll(sites.Select(static site => site.ConnectAsync("A")));

        foreach (var (index, client) in clients.Index())
        {
            await Site.AskAsync(client, "$JS.API.STREAM.CREATE.IN", $$"""{"name":"IN","subjects":["to.site{{index}}"]}""");
            await Site.AskAsync(client, "$JS.API.STREAM.INFO.$FORWARD");
            client.Publish($"to.site{1 - index}", "x"u8);
        }

        await Eventually.HoldsAsync(async () => HasLoop() || (await CountAsync("IN") is [> 0, > 0] && await CountAsync("$FORWARD") is [0, 0]));
        Assert.False(HasLoop());
        Assert.All(await CountAsync("IN"), static count => Assert.Equal(1, count));

        bool HasLoop() => sites.Any(static site => site.Process.Log.Contains("Loop detected", StringComparison.Ordinal));

        Task<int[]> CountAsync(string stream) => Task.WhenAll(clients.Select(async client =>
            (await client.AskJetStreamAsync($"STREAM.INFO.{stream}")).GetProperty("state").GetProperty("messages").GetInt32()));
    }

    [Theory, MemberData(nameof(Mixed)), Trait("Stage", "long")]
    public async Task One_JetStream_over_a_shared_system_account_is_refused_with_what_to_write(string pair)
    {
        const string Accounts = "system_account: SYS, accounts { SYS { users: [ { user: sys, password: sys } ] } }";
        var (hub, leaf) = (Add(pair[0], "hub"), Add(pair[1], "leaf"));
        await hub.StartAsync($"jetstream {{ store_dir: store }}\n{Accounts}\nleafnodes {{ {hub.Listen} }}");

        await leaf.StartAsync($"jetstream {{ store_dir: store }}\n{Accounts}\nleafnodes {{ remotes: [ {{ url: {hub.Url("sys")}, account: SYS }} ] }}");

        await Task.WhenAll(new[] { hub, leaf }.Where(static site => site.IsBayou).Select(static site => site.Process.WaitForLogAsync("domain of its own")));
        await hub.WaitForLeavesAsync(0);
        Assert.DoesNotContain([hub, leaf], static site => !site.IsBayou && site.Process.Log.Contains("domain of its own", StringComparison.Ordinal));
    }

    [Theory, InlineData("BB", "centre"), InlineData("nB", "centre"), InlineData("BB", ""), InlineData("Bn", ""), Trait("Stage", "long")]
    public async Task A_leaf_without_JetStream_uses_its_default_domain(string pair, string domain)
    {
        var (hub, leaf) = (Add(pair[0], "hub"), Add(pair[1], "leaf"));
        var byDefault = $"default_js_domain {{ \"$G\": \"{domain}\" }}\n";
        await hub.StartAsync($"{(domain.Length > 0 ? hub.JetStream(domain) : "jetstream { store_dir: store }\n" + byDefault)}leafnodes {{ {hub.Listen} }}");
        await leaf.StartAsync($"{byDefault}leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}");
        var client = await leaf.ConnectAsync();

        await Site.AskAsync(client, "$JS.API.STREAM.CREATE.KV_b", """{"name":"KV_b","subjects":["$KV.b.>"]}""");

        Assert.Equal("KV_b", (await Site.AskAsync(client, "$KV.b.key", "value")).GetProperty("stream").GetString());
    }

    [Fact, Trait("Stage", "long")]
    public async Task Streaming_sides_with_one_cluster_id_each_keep_their_own_clients()
    {
        var (hub, leaf) = (Add('B', "hub"), Add('B', "leaf"));
        await Task.WhenAll(hub.StartAsync($"leafnodes {{ {hub.Listen} }}"), leaf.StartAsync($"leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}"));
        var (above, below) = (await hub.ConnectAsync(), await leaf.ConnectAsync());
        await Site.SettleAsync(below, above);
        var (centre, shop) = (await StanClient.ConnectAsync(above, "same"), await StanClient.ConnectAsync(below, "same"));
        var (there, here) = (await centre.SubscribeAsync("orders"), await shop.SubscribeAsync("orders"));

        await shop.PublishAsync("orders", "shop");
        await centre.PublishAsync("orders", "centre");

        Assert.Equal(("centre", "shop"), ((await there.NextAsync()).Data.ToStringUtf8(), (await here.NextAsync()).Data.ToStringUtf8()));
        Assert.True(await here.IsQuietAsync());
    }

    [Fact, Trait("Stage", "long")]
    public async Task Every_duration_works_at_a_year()
    {
        const string Year = "\"8760h\"";
        const string Times = $"ping_interval: {Year}, reconnect: {Year}, dial_timeout: {Year}";
        using var certificates = new TestCertificates();
        var (hub, leaf) = (Add('B', "hub"), Add('B', "leaf"));
        using var proxy = new Wire(hub.LeafPort, isProxy: true);
        var tls = $$"""
            tls { cert_file: "{{certificates.CertificateFile("node")}}", key_file: "{{certificates.KeyFile("node")}}", ca_file: "{{certificates.CaFile}}"
                  timeout: {{Year}} }
            """;
        await hub.StartAsync($"ping_interval: {Year}\nleafnodes {{ {hub.Listen}, {Times}, authorization {{ timeout: {Year} }}, {tls} }}");

        await leaf.StartAsync($$"""
            ping_interval: {{Year}}
            leafnodes { {{Times}}, remotes: [ {
              url: {{hub.Url()}}, dial_timeout: {{Year}}, first_info_timeout: {{Year}}, {{tls}}
              proxy { url: "http://127.0.0.1:{{proxy.Port}}", timeout: {{Year}} }
            } ] }
            """);

        await ExchangeAsync(hub, leaf, user: null);
    }

    /// <summary>Sends a megabyte of text there and back.</summary>
    private static async Task ExchangeAsync(Site one, Site other, string? user)
    {
        var (asker, echo) = (await one.ConnectAsync(user), await other.ConnectAsync(user));
        echo.Subscribe("echo", request => echo.Publish(request.ReplyTo, request.Payload));
        await Site.SettleAsync(asker, echo);
        var text = string.Concat(Enumerable.Range(0, 25_000).Select(static number => $"{{\"shop\":\"harbour\",\"receipt\":{number}}}\n"));

        Assert.Equal(text, (await asker.RequestAsync("echo", Encoding.ASCII.GetBytes(text))).Text);
    }

    private async Task SkipOldAsync(string pair)
    {
        var probe = Add(pair == "BB" ? 'B' : 'n', "probe");
        if (!probe.IsBayou)
        {
            await probe.StartAsync("");
            Assert.SkipUnless(await probe.IsCurrentAsync(), "This nats-server lacks the feature.");
        }
    }
}
