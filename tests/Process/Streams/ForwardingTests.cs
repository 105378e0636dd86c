using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>Store and forward: a shop keeps its sales until a stream of its hub has them.</summary>
public sealed partial class ForwardingTests : IAsyncDisposable
{
    private const string Outbox = "$FORWARD";
    private const string Forward = "forward { subjects: \"SALES.>\" }";

    private readonly ConfiguredServers _servers = new();
    private readonly Random _random = new(TestSeed.Value);
    private readonly int _port = FreePort.Find();

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Fact]
    [Trait("Stage", "extended")]
    public Task Messages_whose_acks_were_lost_are_not_stored_again_after_a_restart() => CheckLostAcksAsync(NatsServer);

    [Fact, Trait("Stage", "extended")]
    public async Task Messages_behind_one_that_is_set_aside_leave_the_outbox_without_a_sync_each()
    {
        const int Count = 1000;
        const string Syncs = "bayou_storage_journal_syncs_total";
        using var wire = new Wire(_port);
        var shop = await StartShopAsync(wire.Url);
        var till = await _servers.ConnectAsync(shop);
        await SellAsync(till, 1, 1, padding: 2000);
        await SellAsync(till, 2, Count);
        var syncs = await shop.ReadMetricAsync(Syncs);

        var centre = await _servers.ConnectAsync(await StartHubAsync(BayouServer));
        await centre.CreateAsync("SALES", "\"max_msg_size\":1000,");
        await UntilAsync(() => CountAsync(till, Outbox), static count => count == 1);

        Assert.Equal(Count, await CountAsync(centre, "SALES"));
        Assert.InRange(await shop.ReadMetricAsync(Syncs) - syncs, 0, Count / 4);
    }

    [Fact, Trait("Stage", "long")]
    public Task Messages_whose_acks_were_lost_are_not_stored_again_by_a_Bayou() => CheckLostAcksAsync(BayouServer);

    [Theory, InlineData(NatsServer), InlineData(BayouServer), Trait("Stage", "long")]
    public Task Messages_whose_acks_were_lost_are_not_stored_again_by_a_hub_without_a_domain(string kind) => CheckLostAcksAsync(kind, domain: "");

    [Theory, InlineData(NatsServer), InlineData(BayouServer), Trait("Stage", "long")]
    public async Task Each_message_is_stored_once_and_in_order_while_the_line_is_slow_and_cut_and_both_ends_are_killed(string kind)
    {
        const int Count = 2000;
        using var wire = new Wire(_port) { BytesPerSecond = 200_000 };
        var (hub, shop) = (await StartHubAsync(kind), await StartShopAsync(wire.Url));
        var centre = await _servers.ConnectAsync(hub);
        await SellAsync(await _servers.ConnectAsync(shop), 1, Count, padding: 1000);
        await centre.CreateAsync("SALES");

        for (var round = 0; round < 6; round++)
        {
            var goal = Math.Min(Count, await CountAsync(centre, "SALES") + _random.Next(50, 300));
            await UntilAsync(() => CountAsync(centre, "SALES"), count => count >= goal);
            wire.Cut();
            shop = round == 1 ? await KillAndRestartAsync(shop) : shop;
            centre = round == 3 ? await _servers.ConnectAsync(await KillAndRestartAsync(hub)) : centre;
        }

        wire.BytesPerSecond = int.MaxValue;
        await ExpectAsync(centre, await _servers.ConnectAsync(shop), Count);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_message_that_waits_has_the_same_reason_on_all_pages()
    {
        const string Reason = "message 1 of $FORWARD waits: the hub has no stream for its subject, or does not permit it";
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        var shop = await StartShopAsync(UrlOf(_port));
        var till = await _servers.ConnectAsync(shop);
        await SellAsync(till, 1, 1);

        await shop.WaitForPageAsync("/leafz", static page => page.ToString().Contains(Reason, StringComparison.Ordinal));
        Assert.Equal(Reason, (await shop.GetPageAsync("/healthz?details=true")).GetProperty("standing_jobs")[0].GetProperty("reason").GetString());
        var info = (await shop.GetPageAsync("/bayou/stream?stream=$FORWARD")).GetProperty("info");
        Assert.Equal(Reason, info.GetProperty("standing_jobs")[0].GetProperty("reason").GetString());
        var trouble = (await shop.GetPageAsync("/bayou/cluster")).GetProperty("troubles")[0];
        Assert.Equal($"the outbox $FORWARD is stuck: {Reason}", trouble.GetProperty("problem").GetString());
        Assert.Contains("the hub permits it and has a stream whose limits take it", trouble.GetProperty("advice").GetString(), StringComparison.Ordinal);

        await centre.CreateAsync("SALES");
        await ExpectAsync(centre, till, 1);
        await shop.WaitForPageAsync("/healthz?details=true", static page => !page.TryGetProperty("standing_jobs", out _));
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_copy_for_MQTT_sessions_that_is_lost_with_its_connection_is_sent_again()
    {
        const string Copies = "$MQTT.msgs.";
        using var wire = new Wire(_port) { CutsAt = $"MSG {Copies}" };
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        var copies = centre.Connection.Subscribe($"{Copies}>");
        await centre.CreateAsync("SALES");
        var till = await _servers.ConnectAsync(await StartShopAsync(wire.Url, $"{Forward}, compression: off"));

        await till.PublishAsync("SALES.a", "1", "NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n");

        await ExpectAsync(centre, till, 1);
        Assert.Null(wire.CutsAt);
        Assert.Equal(["1"], TakeAll(copies));
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_line_of_fifty_kilobits_carries_each_message_once()
    {
        using var wire = new Wire(_port) { BytesPerSecond = 6250 };
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        var heard = centre.Connection.Subscribe("SALES.>");
        var till = await _servers.ConnectAsync(await StartShopAsync(wire.Url));

        await SellAsync(till, 1, 3, padding: 30_000);

        await ExpectAsync(centre, till, 3);
        Assert.Equal(3, TakeAll(heard).Count);
    }

    [Fact, Trait("Stage", "long")]
    public async Task The_search_after_a_start_ends_on_a_slow_line_although_the_hub_answers_with_large_messages()
    {
        const int Subjects = 30;
        using var wire = new Wire(_port) { BytesPerSecond = 0 };
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        var till = await _servers.ConnectAsync(await StartShopAsync(wire.Url));
        await CountAsync(till, Outbox);
        foreach (var number in Enumerable.Range(1, Subjects))
        {
            await centre.PublishAsync($"SALES.till{number}", "x" + _random.GetHexString(2000));
            await till.PublishAsync($"SALES.till{number}", $"{number}");
        }

        wire.BytesPerSecond = 6250;

        await ExpectAsync(centre, till, Subjects);
    }

    [Theory, InlineData(NatsServer), InlineData(BayouServer), Trait("Stage", "long")]
    public async Task A_reload_begins_forwarding_and_a_refusal_at_either_end_loses_nothing(string kind)
    {
        var (hub, shop) = (await StartHubAsync(kind), await StartShopAsync(UrlOf(_port), "no_randomize: true"));
        var (centre, till) = (await _servers.ConnectAsync(hub), await _servers.ConnectAsync(shop));
        await UntilOpenedAsync(() => ReloadAsync(shop, "no_randomize: true", "forward { subjects: \"SALES.>\", max_bytes: 1000, max_in_flight: 1 }"));
        await SellAsync(till, 1, 1, padding: 500);
        await SellAsync(till, 2, 1);
        Assert.Contains("maximum bytes exceeded", (await till.Connection.RequestAsync("SALES.a", new byte[600])).Text, StringComparison.Ordinal);
        await UntilProblemAsync("the hub has no stream for its subject");

        await centre.CreateAsync("SALES", "\"max_msg_size\":200,");
        await UntilProblemAsync("message 1 of $FORWARD waits: the hub says: message size exceeds");
        await UntilOpenedAsync(() => ReloadAsync(shop, "max_bytes: 1000", "max_bytes: 1MB"));
        await SellAsync(till, 3, 1, padding: 600);
        Assert.Equal(0, await CountAsync(centre, "SALES"));
        await centre.Connection.RequestAsync("$JS.API.STREAM.UPDATE.SALES", """{"name":"SALES","subjects":["SALES.>"]}"""u8);
        await ExpectAsync(centre, till, 3);

        // A deleted outbox comes back, with the same sequences and other ids.
        await UntilOpenedAsync(() => till.Connection.RequestAsync($"$JS.API.STREAM.DELETE.{Outbox}", []));
        await SellAsync(till, 4, 1);
        await ExpectAsync(centre, till, 4);

        Task UntilOpenedAsync(Func<Task> change) => Task.WhenAll(shop.WaitForNewLogAsync("forwarded to"), change());

        Task UntilProblemAsync(string problem) => shop.WaitForPageAsync("/leafz", page => page.ToString().Contains(problem, StringComparison.Ordinal));
    }

    [Fact, Trait("Stage", "long")]
    public async Task Messages_that_the_hub_has_stored_behind_a_refused_one_are_not_stored_again_after_a_restart()
    {
        const string Settings = "\"duplicate_window\":100000000,";
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        var shop = await StartShopAsync(UrlOf(_port));
        var till = await _servers.ConnectAsync(shop);

        // With the header that forwarding adds, no hub could store this one.
        var refusal = await till.PublishAsync("SALES.a", "", $"NATS/1.0\r\nNote: {new string('x', ushort.MaxValue - 30)}\r\n\r\n");
        Assert.Contains("header size exceeds", refusal.ToString(), StringComparison.Ordinal);

        // The bursts have one, two and four messages, so the large one begins the third.
        await SellAsync(till, 1, 3);
        await SellAsync(till, 4, 1, padding: 500);
        await SellAsync(till, 5, 3);
        await centre.CreateAsync("SALES", Settings + "\"max_msg_size\":300,");
        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count == 6);
        await shop.KillAsync();
        await centre.Connection.AskJetStreamAsync("STREAM.UPDATE.SALES", $$"""{ {{Settings}}"name":"SALES","subjects":["SALES.>"]}""");

        till = await _servers.ConnectAsync(await _servers.RestartAsync(shop));
        await UntilAsync(() => CountAsync(till, Outbox), static waiting => waiting == 0);
        Assert.Equal("1235674", string.Concat((await centre.ReadAsync("SALES")).Select(static message => message.Payload[0])));
    }

    /// <summary>Once the refused one is stored behind them, no search finds them.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task Messages_that_have_overtaken_a_refused_one_leave_the_outbox_before_it_is_sent_again()
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        var shop = await StartShopAsync(UrlOf(_port));
        var till = await _servers.ConnectAsync(shop);

        // The large one begins the third burst.
        await SellAsync(till, 1, 3);
        await SellAsync(till, 4, 1, padding: 20_000);
        await SellAsync(till, 5, 3);
        await centre.CreateAsync("SALES", "\"max_bytes\":10000,\"discard\":\"new\",");
        await UntilAsync(() => CountAsync(till, Outbox), static waiting => waiting == 1);
        await centre.PutCopyAsync("SALES", "\"subjects\":[\"SALES.>\"],", "UPDATE");

        await UntilAsync(() => CountAsync(till, Outbox), static waiting => waiting == 0);
        Assert.Equal("1235674", string.Concat((await centre.ReadAsync("SALES")).Select(static message => message.Payload[0])));
        Assert.DoesNotContain("set aside", shop.Log, StringComparison.Ordinal);
    }

    [Fact, Trait("Stage", "long")]
    public async Task Imported_messages_are_forwarded_once_from_any_server_while_the_import_exists()
    {
        const string Import = "{ stream: { account: TILLS, subject: \"SALES.>\" } }";
        const string Accounts = $$"""
            accounts {
              TILLS { users: [ { user: till, password: till } ], exports: [ { stream: "SALES.>" } ] }
              SHOP { jetstream: enabled, users: [ { user: shop, password: shop } ], imports: [ {{Import}} ] }
            }
            """;
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        var shop = await Task.WhenAll(Members("shop", 3).Select(member => StartShopAsync(UrlOf(_port), $"account: SHOP, {Forward}", $"{member}\n{Accounts}")));
        var tills = await Task.WhenAll(shop.Select(server => _servers.ConnectAsync(server, "till")));
        var owners = await Task.WhenAll(shop.Select(server => _servers.ConnectAsync(server, "shop")));
        await Task.WhenAll(owners.Select(static owner => CountAsync(owner, Outbox)));

        await SellAtEachAsync(first: 1);
        await Task.WhenAll(shop.Select(static server => ReloadAsync(server, $"imports: [ {Import} ]", "imports: [ ]")));
        Array.ForEach(tills, static till => till.Send("SALES.a", "99 not imported"));
        await Task.WhenAll(from one in tills from other in tills select SettleAsync(one, other));
        await Task.WhenAll(shop.Select(static server => ReloadAsync(server, "imports: [ ]", $"imports: [ {Import} ]")));
        await SellAtEachAsync(first: 4);

        // A consumer's delivery shows the subject of its own stream, which is not forwarded.
        await RepeatAsync(owners[0], "$JS.API.STREAM.CREATE.OWN", """{"name":"OWN","subjects":["OWN.>"]}""");
        await owners[0].PublishAsync("OWN.a", "7");
        owners[0].Connection.Subscribe("SALES.pushed");
        await owners[0].PutConsumerAsync("OWN", "\"deliver_subject\":\"SALES.pushed\",", acks: "none");
        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count >= 7);
        await ExpectAsync(centre, owners[0], 7);

        async Task SellAtEachAsync(int first)
        {
            foreach (var (place, till) in tills.Index())
            {
                till.Send("SALES.a", $"{first + place}", "NATS/1.0\r\nNats-Expected-Stream: THEIRS\r\nNats-TTL: 1h\r\nNats-Rollup: sub\r\n\r\n");
                await UntilAsync(() => CountAsync(centre, "SALES"), count => count >= first + place);
            }
        }
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_cluster_forwards_to_a_cluster_whichever_of_its_servers_are_connected()
    {
        const int Count = 300;
        var hubs = await Task.WhenAll(Members("centre", 3).Select((member, index) => _servers.StartAsync(
            NatsServer, $"{member}\nleafnodes {{ listen: \"127.0.0.1:{(index == 2 ? _port : FreePort.Find())}\" }}", "domain: centre")));
        var shop = await Task.WhenAll(Members("shop", 3).Select((member, index) => StartShopAsync(UrlOf(_port), $"{Forward}, disabled: {index > 0}", member)));
        var (centre, till) = (await _servers.ConnectAsync(hubs[0]), await _servers.ConnectAsync(shop[2]));
        await RepeatAsync(centre, "$JS.API.STREAM.CREATE.SALES", """{"name":"SALES","subjects":["SALES.>"],"num_replicas":3}""");
        Assert.Equal(3, (await RepeatAsync(till, $"$JS.API.STREAM.INFO.{Outbox}")).GetProperty("config").GetProperty("num_replicas").GetInt32());

        await SellAsync(till, 1, Count);
        await ExpectAsync(centre, till, Count);
        await Task.WhenAll(shop[1].WaitForNewLogAsync("Leafnode connection created"), ReloadAsync(shop[1], "disabled: True", "disabled: False"));
        await SellAsync(till, Count + 1, Count);
        await shop[0].KillAsync();
        await CountAsync(till, Outbox);
        await SellAsync(till, (2 * Count) + 1, Count);

        await ExpectAsync(centre, till, 3 * Count);
    }

    [Theory, InlineData(NatsServer), InlineData(BayouServer), Trait("Stage", "extended")]
    public async Task A_message_above_the_limit_of_the_hubs_account_is_set_aside(string kind)
    {
        var hub = await StartHubAsync(kind, AccountOf(limits: "max_payload: 10000"));
        var centre = await _servers.ConnectAsync(hub, "centre");
        await centre.CreateAsync("SALES");
        var shop = await StartShopAsync(LoginAt(_port));
        var till = await _servers.ConnectAsync(shop);

        await SellAsync(till, 1, 1);
        await SellAsync(till, 2, 1, padding: 20_000);
        await SellAsync(till, 3, 5);

        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count >= 6);
        Assert.SkipWhen(kind == NatsServer && (await centre.ReadAsync("SALES"))[1].Payload[0] == '2', "This nats-server has no such limit for leaves.");
        await shop.WaitForPageAsync("/leafz", static page => page.ToString().Contains("message 2 of $FORWARD is set aside", StringComparison.Ordinal));
        Assert.True(kind == NatsServer || !shop.Log.Contains("Maximum Payload Violation", StringComparison.Ordinal));
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_raised_limit_of_the_hubs_account_reaches_the_leaf()
    {
        var hub = await StartHubAsync(BayouServer, AccountOf(limits: "max_payload: 10000") + "\nping_interval: 1s");
        var centre = await _servers.ConnectAsync(hub, "centre");
        await centre.CreateAsync("SALES");
        var shop = await StartShopAsync(LoginAt(_port), "forward { subjects: \"SALES.>\", max_in_flight: 1 }");
        var till = await _servers.ConnectAsync(shop);
        await SellAsync(till, 1, 1, padding: 20_000);
        await shop.WaitForPageAsync("/leafz", static page => page.ToString().Contains("it is larger than", StringComparison.Ordinal));

        await ReloadAsync(hub, "max_payload: 10000", "max_payload: 30000");

        await ExpectAsync(centre, till, 1);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task The_search_waits_for_an_answer_that_takes_longer_than_a_request_may()
    {
        using var wire = new Wire(_port) { BytesPerSecond = 0 };
        const string Permitted = "\"SALES.>\", \"$JS.centre.API.STREAM.NAMES\", \"$JS.centre.API.STREAM.MSG.GET.*\"";
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer, AccountOf(publish: Permitted)), "centre");
        await centre.CreateAsync("SALES");
        await centre.PublishAsync("SALES.till1", "x" + _random.GetHexString(500_000));
        var till = await _servers.ConnectAsync(await StartShopAsync(LoginAt(wire.Port), $"{Forward}, compression: off"));
        await SellAsync(till, 1, 1);

        wire.BytesPerSecond = 100_000;

        await ExpectAsync(centre, till, 1);
        Assert.InRange(wire.CarriedBytes, 0, 1_000_000);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_subscriber_at_the_leaf_does_not_pose_as_a_hub_that_may_be_asked()
    {
        using var wire = new Wire(_port) { BytesPerSecond = 0 };
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer, AccountOf(publish: "\"SALES.>\"")), "centre");
        await centre.CreateAsync("SALES");
        var till = await _servers.ConnectAsync(await StartShopAsync(LoginAt(wire.Port)));
        till.Connection.Subscribe(">");
        await SellAsync(till, 1, 5);

        wire.BytesPerSecond = int.MaxValue;

        await ExpectAsync(centre, till, 5);
    }

    [Theory, Trait("Stage", "extended")]
    [InlineData("subjects: [\"SALES.>\", \"LOGS.>\"]", "keeps its former settings: subjects overlap")]
    [InlineData("subjects: \"SALES.>\", name: centre", null)]
    public async Task Messages_that_wait_are_sent_after_an_edit_of_forward(string keys, string? problem)
    {
        var shop = await StartShopAsync(UrlOf(_port));
        var till = await _servers.ConnectAsync(shop);
        await till.CreateAsync("LOGS");
        await SellAsync(till, 1, 5);

        await ReloadAsync(shop, Forward, $"forward {{ {keys} }}");
        await SellAsync(till, 6, 5);
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");

        await ExpectAsync(centre, till, 10);
        if (problem is not null)
        {
            await shop.WaitForPageAsync("/leafz", page => page.ToString().Contains(problem, StringComparison.Ordinal));
            await Task.WhenAll(shop.WaitForNewLogAsync("forwarded to"), till.Connection.AskJetStreamAsync("STREAM.DELETE.LOGS"));
        }

        await shop.WaitForPageAsync("/healthz?details=true", static page => !page.TryGetProperty("standing_jobs", out _));
    }

    [Theory, InlineData("no_randomize: true"), InlineData("forward { subjects: \"LOGS.>\", name: logs }"), Trait("Stage", "extended")]
    public async Task An_outbox_stores_nothing_while_its_remote_lacks_its_forward(string instead)
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        var shop = await StartShopAsync(UrlOf(_port));
        var till = await _servers.ConnectAsync(shop);
        await SellAsync(till, 1, 1);
        await ExpectAsync(centre, till, 1);
        await Task.WhenAll(shop.WaitForNewLogAsync("Leafnode connection created"), ReloadAsync(shop, Forward, instead));
        await SettleAsync(till, centre);
        await SettleAsync(centre, till);

        await till.PublishAsync("SALES.a", "2");
        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count == 2);
        await centre.PublishAsync("SALES.a", "3");
        await SettleAsync(centre, till);
        await ReloadAsync(shop, instead, Forward);
        await SellAsync(till, 4, 1);

        await ExpectAsync(centre, till, 4);
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_subject_that_has_left_forward_arrives_once_although_the_outbox_refuses_the_edit()
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        var shop = await StartShopAsync(UrlOf(_port));
        var till = await _servers.ConnectAsync(shop);
        await till.CreateAsync("LOGS");
        await SettleAsync(till, centre);
        await Task.WhenAll(shop.WaitForNewLogAsync("keeps its former settings"), ReloadAsync(shop, "SALES.>", "LOGS.>"));
        await SettleAsync(till, centre);
        await SettleAsync(centre, till);

        await till.PublishAsync("SALES.a", "1");

        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count >= 1);
        await ExpectAsync(centre, till, 1);
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_subject_that_one_server_has_added_to_forward_arrives_once_from_a_server_that_has_not_reloaded()
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        var shop = await Task.WhenAll(Members("shop", 2).Select(member => StartShopAsync(UrlOf(_port), "forward { subjects: \"LOGS.>\" }", member)));
        var tills = await Task.WhenAll(shop.Select(server => _servers.ConnectAsync(server)));
        await Task.WhenAll(shop.Select(static server => server.WaitForLogAsync("are stored in")));
        await Task.WhenAll(shop.Select(static server => server.WaitForLogAsync("Leafnode connection created")));
        await Task.WhenAll(shop[0].WaitForNewLogAsync("are stored in"), ReloadAsync(shop[0], "\"LOGS.>\"", "[\"LOGS.>\", \"SALES.>\"]"));
        await SettleAsync(tills[1], centre);
        await SettleAsync(centre, tills[1]);

        await tills[1].PublishAsync("SALES.a", "1");
        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count >= 1);
        await SellAsync(tills[0], 2, 1);

        await ExpectAsync(centre, tills[0], 2);
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_subject_that_one_server_has_removed_from_forward_is_stored_until_the_last_one_has_reloaded()
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        var shop = await Task.WhenAll(Members("shop", 2).Select(member => StartShopAsync(UrlOf(_port), Forward, member)));
        var tills = await Task.WhenAll(shop.Select(server => _servers.ConnectAsync(server)));
        await Task.WhenAll(shop.Select(static server => server.WaitForLogAsync("are stored in")));
        await ReloadAsync(shop[0], "\"SALES.>\"", "\"LOGS.>\"");

        var subjects = await UntilAsync(ReadSubjectsAsync, static subjects => subjects.Contains("LOGS.>"));
        Assert.Contains("SALES.>", subjects);
        await shop[0].WaitForLogAsync("has other subjects");
        await SellAsync(tills[1], 1, 1);
        await ExpectAsync(centre, tills[0], 1);

        await ReloadAsync(shop[1], "\"SALES.>\"", "\"LOGS.>\"");
        await UntilAsync(ReadSubjectsAsync, static subjects => subjects is ["LOGS.>"]);

        async Task<string[]> ReadSubjectsAsync()
        {
            var config = (await RepeatAsync(tills[0], $"$JS.API.STREAM.INFO.{Outbox}")).GetProperty("config");
            return [.. config.GetProperty("subjects").EnumerateArray().Select(static subject => subject.GetString()!)];
        }
    }

    /// <summary>The first server stands for one that dials again after its reload.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task A_server_that_has_not_reloaded_does_not_relay_what_another_has_stored()
    {
        const string Direct = "no_randomize: true";
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        var shop = await Task.WhenAll(Members("shop", 2).Select((member, index) => StartShopAsync(UrlOf(_port), $"{Direct}, disabled: {index == 0}", member)));
        var tills = await Task.WhenAll(shop.Select(server => _servers.ConnectAsync(server)));
        await SettleAsync(tills[0], centre);
        await Task.WhenAll(shop[0].WaitForNewLogAsync("are stored in"), ReloadAsync(shop[0], Direct, Forward));
        await SettleAsync(tills[0], tills[1]);

        await SellAsync(tills[0], 1, 1);
        await SettleAsync(tills[0], tills[1]);
        await ReloadAsync(shop[1], Direct, Forward);

        await ExpectAsync(centre, tills[0], 1);

        // With the same forward, it relays other subjects again.
        await SettleAsync(tills[0], centre);
    }

    [Theory, InlineData(NatsServer), InlineData(BayouServer), Trait("Stage", "extended")]
    public async Task Neither_the_ack_nor_the_refusal_of_another_leaf_counts_at_a_hub_without_a_domain(string kind)
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(kind, AccountOf(), domain: ""), "centre");
        var depot = await StartDepotAsync("\"max_msgs\":2,\"discard\":\"new\"");
        var shop = await StartShopAsync(LoginAt(_port));
        var till = await _servers.ConnectAsync(shop);
        await SettleAsync(till, depot);

        await SellAsync(till, 1, 1);
        await UntilAsync(
            async () => await CountAsync(till, Outbox) == 0 || (await shop.GetPageAsync("/leafz")).ToString().Contains("LAST", StringComparison.Ordinal),
            static isOver => isOver);
        Assert.Equal(1, await CountAsync(till, Outbox));
        await centre.CreateAsync("SALES");
        await SellAsync(till, 2, 5);

        await ExpectAsync(centre, till, 6);
    }

    [Theory, Trait("Stage", "long")]
    [InlineData("STREAM.DELETE.A", "")]
    [InlineData("STREAM.UPDATE.A", """{"name":"A","subjects":["SAELS.a"]}""")]
    public async Task Another_leaf_does_not_stand_in_for_a_stream_that_a_hub_without_a_domain_has_lost_even_after_a_restart(string request, string body)
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer, AccountOf(), domain: ""), "centre");
        await centre.Connection.AskJetStreamAsync("STREAM.CREATE.A", """{"name":"A","subjects":["SALES.a"]}""");
        await centre.Connection.AskJetStreamAsync("STREAM.CREATE.B", """{"name":"B","subjects":["SALES.b"]}""");
        var depot = await StartDepotAsync("\"max_msgs_per_subject\":1");
        var shop = await StartShopAsync(LoginAt(_port));
        var till = await _servers.ConnectAsync(shop);
        await SettleAsync(till, depot);
        await till.PublishAsync("SALES.a", "1");
        await till.PublishAsync("SALES.b", "1");
        await UntilAsync(() => CountAsync(till, Outbox), static count => count == 0);

        // The stream that has acknowledged last stays.
        await centre.Connection.AskJetStreamAsync(request, body);
        shop = await KillAndRestartAsync(shop);
        till = await _servers.ConnectAsync(shop);
        await till.PublishAsync("SALES.a", "2");

        await UntilAsync(
            async () => await CountAsync(till, Outbox) == 0 || shop.Log.Contains("aside", StringComparison.Ordinal), static isOver => isOver);
        Assert.Equal(1, await CountAsync(till, Outbox));
    }

    [Theory, InlineData("disabled"), InlineData("enabled"), Trait("Stage", "long")]
    public async Task A_hub_without_a_domain_may_import_its_stream_from_another_account(string jetStream)
    {
        var accounts = $$"""
            accounts {
              A { jetstream: enabled, users: [ { user: centre, password: centre } ], exports: [ { service: "SALES.>" } ] }
              B { jetstream: {{jetStream}}, users: [ { user: shop, password: shop } ], imports: [ { service: { account: A, subject: "SALES.>" } } ] }
            }
            """;
        var hub = await StartHubAsync(NatsServer, accounts, domain: "");
        var centre = await _servers.ConnectAsync(hub, "centre");
        await centre.CreateAsync("SALES");
        var shop = await StartShopAsync(LoginAt(_port));
        var till = await _servers.ConnectAsync(shop);

        await SellAsync(till, 1, 5);

        await ExpectAsync(centre, till, 5);
        await ExpectOneWarningAsync(shop);

        // The minute of waiting, in which the leaf asks 12 times or more, is not repeated after a restart.
        var observer = await _servers.ConnectAsync(hub, "shop");
        var questions = observer.Connection.Subscribe("$JS.API.STREAM.NAMES");
        await observer.Connection.RoundTripAsync();
        till = await _servers.ConnectAsync(await KillAndRestartAsync(shop));
        await SellAsync(till, 6, 5);

        await ExpectAsync(centre, till, 10);
        Assert.InRange(TakeAll(questions).Count, 1, 11);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task The_ack_of_another_leaf_does_not_outweigh_the_refusal_of_a_hub_without_a_domain_that_may_not_be_asked()
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer, AccountOf(publish: "\"SALES.>\", \"mark.>\""), domain: ""), "centre");
        await centre.CreateAsync("SALES", "\"max_msgs\":5,\"discard\":\"new\",");
        var depot = await StartDepotAsync("\"max_msgs_per_subject\":1");
        var shop = await StartShopAsync(LoginAt(_port));
        var till = await _servers.ConnectAsync(shop);
        await SettleAsync(till, depot);

        await SellAsync(till, 1, 6);
        await UntilAsync(
            async () => await CountAsync(till, Outbox) == 0 || (await shop.GetPageAsync("/leafz")).ToString().Contains("maximum", StringComparison.Ordinal),
            static isOver => isOver);
        await centre.Connection.AskJetStreamAsync("STREAM.UPDATE.SALES", """{"name":"SALES","subjects":["SALES.>"]}""");

        await ExpectAsync(centre, till, 6);
        await ExpectOneWarningAsync(shop);
    }

    [Fact, Trait("Stage", "long")]
    public async Task Messages_that_a_stream_goes_on_refusing_are_set_aside_once_a_later_one_is_stored()
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES", "\"max_bytes\":10000,\"discard\":\"new\",");
        var till = await _servers.ConnectAsync(await StartShopAsync(UrlOf(_port)));

        await SellAsync(till, 1, 4, padding: 20_000);
        await SellAsync(till, 5, 5);

        await UntilAsync(() => CountAsync(till, Outbox), static waiting => waiting == 4);
        Assert.Equal("56789", string.Concat((await centre.ReadAsync("SALES")).Select(static message => message.Payload[0]).Order()));
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_message_out_of_turn_that_gets_no_ack_holds_up_no_other_at_a_hub_that_may_not_be_asked()
    {
        const string Stream = """{"name":"SALES","subjects":["SALES.till1"],"discard":"new","max_bytes":""";
        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer, AccountOf(publish: "\"SALES.>\"")), "centre");
        await centre.Connection.AskJetStreamAsync("STREAM.CREATE.SALES", Stream + "10000}");
        var watcher = centre.Connection.Subscribe("SALES.till0");
        var till = await _servers.ConnectAsync(await StartShopAsync(LoginAt(_port)));
        await SellAsync(till, 1, 2, padding: 20_000);
        await watcher.NextAsync();

        await centre.Connection.AskJetStreamAsync("STREAM.UPDATE.SALES", Stream + "-1}");

        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count == 1);
    }

    [Theory, Trait("Stage", "extended")]
    [InlineData("", "\"SALES.>\", max_in_flight: 1")]
    [InlineData("\"subject_transform\":{\"src\":\"SALES.>\",\"dest\":\"ALL.>\"},", "\"SALES.>\"")]
    public async Task The_search_finds_messages_whatever_max_in_flight_and_their_stored_subjects_are(string settings, string edited)
    {
        using var wire = new Wire(_port);
        var centre = await _servers.ConnectAsync(await StartHubAsync(BayouServer));
        await centre.CreateAsync("SALES", settings);
        var shop = await StartShopAsync(wire.Url);
        var till = await _servers.ConnectAsync(shop);
        await SellAsync(till, 1, 100);
        await ExpectAsync(centre, till, 100);

        // Only now, since a hub that has just started may be slow enough to get a message again.
        await centre.PutCopyAsync("SALES", settings + "\"subjects\":[\"SALES.>\"],\"duplicate_window\":100000000,", "UPDATE");
        wire.LosesAnswers = true;
        await SellAsync(till, 101, 100);
        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count > 100);
        await shop.KillAsync();
        wire.Cut();
        wire.LosesAnswers = false;
        var file = shop.Launch.ConfigurationFile!;
        var text = await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(file, text.Replace("\"SALES.>\"", edited, StringComparison.Ordinal), TestContext.Current.CancellationToken);

        await ExpectAsync(centre, await _servers.ConnectAsync(await _servers.RestartAsync(shop)), 200);
    }

    /// <summary>An account at the hub, with a user for the test and one for the shop.</summary>
    private static string AccountOf(string limits = "max_connections: 10", string publish = "\">\"") => $$"""
        accounts { A { jetstream: enabled, limits { {{limits}} }, users: [
          { user: centre, password: centre }, { user: shop, password: shop, permissions { publish: [{{publish}}] } } ] } }
        """;

    private static string LoginAt(int port) => $"\"nats-leaf://shop:shop@127.0.0.1:{port}\"";

    /// <summary>Waits until the outbox is empty, and expects the numbers up to <paramref name="count"/> at the hub, in order and among other texts.</summary>
    private static async Task ExpectAsync(StreamClient centre, StreamClient till, int count)
    {
        await UntilAsync(() => CountAsync(till, Outbox), static waiting => waiting == 0);
        var numbers = (await centre.ReadAsync("SALES")).Select(static message => int.TryParse(message.Payload.Split(' ')[0], out var number) ? number : 0);
        Assert.Equal(Enumerable.Range(1, count), numbers.Where(static number => number > 0));
    }

    /// <summary>Expects the advice for a hub whose streams cannot be told from those of other leaves.</summary>
    private static async Task ExpectOneWarningAsync(ServerProcess shop)
    {
        const string Problem = "has no domain and names no stream";
        Assert.Contains("Set \"stream\" or \"domain\" in forward", await shop.WaitForLogAsync(Problem), StringComparison.Ordinal);
        Assert.Equal(1, shop.Log.AsSpan().Count(Problem));
    }

    /// <summary>Publishes numbered messages on two subjects, some with ids of their own, and expects the outbox to acknowledge each.</summary>
    private async Task SellAsync(StreamClient till, int first, int count, int padding = 0)
    {
        var answers = till.Connection.Subscribe(UniqueName.Inbox());
        foreach (var number in Enumerable.Range(first, count))
        {
            var headers = number % 5 == 0 ? $"NATS/1.0\r\nNats-Msg-Id: own{number}\r\n\r\n" : "";
            till.Send($"SALES.till{number % 2}", $"{number} {_random.GetHexString(padding)}", headers, answers.Subject);
        }

        for (var i = 0; i < count; i++)
        {
            Assert.StartsWith($$"""{"stream":"{{Outbox}}",""", (await answers.NextAsync()).Text, StringComparison.Ordinal);
        }

        till.Connection.Unsubscribe(answers);
    }

    private Task<ServerProcess> StartHubAsync(string kind, string more = "", string domain = "domain: centre") =>
        _servers.StartAsync(kind, $"leafnodes {{ listen: \"127.0.0.1:{_port}\" }}\n{more}", domain);

    /// <summary>Starts another leaf without a domain, whose stream has the forwarded subjects.</summary>
    private async Task<StreamClient> StartDepotAsync(string limits, string stream = "LAST")
    {
        var remote = $"leafnodes {{ remotes: [ {{ url: \"nats-leaf://centre:centre@127.0.0.1:{_port}\" }} ] }}";
        var depot = await _servers.ConnectAsync(await _servers.StartAsync(NatsServer, remote));
        await depot.Connection.AskJetStreamAsync($"STREAM.CREATE.{stream}", $$"""{"name":"{{stream}}","subjects":["SALES.>"],{{limits}} }""");
        return depot;
    }

    private Task<ServerProcess> StartShopAsync(string url, string keys = Forward, string cluster = "") => _servers.StartAsync(
        BayouServer, $"{cluster}\nleafnodes {{ remotes: [ {{ url: {url}, ignore_discovered_servers: true, {keys} }} ] }}", "domain: shop");

    private async Task<ServerProcess> KillAndRestartAsync(ServerProcess server)
    {
        await server.KillAsync();
        return await _servers.RestartAsync(server);
    }

    /// <summary>The hub forgets ids within the time of a restart.</summary>
    private async Task CheckLostAcksAsync(string kind, string domain = "domain: centre")
    {
        using var wire = new Wire(_port);
        var centre = await _servers.ConnectAsync(await StartHubAsync(kind, domain: domain));
        await centre.CreateAsync("SALES", "\"duplicate_window\":100000000,");
        var shop = await StartShopAsync(wire.Url);
        var till = await _servers.ConnectAsync(shop);
        var (local, worker) = (till.Connection.Subscribe(">"), centre.Connection.Subscribe("SALES.>", queue: "q"));
        await SettleAsync(till, centre);
        await SellAsync(till, 1, 100);
        await ExpectAsync(centre, till, 100);
        Assert.Equal(100, TakeAll(worker).Count);
        await shop.WaitForPageAsync("/leafz", static page => page.GetProperty("leafs")[0].GetProperty("forwarded_msgs").GetInt32() == 100);

        using var http = new HttpClient();
        var metrics = await http.GetStringAsync(new Uri(shop.Monitoring, "/metrics"), TestContext.Current.CancellationToken);
        Assert.Matches(@"\nbayou_gateway_leaves(\{.*\})? 1\b", metrics);
        Assert.Matches(@"\nbayou_gateway_leaves_forwarded_total(\{.*\})? 100\b", metrics);

        // The hub's own message does not come here, from where it would go back.
        await centre.PublishAsync("SALES.centre", "of the hub");
        await SettleAsync(centre, till);
        Assert.DoesNotContain("of the hub", TakeAll(local));
        wire.LosesAnswers = true;
        await SellAsync(till, 101, 100);
        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count > 101);
        await shop.KillAsync();
        wire.Cut();
        wire.LosesAnswers = false;

        await ExpectAsync(centre, await _servers.ConnectAsync(await _servers.RestartAsync(shop)), 200);
    }
}
