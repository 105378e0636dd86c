using System.Text.Json;
using Bayou.ProcessTests.Importing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Three nats-servers are stopped, and Bayou starts on their files.</summary>
[Trait("Stage", "long")]
public sealed class ClusterTests : IAsyncDisposable
{
    private readonly Fleet _fleet = new(3);

    private Site[] Sites => _fleet.Sites;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Cluster_answers_as_nats_server_does_on_the_same_files(bool isKilled) => CompareAsync(isKilled, encryption: "");

    [Fact]
    public Task Encrypted_cluster_answers_as_nats_server_does_on_the_same_files() => CompareAsync(isKilled: true, "key: \"the first secret\"");

    [Fact]
    public async Task Kill_of_all_servers_in_the_middle_leaves_no_store_and_the_next_start_takes_over()
    {
        Configure();
        var nats = await StartNatsServersAsync();
        await using (var client = await NatsConnection.ConnectAsync(Sites[0].Port))
        {
            await FillOneOnEachAsync(client);
        }

        // A read of a pipe waits for a writer. Whichever server takes over is held at its own stream, or in the wait for that of another.
        await Task.WhenAll(nats.Select(static server => server.InterruptAsync()));
        var pipes = Sites.Select(static (site, place) => site.FileOf($"ON{place}", "msgs/sched.db")).ToList();
        await Programs.RunAsync(["mkfifo", .. pipes]);
        var held = await Task.WhenAll(Sites.Select(site => _fleet.KeepAsync(Task.FromResult(site.BeginBayou()))));
        await Eventually.HoldsAsync(() => Task.FromResult(Sites.Any(static site => File.Exists(Path.Combine(site.Store, "import.partial", "IDENT.b")))));
        await Task.WhenAll(held.Select(static server => server.KillAsync()));
        Assert.All(Sites, static site => Assert.Empty(Directory.GetFiles(site.Store, "IDENT.*")));

        pipes.ForEach(File.Delete);
        await Task.WhenAll(Sites.Select(site => _fleet.KeepAsync(site.StartBayouAsync())));
        await using var later = await NatsConnection.ConnectAsync(Sites[0].Port);
        for (var server = 0; server < Sites.Length; server++)
        {
            await Eventually.HoldsAsync(async () => (await later.TryAsync($"$JS.API.STREAM.INFO.ON{server}"))?.TryGetProperty("state", out _) == true);
            Assert.Equal(1, (await later.StateOfAsync($"ON{server}")).Number("messages"));
        }

        Assert.All(Sites, static site => Assert.Empty(Directory.GetDirectories(site.Store, "import.partial")));
    }

    [Fact]
    public async Task Others_wait_for_the_server_that_died_with_the_streams_and_then_get_their_own_back()
    {
        Configure();
        var nats = await StartNatsServersAsync();
        await using (var client = await NatsConnection.ConnectAsync(Sites[0].Port))
        {
            await FillOneOnEachAsync(client);
        }

        await Task.WhenAll(nats.Select(static server => server.InterruptAsync()));
        var bayous = await Task.WhenAll(Sites.Select(site => _fleet.KeepAsync(Task.FromResult(site.BeginBayou()))));
        var freezing = Array.ConvertAll(bayous, FreezeBeforeItJoinsAsync);
        var reader = await await Task.WhenAny(bayous.Select(static async server =>
        {
            await server.WaitForLogAsync("Took over 3 streams");
            return server;
        }));
        await Task.WhenAll(freezing.Where((_, place) => bayous[place] != reader));
        await reader.KillAsync();
        var lenders = Array.FindAll(bayous, server => server != reader);
        lenders[0].Thaw();
        await lenders[0].WaitForLogAsync("Waiting for a peer that belongs to cluster");
        await lenders[0].KillAsync();
        lenders[0] = await _fleet.KeepAsync(Task.FromResult(ServerProcess.Begin(lenders[0].Launch)));
        lenders[1].Thaw();
        await Task.WhenAll(lenders.Select(static server => server.WaitForLogAsync("Waiting for a peer that belongs to cluster")));

        await _fleet.KeepAsync(reader.StartAgainAsync());
        await Task.WhenAll(lenders.Select(static server => server.ReadyAsync()));
        await using var later = await NatsConnection.ConnectAsync(lenders[0].Port);
        for (var server = 0; server < Sites.Length; server++)
        {
            await Eventually.HoldsAsync(async () => await later.TryAsync($"$JS.API.STREAM.INFO.ON{server}") is { } info
                && info.TryGetProperty("cluster", out var cluster) && cluster.TryGetProperty("leader", out var leader) && leader.ValueEquals($"n{server}")
                && !cluster.TryGetProperty("replicas", out _));
            Assert.Equal(1, (await later.StateOfAsync($"ON{server}")).Number("messages"));
        }

        static async Task FreezeBeforeItJoinsAsync(ServerProcess server)
        {
            await server.WaitForLogAsync("The streams of the cluster have been taken over");
            server.Freeze();
        }
    }

    [Fact]
    public async Task Server_that_lags_brings_nothing_back_and_one_that_is_lost_can_be_left_out()
    {
        Configure();
        var nats = await StartNatsServersAsync();
        await using (var client = await NatsConnection.ConnectAsync(Sites[0].Port))
        {
            await client.CreateStreamAsync("ORDERS", ""","num_replicas":3""");
            await client.CreateStreamAsync("GONE", ""","num_replicas":3""");
            await client.CreateStreamAsync("CACHE", ""","num_replicas":3,"storage":"memory" """);
            await FillOneOnEachAsync(client);
            await client.StoreAsync("ORDERS.a", "early");
            await client.StoreAsync("GONE.a", "early");
            await nats[2].InterruptAsync();
            await DeleteAsync(client, "GONE");
            await Eventually.HoldsAsync(async () => (await client.TryAsync("$JS.API.STREAM.INFO.ORDERS"))?.TryGetProperty("state", out _) == true);
            Assert.Equal(2, (await client.StoreAsync("ORDERS.a", "late")).Number("seq"));
        }

        await Task.WhenAll(nats[..2].Select(static server => server.KillAsync()));

        // By hand, with the directories of all servers.
        var whole = await ImportProcess.RunAsync(key: null, [.. Sites.SelectMany(static site => (string[])["--from", site.Store]), "--dry-run"]);
        Assert.Contains("Stream $G > ON1: 1 messages", whole.Output, StringComparison.Ordinal);
        var part = await ImportProcess.RunAsync(key: null, ["--from", Sites[0].Store, "--dry-run"]);
        Assert.Equal((0, 1), (whole.ExitCode, part.ExitCode));
        Assert.Contains("has been in a cluster", part.Output, StringComparison.Ordinal);

        var first = await _fleet.KeepAsync(Task.FromResult(Sites[0].BeginBayou()));
        await first.WaitForLogAsync("for n2 and n1 to start as Bayou; here are n0");
        Configure(more: "bayou { takeover { without: [ n1 ] } }");
        var third = await _fleet.KeepAsync(Sites[2].StartBayouAsync());
        await first.ReadyAsync();
        Assert.Contains("Stream $G > GONE in ", first.Log + third.Log, StringComparison.Ordinal);
        Assert.Contains("Stream $G > CACHE: created empty", first.Log + third.Log, StringComparison.Ordinal);

        // The server that was left out joins when it comes after all.
        await _fleet.KeepAsync(Sites[1].StartBayouAsync());
        await using var late = await NatsConnection.ConnectAsync(Sites[1].Port);
        var streams = (await late.AskJetStreamAsync("STREAM.LIST")).GetProperty("streams").EnumerateArray();
        Assert.Equal(
            ["CACHE 0", "ON0 1", "ON1 0", "ON2 1", "ORDERS 2"],
            streams.Select(static stream => $"{stream.GetProperty("config").GetProperty("name")} {stream.GetProperty("state").Number("messages")}"));
    }

    [Fact]
    public async Task Servers_do_not_join_one_that_has_taken_over_only_its_own_files()
    {
        Configure();
        var nats = await StartNatsServersAsync();
        await using (var client = await NatsConnection.ConnectAsync(Sites[0].Port))
        {
            await FillOneOnEachAsync(client);
        }

        await Task.WhenAll(nats.Select(static server => server.InterruptAsync()));
        Directory.Delete(Path.Combine(Sites[0].Store, "jetstream", "$SYS"), recursive: true);
        var first = await _fleet.KeepAsync(Task.FromResult(Sites[0].BeginBayou()));
        await first.WaitForLogAsync("Took over 1 streams");

        var second = await _fleet.KeepAsync(Task.FromResult(Sites[1].BeginBayou()));
        await await Task.WhenAny(second.ExitAsync(), second.WaitForLogAsync("This server joins it"));
        Assert.Contains("a cluster of Bayou that has other streams", second.Log, StringComparison.Ordinal);
        Assert.Equal(1, await second.ExitAsync());
    }

    public ValueTask DisposeAsync() => _fleet.DisposeAsync();

    /// <summary>First waits until each stream and consumer has a leader, and so many followers that are current.</summary>
    private static async Task<List<string>> ObserveAsync(Site site, int followers)
    {
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        foreach (var request in RandomHistory.InfoRequests)
        {
            await Eventually.HoldsAsync(async () => await client.TryAsync(request) is { } info && info.TryGetProperty("cluster", out var cluster)
                && cluster.TryGetProperty("leader", out _) && (CountCurrent(cluster) >= followers || request.Contains("SOLO", StringComparison.Ordinal)));
        }

        return await new Observation(client, "$G").OfAllAsync();

        static int CountCurrent(JsonElement cluster) => !cluster.TryGetProperty("replicas", out var replicas) ? 0
            : replicas.EnumerateArray().Count(static replica => replica.GetProperty("current").GetBoolean());
    }

    private static Task DeleteAsync(NatsConnection client, string stream) => Eventually.HoldsAsync(async () =>
        await client.TryAsync($"$JS.API.STREAM.DELETE.{stream}") is { } answer
        && (!answer.TryGetProperty("error", out var error) || error.Number("code") == 404));

    private async Task CompareAsync(bool isKilled, string encryption)
    {
        Configure(encryption);
        var seed = TestSeed.Value + (isKilled ? 1 : 0) + (encryption.Length > 0 ? 1 : 0);
        var nats = await StartNatsServersAsync();
        await using var client = await NatsConnection.ConnectAsync(Sites[0].Port);
        var history = new RandomHistory(seed, encryption.Length > 0, replicas: 3);
        await history.RunAsync(client, steps: 800);
        using var comparison = new Comparison(Sites, isKilled, seed, await new Observation(client, "$G").OfStreamsAsync())
        {
            Unacknowledged = [.. history.UnacknowledgedIn("$G")],
            LastDelivered = history.LastDelivered,
        };
        await comparison.StopAsync(nats);

        var files = Sites.SelectMany(static site => site.ListNatsFiles()).ToList();
        var bayous = await Task.WhenAll(Sites.Select(site => _fleet.KeepAsync(site.StartBayouAsync())));
        var ofBayou = await ObserveAsync(Sites[2], followers: 2);
        await Task.WhenAll(bayous.Select(static server => server.KillAsync()));
        Assert.Equal(files, Sites.SelectMany(static site => site.ListNatsFiles()));

        // After a kill, a cluster of nats-server 2.9 does not come back whole: it loses a consumer that has the name of a deleted one.
        if (isKilled && Site.IsNats29)
        {
            await comparison.AssertStreamsAsBeforeAsync(ofBayou);
            return;
        }

        await StartNatsServersAsync();
        await comparison.AssertAsync(await ObserveAsync(Sites[0], followers: 0), ofBayou);
    }

    private async Task FillOneOnEachAsync(NatsConnection client)
    {
        for (var server = 0; server < Sites.Length; server++)
        {
            await client.CreateStreamAsync($"ON{server}", $$""","placement":{"tags":["n{{server}}"]}""");
            await client.StoreAsync($"ON{server}.a", "only here");
        }
    }

    private void Configure(string jetStream = "", string more = "")
    {
        foreach (var (place, site) in Sites.Index())
        {
            site.Configure(jetStream, $$"""
                {{_fleet.Member(place, "here", ..)}}
                server_tags: [ n{{place}} ]
                {{more}}
                """);
        }
    }

    private async Task<ServerProcess[]> StartNatsServersAsync()
    {
        var servers = await Task.WhenAll(Sites.Select(site => _fleet.KeepAsync(site.StartNatsServerAsync())));
        await using var client = await NatsConnection.ConnectAsync(Sites[0].Port);

        // Only a cluster that knows all its servers makes a stream with three replicas.
        var probe = JsonSerializer.Serialize(new { name = "PROBE", num_replicas = 3 });
        await Eventually.HoldsAsync(async () => (await client.TryAsync("$JS.API.STREAM.CREATE.PROBE", probe))?.TryGetProperty("error", out _) == false);
        await DeleteAsync(client, "PROBE");
        return servers;
    }
}
