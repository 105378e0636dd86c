using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>A leaf cluster that can reach two regions of one super-cluster, which together form a ring.</summary>
[Trait("Stage", "extended")]
public sealed class RingTests : Sites
{
    [Fact]
    public async Task The_servers_of_one_remote_gather_at_one_region_and_each_message_arrives_once()
    {
        var (regions, shop) = (await StartRegionsAsync(), Add("BB", "shop"));

        await Task.WhenAll(shop[0].StartAsync(Configure(shop[0], shop, regions)), shop[1].StartAsync(Configure(shop[1], shop, [regions[1], regions[0]])));

        await Eventually.HoldsAsync(
            async () => (await Task.WhenAll(regions.Select(static region => region.LeavesAsync()))).Any(static leaves => leaves.Length == 2));
        await Task.WhenAll(shop.Select(static site => site.WaitForLeavesAsync(1)));
        Assert.All(await ExchangeAsync([.. regions, .. shop]), static heard => Assert.Equal("0123", heard));
    }

    [Fact]
    public async Task Servers_that_list_different_regions_send_nothing_round_and_store_once()
    {
        var (regions, shop) = (await StartRegionsAsync(), Add("BB", "shop"));
        await Task.WhenAll(shop.Zip(regions, (site, region) => site.StartAsync(site.JetStream("shop") + Configure(site, shop, [region]))));
        await Task.WhenAll(regions.Select(static region => region.WaitForLeavesAsync(1)));
        var (till, neighbour) = (await shop[0].ConnectAsync(), await shop[1].ConnectAsync());
        await Site.AskAsync(till, "$JS.API.STREAM.CREATE.S", """{"name":"S","subjects":["sales"]}""");
        await Eventually.HoldsAsync(async () => (await regions[1].LeavesAsync("subs=1"))[0].ToString().Contains("sales", StringComparison.Ordinal));

        var heard = await ExchangeAsync([.. regions, .. shop]);
        await till.RequestAsync("sales", []);

        // As between nats-servers, a server of the shop hears the other by their route and through the regions.
        Assert.Equal(["0123", "0123", "01233", "01223"], heard);
        await Task.Delay(Timeouts.Silence, TestContext.Current.CancellationToken);
        Assert.Equal(1, (await Site.AskAsync(neighbour, "$JS.API.STREAM.INFO.S")).GetProperty("state").GetProperty("messages").GetInt32());
    }

    private static string Configure(Site site, Site[] shop, Site[] hubs) => site.Cluster("shop", shop)
        + $"leafnodes {{ remotes: [ {{ urls: [ {string.Join(", ", hubs.Select(static hub => hub.Url()))} ], no_randomize: true }} ] }}";

    /// <summary>A client at each server publishes its number. Returns what each has heard, sorted.</summary>
    private static async Task<string[]> ExchangeAsync(Site[] sites)
    {
        var clients = await Task.WhenAll(sites.Select(static site => site.ConnectAsync()));
        var news = Array.ConvertAll(clients, static client => client.Subscribe("news"));
        await SettleAsync(clients);
        foreach (var (index, client) in clients.Index())
        {
            client.Publish("news", Encoding.ASCII.GetBytes($"{index}"));
        }

        await SettleAsync(clients);
        await Task.Delay(Timeouts.Silence, TestContext.Current.CancellationToken);
        return Array.ConvertAll(news, static one => string.Concat(Site.Take(one).Take(100).Order(StringComparer.Ordinal)));
    }

    /// <summary>Twice: a mark between the servers of the shop takes their route, and says nothing of the way through the regions.</summary>
    private static async Task SettleAsync(NatsConnection[] clients)
    {
        for (var round = 0; round < 2; round++)
        {
            await Task.WhenAll(from one in clients from other in clients select Site.SettleAsync(one, other));
        }
    }

    private async Task<Site[]> StartRegionsAsync()
    {
        var regions = Add("nn", "region");
        await Task.WhenAll(regions.Select(region =>
            region.StartAsync($"accounts {{ SYS {{}} }}\nsystem_account: SYS\n{region.Region(regions)}leafnodes {{ {region.Listen} }}")));
        return regions;
    }
}
