using System.Text.Json;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>Regions that do not share one JetStream.</summary>
[Trait("Stage", "extended")]
public sealed class OtherDomainTests : Sites
{
    private const string Accounts = "accounts { SYS { } }\nsystem_account: SYS";

    [Theory, InlineData("limits"), InlineData("workqueue")]
    public async Task A_stream_of_a_region_with_another_domain_is_copied(string retention)
    {
        var regions = Add("BB", "region");
        await Task.WhenAll(regions.Select(region => region.StartAsync(region.JetStream(region.Name) + region.Region(regions))));

        await CopyAsync(regions[0], regions[1], retention);
    }

    [Fact]
    public async Task Leaves_below_two_regions_without_JetStream_copy_each_others_streams()
    {
        var (regions, leaves) = (Add("Bn", "region"), Add("nn", "leaf"));
        await Task.WhenAll(regions.Select(region =>
            region.StartAsync(region.Region(regions) + $"leafnodes {{ {region.Listen} }}\n{Accounts}")));
        await Task.WhenAll(leaves.Zip(regions, static (leaf, hub) =>
            leaf.StartAsync(leaf.JetStream(leaf.Name) + $"leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}")));

        await CopyAsync(leaves[0], leaves[1], "limits");
        await CopyAsync(leaves[1], leaves[0], "limits");
    }

    [Fact]
    public async Task A_region_that_has_got_another_domain_answers_the_publishes_that_it_stores_and_the_log_says_how_to_free_its_names()
    {
        var regions = Add("BB", "region");
        var (near, far) = (regions[0], regions[1]);
        await Task.WhenAll(regions.Select(region => region.StartAsync(region.JetStream(domain: null) + region.Region(regions))));
        var client = await near.ConnectAsync();
        await Site.AskAsync(client, "$JS.API.STREAM.CREATE.ORDERS", """{"name":"ORDERS","subjects":["orders.>"],"placement":{"cluster":"region1"}}""");
        await Site.AskAsync(client, "$JS.API.STREAM.CREATE.KV_B", """{"name":"KV_B","subjects":["$KV.B.>"],"placement":{"cluster":"region1"}}""");

        await far.KillAsync();
        await far.StartAsync(far.JetStream("apart") + far.Region(regions));
        await Site.AskAsync(client, "$JS.apart.API.STREAM.INFO.ORDERS");

        Assert.Equal("apart", (await Site.AskAsync(client, "orders.new")).GetProperty("domain").GetString());
        var kept = JsonElement.Parse((await client.RequestAsync("$KV.B.key", [])).Payload);
        Assert.Equal(10008, kept.GetProperty("error").GetProperty("err_code").GetInt32());
        await near.Process.WaitForLogAsync("$JS.API.META.FORGET.region1");
    }

    [Fact]
    public async Task A_hub_whose_publish_does_not_pass_to_the_region_with_another_domain_is_told_so()
    {
        var (regions, hub) = (Add("BB", "region"), Add('B', "hub"));
        var (near, far) = (regions[0], regions[1]);
        await Task.WhenAll(
            hub.StartAsync($"leafnodes {{ {hub.Listen} }}"),
            near.StartAsync(near.JetStream(domain: null) + near.Region(regions) + $"leafnodes {{ remotes: [ {{ url: {hub.Url()} }} ] }}\n{Accounts}"),
            far.StartAsync(far.JetStream(domain: null) + far.Region(regions) + Accounts));
        var (client, above) = (await near.ConnectAsync(), await hub.ConnectAsync());
        await Site.AskAsync(client, "$JS.API.STREAM.CREATE.ORDERS", """{"name":"ORDERS","subjects":["orders.>"],"placement":{"cluster":"region1"}}""");
        await far.KillAsync();
        await far.StartAsync(far.JetStream("apart") + far.Region(regions) + Accounts);
        await Site.AskAsync(client, "orders.new");
        await Site.SettleAsync(above, client);

        var answer = JsonElement.Parse((await above.RequestAsync("orders.new", [])).Payload);

        Assert.Equal(10008, answer.GetProperty("error").GetProperty("err_code").GetInt32());
    }

    private static async Task CopyAsync(Site origin, Site copy, string retention)
    {
        var (there, here, name) = (await origin.ConnectAsync(), await copy.ConnectAsync(), origin.Name);
        await Task.WhenAll(Site.SettleAsync(there, here), Site.SettleAsync(here, there));
        await Site.AskAsync(there, $"$JS.API.STREAM.CREATE.{name}", $$"""{"name":"{{name}}","retention":"{{retention}}"}""");
        await there.RequestAsync(name, "one"u8);
        await Site.AskAsync(here, $"$JS.{name}.API.STREAM.INFO.{name}");

        await Site.AskAsync(
            here, "$JS.API.STREAM.CREATE.COPY", $$$"""{"name":"COPY","sources":[{"name":"{{{name}}}","external":{"api":"$JS.{{{name}}}.API"}}]}""");

        await Site.AskAsync(here, "$JS.API.STREAM.MSG.GET.COPY", """{"seq":1}""");
        await Eventually.HoldsAsync(async () => (await Site.AskAsync(there, $"$JS.API.STREAM.INFO.{name}"))
            .GetProperty("state").GetProperty("messages").GetInt32() == (retention == "limits" ? 1 : 0));
    }
}
