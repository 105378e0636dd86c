using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>Clusters at either end of leaf connections.</summary>
[Trait("Stage", "extended")]
public sealed class LeafClusterTests : Sites
{
    private const int Count = 200;

    [Theory, InlineData("Bn", "nB")]
    public Task Each_message_arrives_once_in_mixed_clusters(string hubs, string leaves) => CheckClustersAsync(hubs, leaves);

    [Theory, InlineData("BB", "BB"), InlineData("BB", "nn"), InlineData("nn", "BB"), InlineData("nn", "nn"), Trait("Stage", "long")]
    public Task Each_message_arrives_once_between_two_clusters(string hubs, string leaves) => CheckClustersAsync(hubs, leaves);

    [Theory, InlineData('n'), InlineData('B'), Trait("Stage", "long")]
    public async Task A_message_of_the_hub_is_stored_once_and_in_order_whichever_servers_of_the_shop_are_connected(char kind)
    {
        var (hub, shop) = (Add(kind, "hub"), Add("BBB", "shop"));
        await hub.StartAsync($"leafnodes {{ {hub.Listen} }}");
        await Task.WhenAll(shop.Select(site => site.StartAsync(Configure(site, isConnected: true))));
        await hub.WaitForLeavesAsync(3);
        var centre = await hub.ConnectAsync();
        await Site.AskAsync(centre, "$JS.shop.API.STREAM.CREATE.S", """{"name":"S","subjects":["prices"],"num_replicas":3}""");
        var stored = 0;

        for (var connected = 3; connected > 0; connected--)
        {
            // With a subscriber at each server, the hub sends each a copy.
            foreach (var site in shop[..connected])
            {
                var client = await site.ConnectAsync();
                client.Subscribe("prices", static _ => { });
                await Site.AskAsync(client, "$JS.API.STREAM.INFO.S");
                await Site.SettleAsync(centre, client);
            }

            await Eventually.HoldsAsync(async () => (await hub.LeavesAsync("subs=1"))
                .Count(static leaf => leaf.ToString().Contains("$JS.shop.API.$KV", StringComparison.Ordinal)) == 1);
            await StoreAsync(centre, "prices", stored);
            stored += Count;
            await shop[connected - 1].ReloadAsync(Configure(shop[connected - 1], isConnected: false));
            await hub.WaitForLeavesAsync(connected - 1);
        }

        var info = await Site.AskAsync(await shop[0].ConnectAsync(), "$JS.API.STREAM.INFO.S");
        Assert.Equal(stored, info.GetProperty("state").GetProperty("messages").GetInt32());

        string Configure(Site site, bool isConnected) =>
            $"{site.JetStream("shop")}{site.Cluster("shop", shop)}leafnodes {{ remotes: [ {{ url: {hub.Url()}, disabled: {!isConnected} }} ] }}";
    }

    [Fact, Trait("Stage", "long")]
    public async Task Leaves_at_a_gateway_process_and_at_a_server_store_once_and_move_to_a_server_that_they_were_told_of()
    {
        var (centre, gateway, shop) = (Add("BBB", "centre"), Add('B', "gateway"), Add("nn", "shop"));
        await Task.WhenAll(centre.Select(site => site.StartAsync($"{site.JetStream("centre")}{site.Cluster("centre", centre)}leafnodes {{ {site.Listen} }}")));
        await gateway.StartAsync(
            $"{gateway.JetStream("centre")}{gateway.Cluster("centre", centre)}bayou {{ role: gateway }}\nleafnodes {{ {gateway.Listen} }}");
        await Task.WhenAll(shop.Zip([gateway, centre[0]], (site, hub) =>
            site.StartAsync($"{site.Cluster("shop", shop)}leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}")));
        NatsConnection[] tills = [await shop[0].ConnectAsync(), await shop[1].ConnectAsync()];
        var reader = await centre[1].ConnectAsync();
        await Site.AskAsync(tills[0], "$JS.centre.API.STREAM.CREATE.S", """{"name":"S","subjects":["sales"],"num_replicas":3}""");
        await Site.AskAsync(
            tills[0], "$JS.centre.API.CONSUMER.DURABLE.CREATE.S.c", """{"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit"}}""");

        await StoreFromAsync(tills[0], 0);
        await StoreFromAsync(tills[1], Count);
        var inbox = tills[0].Subscribe(UniqueName.Inbox());
        tills[0].Publish("$JS.centre.API.CONSUMER.MSG.NEXT.S.c", "1"u8, inbox.Subject);
        Assert.False((await tills[0].RequestAsync((await inbox.NextAsync()).ReplyTo, "+ACK"u8)).IsNoResponders);
        await gateway.KillAsync();
        await StoreFromAsync(tills[0], 2 * Count);

        async Task StoreFromAsync(NatsConnection till, int before)
        {
            await Site.AskAsync(till, "$JS.centre.API.STREAM.INFO.S");
            await Eventually.HoldsAsync(async () => (await Task.WhenAll(shop.Select(static site => site.LeavesAsync("subs=1"))))
                .All(static leaves => leaves is [var hub] && hub.ToString().Contains("\"sales\"", StringComparison.Ordinal)));
            await Site.SettleAsync(reader, till);
            await StoreAsync(till, "sales", before);
        }
    }

    /// <summary>The servers have their connections, so only the clients of the gateway are cut off.</summary>
    [Fact]
    public async Task A_cluster_is_not_all_well_while_its_gateway_process_lacks_its_hub()
    {
        var (shop, gateway, hub) = (Add("BB", "shop"), Add('B', "door"), Add('n', "hub"));
        await Task.WhenAll(shop.Select(site => site.StartAsync(site.JetStream("shop") + site.Cluster("shop", shop))));
        await gateway.StartAsync(
            $"{gateway.JetStream("shop")}{gateway.Cluster("shop", shop)}bayou {{ role: gateway }}\nleafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}");
        await Eventually.HoldsAsync(async () => await ListTroublesAsync(shop[0]) is [var only]
            && only.GetProperty("problem").GetString()!.StartsWith("the hub ", StringComparison.Ordinal)
            && only.GetProperty("servers").EnumerateArray().Single().GetString() == "door");

        await hub.StartAsync($"leafnodes {{ {hub.Listen} }}");
        await Eventually.HoldsAsync(async () => await ListTroublesAsync(shop[1]) is []);

        static async Task<JsonElement[]> ListTroublesAsync(Site site) => [.. (await site.PageAsync("bayou/cluster")).GetProperty("troubles").EnumerateArray()];
    }

    /// <summary>Publishes without waiting, and expects one answer to each message, with the sequences in order.</summary>
    private static async Task StoreAsync(NatsConnection publisher, string subject, int before)
    {
        var answers = publisher.Subscribe(UniqueName.Inbox() + ".*");
        for (var i = 1; i <= Count; i++)
        {
            publisher.Publish(subject, [], answers.Subject.Replace("*", $"{before + i}", StringComparison.Ordinal));
        }

        for (var i = 0; i < Count; i++)
        {
            var answer = await answers.NextAsync();
            Assert.EndsWith($".{JsonElement.Parse(answer.Payload).GetProperty("seq")}", answer.Subject, StringComparison.Ordinal);
        }

        Assert.Null(await answers.NextOrNullAsync(Timeouts.Silence));
    }

    /// <summary>Each server of the one cluster is the leaf of another server of the other.</summary>
    private async Task CheckClustersAsync(string hubKinds, string leafKinds)
    {
        var (hubs, leaves) = (Add(hubKinds, "hub"), Add(leafKinds, "leaf"));
        await Task.WhenAll(hubs.Select(hub => hub.StartAsync($"{hub.Cluster("centre", hubs[..1])}leafnodes {{ {hub.Listen}, no_advertise: true }}")).Concat(
            leaves.Zip(hubs, (leaf, hub) => leaf.StartAsync($"{leaf.Cluster("shop", leaves[..1])}leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}"))));
        var clients = await Task.WhenAll(hubs.Concat(leaves).Select(static site => site.ConnectAsync()));
        var plain = Array.ConvertAll(clients, static client => client.Subscribe("plain"));
        var everywhere = Array.ConvertAll(clients, static client => client.Subscribe("everywhere", queue: "q"));
        var inShop = Array.ConvertAll(clients[2..], static client => client.Subscribe("shop", queue: "q"));
        await SettleAsync();

        foreach (var (index, client) in clients.Index())
        {
            foreach (var subject in Enumerable.Repeat<string[]>(["plain", "everywhere", "shop"], Count).SelectMany(static subjects => subjects))
            {
                client.Publish(subject, Encoding.ASCII.GetBytes($"{index}"));
            }
        }

        await SettleAsync();
        Assert.All(plain, static one => Assert.Equal("0:200 1:200 2:200 3:200", Tally(Site.Take(one))));
        Assert.Equal("0:200 1:200", Tally(everywhere[..2].SelectMany(Site.Take)));
        Assert.Equal("2:200 3:200", Tally(everywhere[2..].SelectMany(Site.Take)));
        Assert.Equal("0:200 1:200 2:200 3:200", Tally(inShop.SelectMany(Site.Take)));

        async Task SettleAsync()
        {
            // Twice, since the members of a queue group may be reached by two ways.
            for (var round = 0; round < 2; round++)
            {
                await Task.WhenAll(from one in clients from other in clients select Site.SettleAsync(one, other));
            }
        }

        static string Tally(IEnumerable<string> texts) =>
            string.Join(' ', texts.CountBy(static text => text).Select(static pair => $"{pair.Key}:{pair.Value}").Order(StringComparer.Ordinal));
    }
}
