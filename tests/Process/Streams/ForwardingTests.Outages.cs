using System.Diagnostics;
using Bayou.TestKit;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>Acks that are lost, and hubs whose JetStream is away. A window for duplicates of a tenth of a second stands in for an outage beyond it.</summary>
public sealed partial class ForwardingTests
{
    private const string Sales = "\"subjects\":[\"SALES.>\"],";
    private const string Forgetful = "\"duplicate_window\":100000000,";

    [Theory, InlineData("SALES.oslo"), InlineData("SALES.troms\u00f8"), Trait("Stage", "extended")]
    public async Task A_message_whose_ack_was_lost_is_searched_for_however_soon_the_leaf_is_back(string subjectInLatin1)
    {
        using var wire = new Wire(_port);
        var (centre, _, till) = await SellFirstAsync(await StartHubAsync(NatsServer, AccountOf()), wire);
        await centre.PutCopyAsync("SALES", Sales + Forgetful, "UPDATE");

        await LoseAckAsync(wire, centre, () => till.Send(subjectInLatin1, "2"));
        Mend(wire);

        await ExpectAsync(centre, till, 2);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_header_that_ends_like_the_name_of_the_id_does_not_hide_it_from_a_hub_that_may_not_be_asked()
    {
        using var wire = new Wire(_port);
        var (centre, _, till) = await SellFirstAsync(await StartHubAsync(NatsServer, AccountOf(publish: "\"SALES.>\"")), wire);

        await LoseAckAsync(wire, centre, () => till.Send("SALES.oslo", "2", "NATS/1.0\r\nParent-Nats-Msg-Id: order\r\n\r\n"));
        Mend(wire);

        await ExpectAsync(centre, till, 2);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_message_whose_ack_was_lost_is_searched_for_when_its_stream_has_the_subject_again()
    {
        using var wire = new Wire(_port);
        var (centre, shop, till) = await SellFirstAsync(await StartHubAsync(NatsServer, AccountOf()), wire);
        await LoseAckAsync(wire, centre, () => till.Send("SALES.oslo", "2"));
        await centre.PutCopyAsync("SALES", "\"subjects\":[\"SAELS.>\"]," + Forgetful, "UPDATE");
        Mend(wire);
        await AwaitProblemAsync(shop, "no stream for its subject");

        await centre.PutCopyAsync("SALES", Sales + Forgetful, "UPDATE");

        await ExpectAsync(centre, till, 2);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_message_whose_ack_was_lost_is_not_stored_again_by_a_domain_behind_the_hub_that_comes_back_late()
    {
        using var wire = new Wire(FreePort.Find());
        var (far, till) = await LoseFarDomainAsync(wire);

        await ExpectAsync(await _servers.ConnectAsync(await _servers.RestartAsync(far), "centre"), till, 2);
    }

    [Fact, Trait("Stage", "long")]
    public async Task Messages_wait_ten_minutes_for_a_domain_that_can_no_longer_be_asked()
    {
        using var wire = new Wire(FreePort.Find());
        var (far, till) = await LoseFarDomainAsync(wire);
        await EditAsync(far, "publish: [\">\"]", "publish: [\"SALES.>\"]");
        var watch = Stopwatch.StartNew();
        var centre = await _servers.ConnectAsync(await _servers.RestartAsync(far), "centre");

        Assert.NotNull(await centre.Connection.Subscribe("SALES.>").NextOrNullAsync(TimeSpan.FromMinutes(15)));
        Assert.True(watch.Elapsed >= TimeSpan.FromMinutes(9), $"It took {watch.Elapsed}.");
        await UntilAsync(() => CountAsync(till, Outbox), static waiting => waiting == 0);
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_message_that_was_set_aside_is_stored_once_although_the_ack_of_its_offer_is_lost()
    {
        using var wire = new Wire(FreePort.Find());
        var far = await StartFarDomainAsync(wire);
        var (centre, shop, till) = await SellFirstAsync(far, wire, ", domain: centre");
        await centre.PutCopyAsync("SALES", Sales + "\"max_msg_size\":500,", "UPDATE");
        await SellAsync(till, 2, 1, padding: 600);
        await shop.WaitForLogAsync("aside");
        await centre.PutCopyAsync("SALES", Sales + Forgetful, "UPDATE");

        await LoseAckAsync(wire, centre, send: static () => { });
        await far.StopAsync();
        Mend(wire);
        await AwaitProblemAsync(shop, "no stream for its subject", "JetStream is not available");

        await ExpectAsync(await _servers.ConnectAsync(await _servers.RestartAsync(far), "centre"), till, 2);
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_hub_with_a_domain_that_never_answers_the_leaf_gets_its_messages()
    {
        const string Accounts = """
            accounts {
              A { jetstream: enabled, users: [ { user: centre, password: centre } ], exports: [ { service: "SALES.>" } ] }
              B { users: [ { user: shop, password: shop } ], imports: [ { service: { account: A, subject: "SALES.>" } } ] }
            }
            """;
        using var wire = new Wire(_port);
        var (centre, shop, till) = await SellFirstAsync(await StartHubAsync(NatsServer, Accounts), wire, ", stream: SALES");
        wire.BytesPerSecond = 0;
        await SellAsync(till, 2, 1);
        await shop.KillAsync();
        Mend(wire);

        await ExpectAsync(centre, await _servers.ConnectAsync(await _servers.RestartAsync(shop)), 2);
    }

    [Theory, InlineData("domain: centre", ""), InlineData("", ""), InlineData("domain: centre", ", stream: SALES"), Trait("Stage", "extended")]
    public async Task Another_leaf_does_not_stand_in_for_a_hub_that_is_started_without_its_JetStream(string domain, string keys)
    {
        using var wire = new Wire(_port);
        var hub = await StartHubAsync(NatsServer, AccountOf(), domain);
        var (_, shop, till) = await SellFirstAsync(hub, wire, keys);
        await hub.StopAsync();
        await EditAsync(hub, "jetstream {", "# jetstream {");
        await EditAsync(hub, "jetstream: enabled,", "");
        await _servers.RestartAsync(hub);
        var depot = await StartDepotAsync("\"max_msgs\":1", stream: keys.Length > 0 ? "SALES" : "LAST");
        await SettleAsync(till, depot);

        await SellAsync(till, 2, 1);

        await UntilAsync(
            async () => await CountAsync(till, Outbox) == 0 || (await shop.GetPageAsync("/leafz")).ToString().Contains("waits", StringComparison.Ordinal),
            static isOver => isOver);
        Assert.Equal(1, await CountAsync(till, Outbox));
    }

    /// <summary>Has the hub store a second message whose ack is lost, and waits until a forgetful stream has lost its id.</summary>
    private static async Task LoseAckAsync(Wire wire, StreamClient centre, Action send)
    {
        wire.LosesAnswers = true;
        send();
        await UntilAsync(() => CountAsync(centre, "SALES"), static count => count > 1);
        await Task.Delay(Timeouts.Silence, TestContext.Current.CancellationToken);
    }

    private static void Mend(Wire wire)
    {
        wire.Cut();
        (wire.LosesAnswers, wire.BytesPerSecond) = (false, int.MaxValue);
    }

    private static async Task AwaitProblemAsync(ServerProcess shop, params string[] reasons) =>
        await shop.WaitForPageAsync("/leafz", page => Array.Exists(reasons, reason => page.ToString().Contains(reason, StringComparison.Ordinal)));

    private static async Task EditAsync(ServerProcess server, string before, string after)
    {
        var file = server.Launch.ConfigurationFile!;
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Replace(before, after, StringComparison.Ordinal));
    }

    /// <summary>Creates the stream, starts a shop behind the wire, and has its first message forwarded.</summary>
    private async Task<(StreamClient Centre, ServerProcess Shop, StreamClient Till)> SellFirstAsync(ServerProcess hub, Wire wire, string keys = "")
    {
        var centre = await _servers.ConnectAsync(hub, "centre");
        await centre.CreateAsync("SALES");
        var shop = await StartShopAsync(LoginAt(wire.Port), $"forward {{ subjects: \"SALES.>\"{keys} }}");
        var till = await _servers.ConnectAsync(shop);
        await SellAsync(till, 1, 1);
        await ExpectAsync(centre, till, 1);
        return (centre, shop, till);
    }

    /// <summary>Starts a hub at the end of the wire, and returns the server of the domain behind it.</summary>
    private async Task<ServerProcess> StartFarDomainAsync(Wire wire)
    {
        var far = await StartHubAsync(NatsServer, AccountOf());
        await _servers.StartAsync(
            NatsServer, $"leafnodes {{ listen: \"127.0.0.1:{wire.Target}\", remotes: [ {{ url: {LoginAt(_port)} }} ] }}", "domain: depot");
        return far;
    }

    /// <summary>Has the domain behind the hub store a message whose ack is lost, and stops it. The shop starts again, and finds only the hub.</summary>
    private async Task<(ServerProcess Far, StreamClient Till)> LoseFarDomainAsync(Wire wire)
    {
        var far = await StartFarDomainAsync(wire);
        var (centre, shop, till) = await SellFirstAsync(far, wire, ", domain: centre");
        await centre.PutCopyAsync("SALES", Sales + Forgetful, "UPDATE");
        await LoseAckAsync(wire, centre, () => till.Send("SALES.oslo", "2"));
        await shop.KillAsync();
        await far.StopAsync();
        Mend(wire);
        shop = await _servers.RestartAsync(shop);
        await shop.WaitForLogAsync($"message 2 of {Outbox} waits");
        return (far, await _servers.ConnectAsync(shop));
    }
}
