using Bayou.TestKit;
using Bayou.Workloads;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;
using Bayou.Worlds.Command;
using Bayou.Worlds.Processes;
using Xunit;

namespace Bayou.Worlds.Tests.Processes;

/// <summary>The workloads and the ledger of the simulation, with Orleans, sockets and files as they are.</summary>
[Collection(nameof(ProcessStage))]
public sealed class ProcessWorldTests(ITestOutputHelper output)
{
    private const int LongWorlds = 8;

    /// <summary>
    /// A run on processes cannot be repeated, so a rare fault would fail CI at random. Short worlds have the plainest workloads, and long ones all.
    /// </summary>
    private static readonly string[] Basics = ["Backups", "EventLog", "Health", "Nemesis"];

    public static TheoryData<int> Offsets => [.. Enumerable.Range(0, LongWorlds)];

    [Theory]
    [Trait("Stage", "extended")]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Short_world_keeps_its_promises(int servers)
    {
        var world = await CheckShortAsync(servers, static tls => tls is null);

        Assert.Contains(world.Ledger.Counts.Keys, static happening => happening.StartsWith("arrivals: ", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Short_world_with_tls_keeps_its_promises()
    {
        var world = await CheckShortAsync(servers: 3, static tls => tls is not null && tls.Encrypts(Port.Clients) && tls.Encrypts(Port.Routes));

        Assert.Contains($"handshakes of TLS: {Port.Clients}", world.Ledger.Counts.Keys, StringComparer.Ordinal);
        Assert.Contains("arrivals: restored stream", world.Ledger.Counts.Keys, StringComparer.Ordinal);
    }

    [Theory]
    [Trait("Stage", "long")]
    [MemberData(nameof(Offsets))]
    public Task World_of_a_fresh_seed_keeps_its_promises(int offset) =>
        CheckAsync(new WorldOptions(TestSeed.Value + offset) { Storm = TimeSpan.FromSeconds(60) });

    /// <summary>A seed that is written down would draw another world, of up to eight processes, after each change of the layout.</summary>
    private static async Task<int> FirstSeedAsync(int servers, Predicate<Tls?> fits)
    {
        await using var stage = new ProcessStage();
        return await stage.RunAsync(_ => Task.FromResult(Enumerable.Range(1, 200).First(seed =>
            new World(stage, new WorldOptions(seed)) is { Sites: [var site] } world && site.Processes.Count == servers && fits(world.Tls))));
    }

    private async Task<World> CheckShortAsync(int servers, Predicate<Tls?> fits) =>
        await CheckAsync(new WorldOptions(await FirstSeedAsync(servers, fits)) { Only = Basics, Storm = TimeSpan.FromSeconds(20) });

    private async Task<World> CheckAsync(WorldOptions options)
    {
        var world = await ProcessWorld.RunAsync(options, story => story.Told = output.WriteLine);

        var findings = world.Ledger.Findings.Where(static finding => !KnownFaults.Has(finding)).ToList();
        var again = WorldFlags.ReplayLine(options, ProcessesVerb.Name);
        Assert.True(findings.Count == 0, $"{again}\n{string.Join('\n', findings.Select(static finding => $"{finding.Symptom}\n{finding.Details}"))}");
        return world;
    }
}
