using System.Text;
using System.Text.Json;
using Bayou.ClusterTests.Backups;
using Bayou.ClusterTests.SuperClusters;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Upgrade;

/// <summary>Leaves, hubs and regions of the last release beside those of this build, and their upgrades.</summary>
[Trait("Stage", "long")]
public sealed class ReleasedSiteTests : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, (ServerProcess Process, NatsConnection Client)> _sites = [];
    private readonly int _port = FreePort.Find();

    public async ValueTask DisposeAsync()
    {
        foreach (var name in _sites.Keys.ToList())
        {
            await KillAsync(name);
        }

        _directory.Dispose();
    }

    [Fact]
    public async Task A_leaf_without_a_domain_keeps_its_outbox_and_the_consumer_of_its_mirror_through_its_upgrade()
    {
        var shop = ShopWith("");
        await Task.WhenAll(StartAsync("hub", HubWith("domain: centre")), StartAsync("shop", shop, isReleased: true));
        await CreateAsync("hub", "TRIPS");
        await CreateAsync("hub", "PRICES", """ "retention":"interest", """);
        await CreateAsync("shop", "COPY", """ "mirror":{"name":"PRICES","external":{"api":"$JS.centre.API"}}, """);
        await UntilAsync("hub", "PRICES", 1, "consumer_count");
        await Task.WhenAll(PublishAsync("hub", "PRICES"), PublishAsync("shop", "TRIPS"));
        await Task.WhenAll(UntilAsync("shop", "COPY", 1), UntilAsync("hub", "TRIPS", 1));
        var consumers = await ListConsumersAsync("hub", "PRICES");

        await KillAsync("hub");
        await PublishAsync("shop", "TRIPS");
        await KillAsync("shop");
        await StartAsync("hub", HubWith("domain: centre"));
        await PublishAsync("hub", "PRICES");
        await StartAsync("shop", shop);

        await Task.WhenAll(UntilAsync("shop", "COPY", 2), UntilAsync("shop", "$FORWARD", 0), UntilAsync("hub", "PRICES", 0));
        await UntilAsync("hub", "TRIPS", 2);
        Assert.Equal(consumers, await ListConsumersAsync("hub", "PRICES"));
    }

    [Fact]
    public async Task A_hub_without_a_domain_takes_an_outbox_and_its_upgrade_resumes_a_source_that_it_has_stopped()
    {
        const string First = """{"name":"SALES","external":{"api":"$JS.shop.API"}}""";
        await Task.WhenAll(StartAsync("hub", HubWith(""), isReleased: true), StartAsync("shop", ShopWith("domain: shop")));
        await CreateAsync("hub", "TRIPS");
        await CreateAsync("shop", "SALES", """ "retention":"workqueue", """);
        await CreateAsync("hub", "ALL", $"\"sources\":[{First}],");
        await Task.WhenAll(PublishAsync("shop", "SALES"), PublishAsync("shop", "TRIPS"));
        await Task.WhenAll(UntilAsync("hub", "ALL", 1), UntilAsync("hub", "TRIPS", 1), UntilAsync("shop", "SALES", 0), UntilAsync("shop", "$FORWARD", 0));

        // The release renames the consumer of the first source, and leaves the former one in its way.
        await _sites["hub"].Client.AskJetStreamAsync(
            "STREAM.UPDATE.ALL", $$$"""{"name":"ALL","sources":[{{{First}}},{"name":"SALES","external":{"api":"$JS.other.API"}}]}""");
        await KillAsync("hub");
        await PublishAsync("shop", "SALES");
        await StartAsync("hub", HubWith(""));

        await Task.WhenAll(UntilAsync("hub", "ALL", 2), UntilAsync("shop", "SALES", 0));
        await UntilAsync("shop", "SALES", 1, "consumer_count");
    }

    [Fact]
    public async Task Regions_of_both_versions_use_and_copy_each_others_work_queues()
    {
        await StartRegionsAsync();
        foreach (var (near, far) in new[] { ("west", "east"), ("east", "west") })
        {
            var (client, jobs) = (_sites[near].Client, $"JOBS_{far}");
            await CreateAsync(near, jobs, $$""" "retention":"workqueue","placement":{"cluster":"{{far}}"}, """);
            var consumer = $$$"""{"stream_name":"{{{jobs}}}","config":{"durable_name":"c","ack_policy":"explicit"}}""";
            await RepeatAsync(near, $"$JS.API.CONSUMER.DURABLE.CREATE.{jobs}.c", consumer, static _ => true);
            await PublishAsync(near, jobs);
            var inbox = client.Subscribe(UniqueName.Inbox());
            client.Publish($"$JS.API.CONSUMER.MSG.NEXT.{jobs}.c", "1"u8, inbox.Subject);
            var ack = (await inbox.NextAsync()).ReplyTo;
            if (far == "east")
            {
                Assert.False((await client.RequestAsync(ack, "+ACK"u8)).IsNoResponders);
            }
            else
            {
                // The release loses the acks of other regions in its first seconds.
                await Traffic.UntilAsync("the ack", async () =>
                {
                    client.Publish(ack, "+ACK"u8);
                    return (await client.AskJetStreamAsync($"STREAM.INFO.{jobs}")).GetProperty("state").GetProperty("messages").GetInt32() == 0;
                });
            }

            await UntilAsync(far, jobs, 0);
            await client.AskJetStreamAsync($"CONSUMER.DELETE.{jobs}.c");
            await CreateAsync(near, $"COPY_{near}", $$""" "sources":[{"name":"{{jobs}}"}], """);
            await PublishAsync(far, jobs);
            await UntilAsync(far, $"COPY_{near}", 1);
            await UntilAsync(near, jobs, 0);
        }
    }

    /// <summary>One stream is in use while the level is raised, and the other is first used afterwards.</summary>
    [Fact]
    public async Task Channels_that_the_release_has_made_streams_lose_their_deleted_messages_with_level_5()
    {
        await StartAsync("hub", HubWith(""), isReleased: true);
        var writer = await StanClient.ConnectAsync(_sites["hub"].Client, cluster: "hub");
        foreach (var channel in (string[])["busy", "quiet", "raising", "purged"])
        {
            await writer.PublishAsync(channel, 1, 3);
            await _sites["hub"].Process.AdministerAsync($"channel delete-message {channel} 2");
            await _sites["hub"].Process.AdministerAsync($$"""stream edit {{channel}} --set metadata={"bayou.capture":"on"} --set deny_purge=false""");
        }

        await KillAsync("hub");
        await StartAsync("hub", HubWith(""));
        await PublishAsync("hub", "busy");
        Assert.False(await HasGapAsync("busy"));

        // Below that level they must still leave with the others.
        await _sites["hub"].Process.AdministerAsync("stream purge purged");
        Assert.Equal(0, (await _sites["hub"].Client.AskJetStreamAsync("STREAM.INFO.purged")).GetProperty("state").GetProperty("bytes").GetInt32());

        await _sites["hub"].Process.AdministerAsync("stream edit raising --max-msgs 9");
        Assert.Equal(5, (await _sites["hub"].Process.GetPageAsync("/bayou/cluster")).GetProperty("level").GetInt32());
        await Traffic.UntilAsync("the removal without traffic", () => HasGapAsync("quiet"));
        await Traffic.UntilAsync("the removal", async () =>
        {
            await PublishAsync("hub", "busy");
            return await HasGapAsync("busy");
        });

        async Task<bool> HasGapAsync(string stream) =>
            (await _sites["hub"].Client.AskJetStreamAsync($"STREAM.INFO.{stream}")).GetProperty("state").TryGetProperty("num_deleted", out _);
    }

    /// <summary>The release sends no ack for such a stream, so the device must not wait for one.</summary>
    [Fact]
    public async Task A_device_publishes_to_a_stream_without_acks_in_a_region_of_the_release()
    {
        var (port, cancellation) = (FreePort.Find(), TestContext.Current.CancellationToken);
        await StartRegionsAsync($"mqtt {{ listen: \"127.0.0.1:{port}\" }}");
        await CreateAsync("east", "readings", """ "no_ack":true,"placement":{"cluster":"west"}, """);
        using var device = new MqttDevice(static _ => { });
        await device.ConnectAsync(port, "meter", cancellation);
        await device.PublishAsync("1", cancellation);
        await device.PublishAsync("2", cancellation);
        await UntilAsync("west", "readings", 2);
    }

    /// <summary>The east is of this build, and the west of the release.</summary>
    private async Task StartRegionsAsync(string moreOfEast = "")
    {
        var ports = new Dictionary<string, int> { ["east"] = _port, ["west"] = FreePort.Find() };
        var regions = string.Join(", ", ports.Select(static one => $"{{ name: {one.Key}, url: \"nats://127.0.0.1:{one.Value}\" }}"));
        await Task.WhenAll(ports.Select(one => StartAsync(
            one.Key,
            $"jetstream {{ store_dir: store }}\ngateway {{ name: {one.Key}, listen: \"127.0.0.1:{one.Value}\", gateways: [ {regions} ] }}\n"
                + (one.Key == "east" ? moreOfEast : ""),
            isReleased: one.Key == "west")));

        // The answers of a stream take the connection that its region has dialed.
        await Task.WhenAll(_sites.Values.Select(static site => site.Process.WaitForLogAsync("Outbound gateway connection to")));
    }

    private string HubWith(string keys) => $"jetstream {{ store_dir: store, {keys} }}\nleafnodes {{ listen: \"127.0.0.1:{_port}\" }}";

    private string ShopWith(string keys) =>
        $"jetstream {{ store_dir: store, {keys} }}\nleafnodes {{ remotes: [ {{ url: \"nats-leaf://127.0.0.1:{_port}\", forward {{ subjects: TRIPS }} }} ] }}";

    private async Task StartAsync(string name, string configuration, bool isReleased = false)
    {
        var launch = new ServerLaunch { Directory = _directory.File(name), Flags = ["-c", _directory.File($"{name}.conf")] };
        await File.WriteAllTextAsync(launch.Flags[1], $"server_name: {name}\nstreaming {{ cluster_id: {name} }}\n{configuration}");
        var process = await ServerProcess.StartAsync(
            isReleased ? launch with { Program = await ReleasedServer.GetProgramAsync(ReleasedServer.Fourth) } : launch);
        var client = await NatsConnection.ConnectAsync(process.Port);
        lock (_sites)
        {
            _sites[name] = (process, client);
        }
    }

    private async Task KillAsync(string name)
    {
        _sites.Remove(name, out var site);
        await site.Client.DisposeAsync();
        await site.Process.DisposeAsync();
    }

    private Task CreateAsync(string site, string stream, string settings = "") =>
        RepeatAsync(site, $"$JS.API.STREAM.CREATE.{stream}", $$"""{ {{settings}} "name":"{{stream}}"}""", static _ => true);

    private Task PublishAsync(string site, string subject) => RepeatAsync(site, subject, "x", static _ => true);

    private Task UntilAsync(string site, string stream, int count, string figure = "messages") =>
        RepeatAsync(site, $"$JS.API.STREAM.INFO.{stream}", "", info => info.GetProperty("state").GetProperty(figure).GetInt32() == count);

    private async Task<string> ListConsumersAsync(string site, string stream) =>
        (await _sites[site].Client.AskJetStreamAsync($"CONSUMER.NAMES.{stream}")).GetProperty("consumers").ToString();

    /// <summary>Asks until an answer is no refusal, and meets a condition.</summary>
    private Task RepeatAsync(string site, string subject, string body, Predicate<JsonElement> holds) => Traffic.UntilAsync($"{subject} at {site}", async () =>
        await _sites[site].Client.RequestAsync(subject, Encoding.UTF8.GetBytes(body)) is { IsNoResponders: false } message
        && JsonElement.Parse(message.Payload) is var answer && !answer.TryGetProperty("error", out _) && holds(answer));
}
