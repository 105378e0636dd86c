using System.Text.Json.Nodes;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>The settings of an outbox change while its remote stays the same. The hub is down.</summary>
[Trait("Stage", "extended")]
public sealed class OutboxSettingsTests : Sites
{
    [Fact]
    public async Task An_outbox_takes_larger_messages_once_a_reload_has_raised_max_payload()
    {
        var (leaf, settings) = await StartAsync("max_payload: 1000");

        await leaf.ReloadAsync(settings + "max_payload: 5000");

        await Site.AskAsync(await leaf.ConnectAsync(), "trips.a", new string('x', 4000));
    }

    [Fact]
    public async Task An_outbox_gets_a_forwarded_subject_back_that_an_edit_has_taken_and_keeps_the_rest_of_the_edit()
    {
        var (leaf, _) = await StartAsync("");
        var client = await leaf.ConnectAsync();
        var config = JsonObject.Create((await Site.AskAsync(client, "$JS.API.STREAM.INFO.$FORWARD")).GetProperty("config"))!;
        (config["subjects"], config["description"]) = (new JsonArray("trips.b"), "edited");

        await Site.AskAsync(client, "$JS.API.STREAM.UPDATE.$FORWARD", config.ToJsonString());

        await Site.AskAsync(client, "trips.a");
        var info = await Site.AskAsync(client, "$JS.API.STREAM.INFO.$FORWARD");
        Assert.Equal("edited", info.GetProperty("config").GetProperty("description").GetString());
    }

    private async Task<(Site Leaf, string Settings)> StartAsync(string more)
    {
        var (hub, leaf) = (Add('B', "hub"), Add('B', "leaf"));
        var settings = leaf.JetStream("leaf") + $"leafnodes {{ remotes: [ {{ url: {hub.Url()}, forward {{ subjects: \"trips.>\" }} }} ] }}\n";
        await leaf.StartAsync(settings + more);
        await Site.AskAsync(await leaf.ConnectAsync(), "trips.a");
        return (leaf, settings);
    }
}
