using System.Runtime.Versioning;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>A start passes over no data unnoticed. None of these reads the files of nats-server, so folders with their names will do.</summary>
[Trait("Stage", "extended")]
public sealed class WrongDataTests
{
    private const string InWorkingFolder = "streaming { dir: bayou-data }";

    /// <summary>Starts a server that must exit with 1, and returns its log.</summary>
    internal static async Task<string> RefusalOfAsync(ServerLaunch launch)
    {
        await using var server = ServerProcess.Begin(launch);
        await Task.WhenAny(server.ExitAsync(), server.WaitForLogAsync("Listening for client connections"));
        Assert.DoesNotContain("Listening for client connections", server.Log, StringComparison.Ordinal);
        Assert.Equal(1, await server.ExitAsync());
        return server.Log;
    }

    [Fact]
    public async Task Store_that_was_made_with_jetstream_off_does_not_hide_the_streams()
    {
        const string Refusal = "has a store of Bayou already. Nothing is merged";
        using var site = new Site("enabled: false");
        var account = LeaveStreams(site.Store);
        await using (var off = await site.StartBayouAsync())
        {
            Assert.Contains($"Using configuration file: {site.Configuration}", off.Log, StringComparison.Ordinal);
            site.Configure();
            off.Reload();
            Assert.Contains("Failed to reload", await off.WaitForLogAsync(Refusal), StringComparison.Ordinal);
            Assert.Equal(0, await off.StopAsync());
        }

        Assert.Contains(Refusal, await RefusalOfAsync(site.Launch), StringComparison.Ordinal);
        Directory.Delete(account, recursive: true);
        await using var on = await site.StartBayouAsync();
    }

    [Fact]
    public async Task Test_of_the_configuration_refuses_the_directories_that_a_start_refuses()
    {
        using var site = new Site();
        await File.WriteAllTextAsync(site.Store, "", TestContext.Current.CancellationToken);
        Assert.Contains($"{site.Store} is a file", await TestAsync(exitCode: 1), StringComparison.Ordinal);

        File.Delete(site.Store);
        LeaveStreams(site.Store);
        await TestAsync(exitCode: 0);
        Assert.Equal(["jetstream"], Directory.GetFileSystemEntries(site.Store).Select(Path.GetFileName));

        site.Configure(more: "streaming { cluster { node_id: a, bootstrap: true } }");
        Assert.Contains("not in a cluster of streaming.cluster", await TestAsync(exitCode: 1), StringComparison.Ordinal);

        site.Configure();
        await File.WriteAllTextAsync(
            Path.Combine(Directory.CreateDirectory(FormerOf(site)).FullName, "IDENT.a"), "damaged", TestContext.Current.CancellationToken);
        Assert.Contains($"-dir {FormerOf(site)}", await TestAsync(exitCode: 1), StringComparison.Ordinal);

        async Task<string> TestAsync(int exitCode)
        {
            await using var test = ServerProcess.Begin(site.Launch with { Flags = ["-t"] });
            Assert.Equal(exitCode, await test.ExitAsync());
            return test.Log;
        }
    }

    [Fact]
    [UnsupportedOSPlatform("windows")]
    public async Task Account_whose_folder_cannot_be_read_is_no_empty_one()
    {
        using var site = new Site();
        var account = LeaveStreams(site.Store);
        string[] unprivileged = Environment.IsPrivilegedProcess ? ["setpriv", "--bounding-set", "-dac_override,-dac_read_search"] : [];
        File.SetUnixFileMode(account, UnixFileMode.None);
        try
        {
            Assert.Contains("needs the right to read all of it", await RefusalOfAsync(site.Launch with { Wrapper = unprivileged }), StringComparison.Ordinal);
        }
        finally
        {
            File.SetUnixFileMode(account, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }
    }

    [Fact]
    public async Task Streams_in_the_default_directory_of_nats_server_refuse_a_first_start_and_no_later_one()
    {
        using var site = new Site();
        var (launch, usual) = (site.Launch with { Wrapper = ["env", $"TMPDIR={site.Launch.Directory}"] }, Path.Combine(site.Launch.Directory, "nats"));
        await File.WriteAllTextAsync(
            site.Configuration,
            $"listen: '127.0.0.1:{site.Port}', http: '127.0.0.1:{site.MonitoringPort}', jetstream: true",
            TestContext.Current.CancellationToken);
        LeaveStreams(usual);
        Assert.Contains($"set store_dir: \"{usual}\"", await RefusalOfAsync(launch), StringComparison.Ordinal);
        Assert.False(Directory.Exists(FormerOf(site)));

        await using (var named = ServerProcess.Begin(launch with { Flags = ["-t", "-dir", "bayou-data"] }))
        {
            Assert.Equal(0, await named.ExitAsync());
        }

        await (await ServerProcess.StartAsync(launch with { Flags = ["-dir", "bayou-data"] })).DisposeAsync();
        await using var server = await ServerProcess.StartAsync(launch);
        Assert.Contains($"{usual}/jetstream are not read", server.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Damaged_store_that_never_had_peers_is_refused_with_routes_too()
    {
        await using var fleet = new Fleet(1);
        var site = fleet.Sites[0];
        var alone = await fleet.KeepAsync(site.StartBayouAsync());
        await CreateStreamAsync(site, replicas: 1);
        await alone.StopAsync();

        Array.ForEach(Directory.GetDirectories(Path.Combine(site.Store, "seg")), static folder => Directory.Delete(folder, recursive: true));
        site.Configure(more: fleet.Member(0, "here", ..));
        Assert.Contains("the segment is missing", await RefusalOfAsync(site.Launch), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_that_has_just_got_a_peer_starts_on_a_damaged_journal()
    {
        await using var fleet = new Fleet(2);
        var site = fleet.Sites[0];
        var alone = await fleet.KeepAsync(site.StartBayouAsync());
        await CreateStreamAsync(site, replicas: 1);
        await alone.StopAsync();

        var checkpoints = Directory.GetFiles(site.Store, "CHECKPOINT.?").ToDictionary(static file => file, File.GetLastWriteTimeUtc);
        site.Configure(more: fleet.Member(0, "here", ..));
        fleet.Sites[1].Configure(more: fleet.Member(1, "here", ..));
        var servers = await Task.WhenAll(fleet.Sites.Select(one => fleet.KeepAsync(one.StartBayouAsync())));
        await Eventually.HoldsAsync(() => Task.FromResult(checkpoints.All(static file => File.GetLastWriteTimeUtc(file.Key) > file.Value)));
        await servers[0].KillAsync();

        Array.ForEach(Directory.GetFiles(Path.Combine(site.Store, "wal")), File.Delete);
        await using var again = ServerProcess.Begin(site.Launch);
        await Task.WhenAny(again.ExitAsync(), again.WaitForLogAsync("Listening for client connections"));
        Assert.Contains("Listening for client connections", again.Log, StringComparison.Ordinal);
    }

    /// <summary>After a stop the silos are in the checkpoint, and after a kill in the journal.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Trial_in_the_working_folder_does_not_pass_for_a_member_of_the_cluster(bool isKilled)
    {
        await using var fleet = new Fleet(1);
        var site = fleet.Sites[0];
        site.Configure(more: InWorkingFolder);
        var trial = await fleet.KeepAsync(site.StartBayouAsync());
        await CreateStreamAsync(site, replicas: 1);
        await (isKilled ? trial.KillAsync() : trial.StopAsync());

        UpgradeBesideStreams(fleet, 0, ..);
        Assert.Contains($"{site.Store} has streams of nats-server, and", await RefusalOfAsync(site.Launch), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Released_cluster_goes_on_beside_old_streams_and_a_server_with_streams_does_not_join_it()
    {
        await using var fleet = new Fleet(3);
        var sites = fleet.Sites[..2];
        foreach (var (place, site) in sites.Index())
        {
            site.Configure(more: $"{fleet.Member(place, "here", ..2)}\n{InWorkingFolder}");
        }

        var servers = await Task.WhenAll(sites.Select(site => fleet.KeepAsync(site.StartBayouAsync())));
        await CreateStreamAsync(sites[0], replicas: 2);
        await servers[0].KillAsync();
        await servers[1].StopAsync();
        UpgradeBesideStreams(fleet, 0, ..2);
        UpgradeBesideStreams(fleet, 1, ..2);
        servers = await Task.WhenAll(sites.Select(site => fleet.KeepAsync(site.StartBayouAsync())));
        Assert.All(servers, static server => Assert.Contains("The server goes on there", server.Log, StringComparison.Ordinal));

        var third = fleet.Sites[2];
        third.Configure(more: fleet.Member(2, "here", ..));
        await File.WriteAllBytesAsync(
            Path.Combine(Directory.CreateDirectory(Path.Combine(third.Store, "jetstream/$SYS/_js_/_meta_")).FullName, "peers.idx"),
            [1, 0, 0, 0, 1, 0, 0, 0, .. "aaaaaaaa"u8],
            TestContext.Current.CancellationToken);
        Assert.Contains("a cluster of Bayou that has other streams", await RefusalOfAsync(third.Launch), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Volume_that_is_mounted_at_both_places_is_one_store()
    {
        Assert.SkipUnless(Programs.Have("unshare") && (await Programs.TryAsync(["unshare", "--mount", "true"])).ExitCode == 0, "Mounts are not allowed.");
        using var site = new Site(more: InWorkingFolder);
        await using (var first = await site.StartBayouAsync())
        {
            await CreateStreamAsync(site, replicas: 1);
        }

        site.Configure();
        Directory.CreateDirectory(site.Store);
        await using var again = await ServerProcess.StartAsync(
            site.Launch with { Wrapper = ["unshare", "--mount", "sh", "-c", "mount --bind bayou-data data && exec \"$@\"", "sh"] });
        await again.WaitForLogAsync("This server has 1 streams");
    }

    private static string FormerOf(Site site) => Path.Combine(site.Launch.Directory, "bayou-data");

    /// <summary>Returns the folder of the account.</summary>
    private static string LeaveStreams(string directory) =>
        Directory.CreateDirectory(Path.Combine(directory, "jetstream/$G/streams/S")).Parent!.Parent!.FullName;

    /// <summary>Makes the store in the working folder one of an earlier release, and names a <c>store_dir</c> that has streams of nats-server.</summary>
    private static void UpgradeBesideStreams(Fleet fleet, int place, Range members)
    {
        var site = fleet.Sites[place];
        File.Delete(Path.Combine(FormerOf(site), "CREATED"));
        LeaveStreams(site.Store);
        site.Configure(more: fleet.Member(place, "here", members));
    }

    /// <summary>A stream that allows TTLs raises the format level to that of a cluster.</summary>
    private static async Task CreateStreamAsync(Site site, int replicas)
    {
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        var stream = $$"""{"name":"OWN","allow_msg_ttl":true,"num_replicas":{{replicas}} }""";
        await Eventually.HoldsAsync(async () => (await client.TryAsync("$JS.API.STREAM.CREATE.OWN", stream))?.TryGetProperty("error", out _) == false);

        // A publish in doubt gets no answer, and no test counts the messages.
        await Eventually.HoldsAsync(async () => (await client.TryAsync("OWN", "one coffee"))?.TryGetProperty("error", out _) == false);
    }
}
