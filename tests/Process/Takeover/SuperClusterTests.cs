using Bayou.ProcessTests.Importing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Clusters of two nats-servers with gateways: east and west share one JetStream, and a third cluster has its own.</summary>
[Trait("Stage", "long")]
public sealed class SuperClusterTests : IAsyncDisposable
{
    private static readonly string[] Regions = ["east", "west"];

    private readonly Fleet _fleet = new(6);

    public SuperClusterTests()
    {
        var ports = Array.ConvertAll(_fleet.Sites, static _ => FreePort.Find());
        var both = $"{{ name: east, urls: [ {Fleet.UrlsOf(ports[..2])} ] }}, {{ name: west, urls: [ {Fleet.UrlsOf(ports[2..4])} ] }}";
        foreach (var (place, site) in _fleet.Sites.Index())
        {
            var (cluster, first) = (Regions.ElementAtOrDefault(place / 2) ?? "apart", place / 2 * 2);
            site.Configure(more: $$"""
                {{_fleet.Member(place, cluster, first..(first + 2))}}
                gateway { name: {{cluster}}, listen: "127.0.0.1:{{ports[place]}}", gateways: [ {{(place < 4 ? both : "")}} ] }
                accounts { $SYS { users: [ { user: admin, password: admin } ] } }
                """);
        }
    }

    public ValueTask DisposeAsync() => _fleet.DisposeAsync();

    [Fact]
    public async Task Regions_take_over_their_own_streams_at_their_start_and_serve_the_streams_of_both()
    {
        var sites = _fleet.Sites[..4];
        await FillAsync(sites, Regions);
        await Task.WhenAll(sites.Select(site => _fleet.KeepAsync(site.StartBayouAsync())));
        await AssertServedAsync(sites);
    }

    [Fact]
    public async Task Regions_start_on_their_imported_stores_and_serve_the_streams_of_both()
    {
        var sites = _fleet.Sites[..4];
        await FillAsync(sites, Regions);
        foreach (var (number, region) in Regions.Index())
        {
            var import = await ImportProcess.RunAsync(
                key: null, ["--region", region, .. sites.SelectMany(static site => (string[])["--from", site.Store]), "-c", sites[number * 2].Configuration]);
            Assert.True(import.ExitCode == 0, import.Output + import.Error);
        }

        // One of the second servers has an empty directory, and the other still has the files of nats-server.
        Directory.Delete(sites[1].Store, recursive: true);
        await Task.WhenAll(_fleet.KeepAsync(sites[0].StartBayouAsync()), _fleet.KeepAsync(sites[2].StartBayouAsync()));
        await Task.WhenAll(_fleet.KeepAsync(sites[1].StartBayouAsync()), _fleet.KeepAsync(sites[3].StartBayouAsync()));
        await AssertServedAsync(sites);
    }

    /// <summary>
    /// The region east does not know the name of the other one. The server that must go on waiting begins first, so its minute is over too when east gives up.
    /// </summary>
    [Fact]
    public async Task Start_gives_up_on_streams_of_an_unknown_region_but_waits_on_for_a_single_cluster_with_a_gateway()
    {
        await Task.WhenAll(FillAsync(_fleet.Sites[..4], Regions), FillAsync(_fleet.Sites[4..], ["apart"]));
        await using var waiting = _fleet.Sites[4].BeginBayou();
        await waiting.WaitForLogAsync("waiting for n5 to start as Bayou");

        foreach (var file in _fleet.Sites[..2].Select(static site => site.Configuration))
        {
            var text = await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken);
            await File.WriteAllTextAsync(file, text.Replace("name: west", "name: north", StringComparison.Ordinal), TestContext.Current.CancellationToken);
        }

        await using var first = _fleet.Sites[0].BeginBayou();
        await using var second = _fleet.Sites[1].BeginBayou();
        Assert.Equal(1, await await Task.WhenAny(first.ExitAsync(), second.ExitAsync()));
        await Task.WhenAll(first.WaitForLogAsync("bayou import --region east"), second.WaitForLogAsync("bayou import --region east"));
        Assert.False(File.Exists(Path.Combine(_fleet.Sites[0].Store, "IDENT.a")));

        Assert.True(waiting.IsRunning, waiting.Log);
        await _fleet.KeepAsync(_fleet.Sites[5].StartBayouAsync());
        await waiting.ReadyAsync();
        await using var client = await NatsConnection.ConnectAsync(waiting.Port);
        await Eventually.HoldsAsync(async () => await client.TryAsync("$JS.API.STREAM.INFO.apart") is { } info && info.TryGetProperty("state", out _));
        Assert.Equal(2, (await client.StateOfAsync("apart")).Number("messages"));
    }

    private static async Task AssertServedAsync(Site[] sites)
    {
        foreach (var (number, region) in Regions.Index())
        {
            // A client of the other region asks.
            await using var client = await NatsConnection.ConnectAsync(sites[3 - (number * 2)].Port);
            await Eventually.HoldsAsync(async () => await client.TryAsync($"$JS.API.STREAM.INFO.{region}") is { } info
                && info.TryGetProperty("cluster", out var cluster) && cluster.TryGetProperty("replicas", out var replicas)
                && replicas.EnumerateArray().Count(static replica => replica.GetProperty("current").GetBoolean()) == 1);
            Assert.Equal(region, (await client.AskJetStreamAsync($"STREAM.INFO.{region}")).GetProperty("cluster").GetProperty("name").GetString());
            Assert.Equal(3, (await client.StoreAsync($"{region}.a", "third")).Number("seq"));

            // A pull that waits: between regions no later answer shows that a pull has ended.
            var inbox = client.Subscribe(UniqueName.Inbox());
            client.Publish($"$JS.API.CONSUMER.MSG.NEXT.{region}.worker", "2"u8, inbox.Subject);
            Assert.Equal(("second", "third"), ((await inbox.NextAsync()).Text, (await inbox.NextAsync()).Text));
        }
    }

    /// <summary>Lets nats-servers make a stream in each cluster, with two messages and a consumer that has acknowledged the first, and stops them.</summary>
    private async Task FillAsync(Site[] sites, string[] clusters)
    {
        var servers = await Task.WhenAll(sites.Select(site => _fleet.KeepAsync(site.StartNatsServerAsync())));
        foreach (var (number, name) in clusters.Index())
        {
            await using var client = await NatsConnection.ConnectAsync(sites[number * 2].Port);
            var stream = $$"""{"name":"{{name}}","subjects":["{{name}}.>"],"num_replicas":2,"placement":{"cluster":"{{name}}"} }""";
            await Eventually.HoldsAsync(async () => (await client.TryAsync($"$JS.API.STREAM.CREATE.{name}", stream))?.TryGetProperty("error", out _) == false);
            await client.CreateConsumerAsync(name, "worker", ""","ack_policy":"explicit" """);
            await client.StoreAsync($"{name}.a", "first");
            await client.StoreAsync($"{name}.a", "second");
            await client.AnswerAsync(Assert.Single(await client.PullAsync(name, "worker", 1)), "+ACK");
            await Eventually.HoldsAsync(async () => (await client.AskJetStreamAsync($"CONSUMER.INFO.{name}.worker")).Number("num_ack_pending") == 0);
        }

        await Task.WhenAll(servers.Select(static server => server.InterruptAsync()));
    }
}
