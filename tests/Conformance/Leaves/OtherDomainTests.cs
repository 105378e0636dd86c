using System.Text.Json;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>Regions that do not share one JetStream.</summary>
[Trait("Stage", "extended")]
public sealed class OtherDomainTests : Sites
{
    [Theory, InlineData("limits"), InlineData("workqueue")]
    public async Task A_stream_of_a_region_with_another_domain_is_copied(string retention)
    {
        var regions = Add("BB", "region");
        await Task.WhenAll(regions.Select(region => region.StartAsync(region.JetStream(region.Name) + region.Region(regions))));

        await CopyAsync(regions[0], regions[1], retention);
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
