using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>Mirrors and sources whose origins are at the other end of a leaf connection.</summary>
[Trait("Stage", "extended")]
public sealed class CopyTests : Sites
{
    private const string Mirror = """ "mirror":{"name":"PRICES","external":{"api":"$JS.centre.API"}} """;
    private const string Source = """ "sources":[{"name":"SALES","external":{"api":"$JS.shop.API"}}] """;

    [Theory, InlineData('B', "DELETE"), InlineData('n', "UPDATE")]
    public async Task A_copy_that_ends_while_its_origin_is_away_deletes_its_consumer_after_a_restart(char kind, string verb)
    {
        var (hub, shop) = (Add('B', "hub"), Add(kind, "shop"));
        await Task.WhenAll(StartHubAsync(hub), StartShopAsync(shop, hub, "shop"));
        var (centre, till) = (await hub.ConnectAsync(), await shop.ConnectAsync());
        await CreateAsync(till, "SALES", """ "retention":"workqueue" """);
        await till.RequestAsync("SALES", "sale"u8);
        await CreateAsync(centre, "ALL", Source);
        await UntilAsync(centre, "ALL", "messages", 1);

        await shop.KillAsync();
        await centre.AskJetStreamAsync($"STREAM.{verb}.ALL", verb == "UPDATE" ? """{"name":"ALL"}""" : "");
        await hub.KillAsync();
        await Task.WhenAll(hub.StartAsync(), shop.StartAsync());

        await UntilAsync(await shop.ConnectAsync(), "SALES", "consumer_count", 0);
    }

    [Fact]
    public async Task Leaves_without_a_domain_have_a_consumer_each_and_find_it_again_without_their_disk()
    {
        var (hub, shops) = (Add('B', "hub"), Add("BB", "shop"));
        await Task.WhenAll([StartHubAsync(hub), .. shops.Select(shop => StartShopAsync(shop, hub, domain: null))]);
        var (centre, tills) = (await hub.ConnectAsync(), await Task.WhenAll(shops.Select(static shop => shop.ConnectAsync())));
        await CreateAsync(centre, "PRICES", """ "retention":"interest" """);
        await Task.WhenAll(tills.Select(static till => CreateAsync(till, "PRICES", Mirror)));
        await UntilAsync(centre, "PRICES", "consumer_count", 2);

        await shops[1].KillAsync();
        await centre.RequestAsync("PRICES", "price"u8);
        await UntilAsync(tills[0], "PRICES", "messages", 1);
        var replacement = Add('B', shops[1].Name);
        await StartShopAsync(replacement, hub, domain: null);
        var newTill = await replacement.ConnectAsync();
        await CreateAsync(newTill, "PRICES", Mirror);

        await UntilAsync(newTill, "PRICES", "messages", 1);
        await UntilAsync(centre, "PRICES", "messages", 0);
    }

    [Fact]
    public async Task A_leaf_without_a_name_gets_its_work_queue_back_after_the_loss_of_its_disk()
    {
        var (hub, shops) = (Add('B', "hub"), Add("BB", "shop"));
        Array.ForEach(shops, static shop => shop.IsNamed = false);
        await Task.WhenAll([StartHubAsync(hub), .. shops.Select(shop => StartShopAsync(shop, hub, domain: null))]);
        var (centre, tills) = (await hub.ConnectAsync(), await Task.WhenAll(shops.Select(static shop => shop.ConnectAsync())));
        await CreateAsync(centre, "PRICES", """ "retention":"workqueue" """);
        await CreateAsync(tills[0], "PRICES", Mirror);
        await UntilAsync(centre, "PRICES", "consumer_count", 1);

        await CreateAsync(tills[1], "PRICES", Mirror);
        await shops[1].Process.WaitForLogAsync("(10100)");
        await shops[0].KillAsync();
        await centre.RequestAsync("PRICES", "price"u8);

        await UntilAsync(tills[1], "PRICES", "messages", 1);
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_copy_that_moves_to_another_region_keeps_its_consumer()
    {
        var (regions, shop) = (Add("BB", "region"), Add('B', "shop"));
        await Task.WhenAll([
            StartShopAsync(shop, regions[0], "shop"),
            .. regions.Select(region => region.StartAsync($"{region.JetStream("centre")}{region.Region(regions)}leafnodes {{ {region.Listen} }}"))]);
        var (centre, till) = (await regions[0].ConnectAsync(), await shop.ConnectAsync());
        await CreateAsync(till, "SALES", """ "retention":"interest" """);
        await CreateAsync(centre, "ALL", Source);
        await UntilAsync(till, "SALES", "consumer_count", 1);
        var deletions = till.Subscribe("$JS.shop.API.CONSUMER.DELETE.SALES.*");
        await Site.SettleAsync(centre, till);

        await Site.AskAsync(centre, "$JS.API.STREAM.UPDATE.ALL", $$"""{"name":"ALL","placement":{"cluster":"region1"},{{Source}} }""");
        await regions[0].Process.WaitForLogAsync("has moved to cluster region1");
        await till.RequestAsync("SALES", "sale"u8);
        await UntilAsync(centre, "ALL", "messages", 1);

        var consumer = (await till.AskJetStreamAsync("CONSUMER.NAMES.SALES")).GetProperty("consumers")[0].GetString()!;
        while (await deletions.NextOrNullAsync(Timeouts.Silence) is { } deletion)
        {
            Assert.False(deletion.Subject.EndsWith(consumer, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_mirror_takes_messages_above_the_max_payload_of_its_leaf()
    {
        var (hub, shop) = (Add('n', "hub"), Add('B', "shop"));
        await Task.WhenAll(StartHubAsync(hub), StartShopAsync(shop, hub, "shop", "max_payload: 10000"));
        var (centre, till) = (await hub.ConnectAsync(), await shop.ConnectAsync());
        await CreateAsync(centre, "PRICES", """ "retention":"limits" """);
        await centre.RequestAsync("PRICES", new byte[1 << 20]);
        await centre.RequestAsync("PRICES", "price"u8);

        await CreateAsync(till, "PRICES", Mirror);

        await UntilAsync(till, "PRICES", "messages", 2);
    }

    [Fact]
    public async Task A_snapshot_from_a_leaf_is_no_request_at_its_hub()
    {
        var (hub, shop) = (Add('B', "hub"), Add('B', "shop"));
        await Task.WhenAll(StartHubAsync(hub), StartShopAsync(shop, hub, "shop"));
        var (centre, till) = (await hub.ConnectAsync(), await shop.ConnectAsync());
        await CreateAsync(till, "SALES", """ "retention":"limits" """);
        await Site.AskAsync(till, "$JS.centre.API.INFO");
        var (chunks, answers) = (centre.Subscribe("$JS.centre.API.INFO"), centre.Subscribe("$JS.SNAPSHOT.ACK.>"));
        await centre.RoundTripAsync();

        await till.AskJetStreamAsync("STREAM.SNAPSHOT.SALES", $$"""{"deliver_subject":"{{chunks.Subject}}"}""");

        await chunks.NextAsync();
        Assert.Null(await answers.NextOrNullAsync(Timeouts.Silence));
    }

    private static Task StartHubAsync(Site hub) => hub.StartAsync($"{hub.JetStream("centre")}leafnodes {{ {hub.Listen} }}");

    private static Task StartShopAsync(Site shop, Site hub, string? domain, string more = "") =>
        shop.StartAsync($"{shop.JetStream(domain)}leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}\n{more}");

    private static Task<JsonElement> CreateAsync(NatsConnection owner, string stream, string settings) =>
        Site.AskAsync(owner, $"$JS.API.STREAM.CREATE.{stream}", $$"""{"name":"{{stream}}",{{settings}} }""");

    private static Task UntilAsync(NatsConnection owner, string stream, string figure, int count) => Eventually.HoldsAsync(async () =>
        (await Site.AskAsync(owner, $"$JS.API.STREAM.INFO.{stream}")).GetProperty("state").GetProperty(figure).GetInt32() == count);
}
