using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>Each message reaches the hub and the stream that its subject is meant for.</summary>
public sealed partial class ForwardingTests
{
    [Fact, Trait("Stage", "extended")]
    public async Task The_search_does_not_take_another_stream_for_the_one_that_forward_names()
    {
        var hub = await StartHubAsync(NatsServer, AccountsWithImport("SALES.>"));
        var centre = await _servers.ConnectAsync(hub, "centre");
        await centre.CreateAsync("SALES", "\"max_msgs\":1,\"discard\":\"new\",");
        var beside = await _servers.ConnectAsync(hub, "shop");
        await beside.PutCopyAsync("RECENT", Sales);
        var shop = await StartShopAsync(LoginAt(_port), "forward { subjects: \"SALES.>\", stream: SALES }");
        await SellAsync(await _servers.ConnectAsync(shop), 1, 2);
        await UntilAsync(() => CountAsync(beside, "RECENT"), static count => count == 2);
        await shop.KillAsync();
        await centre.PutCopyAsync("SALES", Sales, "UPDATE");

        await ExpectAsync(centre, await _servers.ConnectAsync(await _servers.RestartAsync(shop)), 2);
    }

    [Fact, Trait("Stage", "long")]
    public async Task Another_leaf_does_not_stand_in_for_a_stream_of_the_hub_although_other_subjects_go_to_another_account()
    {
        var hub = await StartHubAsync(NatsServer, AccountsWithImport("LOGS.>"), domain: "");
        await (await _servers.ConnectAsync(hub, "centre")).CreateAsync("LOGS");
        var own = await _servers.ConnectAsync(hub, "shop");
        await own.CreateAsync("SALES");
        var shop = await StartShopAsync(LoginAt(_port), "forward { subjects: [\"SALES.>\", \"LOGS.>\"] }");
        var till = await _servers.ConnectAsync(shop);
        await SellAsync(till, 1, 1);
        await till.PublishAsync("LOGS.a", "imported");
        await ExpectAsync(own, till, 1);
        await own.Connection.AskJetStreamAsync("STREAM.DELETE.SALES");
        var depot = await _servers.ConnectAsync(await _servers.StartAsync(NatsServer, $"leafnodes {{ remotes: [ {{ url: {LoginAt(_port)} }} ] }}"));
        await depot.PutCopyAsync("LAST", Sales);
        await SettleAsync(till, depot);

        await SellAsync(till, 1, 1);
        await UntilAsync(
            async () => await CountAsync(till, Outbox) == 0 || (await shop.GetPageAsync("/leafz")).ToString().Contains("LAST", StringComparison.Ordinal),
            static isOver => isOver);
        await own.PutCopyAsync("RENAMED", Sales);

        await UntilAsync(() => CountAsync(till, Outbox), static waiting => waiting == 0);
        Assert.Equal(1, await CountAsync(own, "RENAMED"));
    }

    [Fact, Trait("Stage", "extended")]
    public async Task Messages_that_wait_reach_their_hub_when_a_new_remote_takes_the_name_of_their_forward()
    {
        var westPort = FreePort.Find();
        var shop = await StartShopAsync(UrlOf(_port));
        var till = await _servers.ConnectAsync(shop);
        await SellAsync(till, 1, 5);
        var west = await _servers.ConnectAsync(await _servers.StartAsync(NatsServer, $"leafnodes {{ listen: \"127.0.0.1:{westPort}\" }}", "domain: west"));
        await west.PutCopyAsync("ALL", "\"subjects\":[\"SALES.>\",\"LOGS.>\"],");

        await ReloadAsync(shop, Forward, $"forward {{ subjects: \"SALES.>\", name: east }} }}, {{ url: {UrlOf(westPort)}, forward {{ subjects: \"LOGS.>\" }}");
        await shop.WaitForLogAsync("Messages on LOGS.>");
        await till.PublishAsync("LOGS.a", "log");
        await west.ExpectAsync("ALL", "log");

        var centre = await _servers.ConnectAsync(await StartHubAsync(NatsServer));
        await centre.CreateAsync("SALES");
        await ExpectAsync(centre, till, 5);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task Two_outboxes_exchange_some_of_their_subjects()
    {
        var second = UrlOf(FreePort.Find());
        var shop = await StartShopAsync(UrlOf(_port), Forwards("a", "b"));
        var till = await _servers.ConnectAsync(shop);

        await ReloadAsync(shop, Forwards("a", "b"), Forwards("b", "a"));

        await UntilAsync(till, "$FORWARD_x", static info => info.GetProperty("config").GetProperty("subjects").ToString() is """["x","b"]""");
        await UntilAsync(till, "$FORWARD_y", static info => info.GetProperty("config").GetProperty("subjects").ToString() is """["y","a"]""");

        string Forwards(string ofX, string ofY) =>
            $"forward {{ name: x, subjects: [x, {ofX}] }} }}, {{ url: {second}, forward {{ name: y, subjects: [y, {ofY}] }}";
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_message_whose_subject_is_too_long_for_a_leaf_connection_is_set_aside()
    {
        var centre = await _servers.ConnectAsync(await StartHubAsync(BayouServer));
        await centre.CreateAsync("SALES");
        var till = await _servers.ConnectAsync(await StartShopAsync(UrlOf(_port), cluster: "max_control_line: 65536"));

        await till.PublishAsync($"SALES.{new string('a', 40_000)}", "long");
        await SellAsync(till, 1, 1);

        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count == 1);
        await UntilAsync(() => CountAsync(till, Outbox), static waiting => waiting == 1);
    }

    /// <summary>The shop's account has JetStream, and imports a subject from that of the centre.</summary>
    private static string AccountsWithImport(string subject) => $$"""
        accounts {
          A { jetstream: enabled, users: [ { user: centre, password: centre } ], exports: [ { service: "{{subject}}" } ] }
          B { jetstream: enabled, users: [ { user: shop, password: shop } ], imports: [ { service: { account: A, subject: "{{subject}}" } } ] }
        }
        """;
}
