using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Faults;

/// <summary>
/// Puts the stores of single servers into PostgreSQL, and takes that away for a while. A request can then fail although it is stored later, with no change of
/// server. At times the server ends in the middle of an outage.
/// </summary>
public sealed class DatabaseWorkload(World world) : Workload(world)
{
    /// <summary>The name under which the ledger counts the outages.</summary>
    public const string Outages = "faults: of a database";

    /// <summary>The servers whose stores are in databases.</summary>
    public List<Server> Servers { get; } = [];

    public override bool Fits => FitsInto(World);

    public static bool FitsInto(World world) =>
        world.Stage.Offers(StageFault.Database) && world.Options is { IsSoak: false, Trucks: 0 } && SinglesOf(world).Count > 0;

    public override void Configure()
    {
        var singles = SinglesOf(World);
        var first = Random.Pick(singles);
        Servers.AddRange(singles.Where(server => server == first || Random.Chance(0.7)));
        foreach (var server in Servers)
        {
            // Not for its site, whose backups are restored into files.
            var streaming = server.Settings.Block("streaming");
            (streaming["store"], streaming["sql"]) = ("sql", new JsonObject { ["driver"] = "postgres", ["source"] = server.Machine.Database.Source });
        }

        Tell($"has the stores of {string.Join(", ", Servers)}");
    }

    public override Task RunAsync() => World.Workloads.Any(static other => other.NeedsCalm) ? Task.CompletedTask : Task.WhenAll(Servers.Select(async server =>
    {
        // Each outage has its own numbers, so that leaving one out changes little of the rest.
        for (var pause = Random.Pick(1, 2, 5); await PauseAsync(pause);)
        {
            await HitAsync(server, new Random(Random.Next()));
        }
    }));

    private static List<Server> SinglesOf(World world) =>
        [.. world.Sites.Where(static site => site.Processes.Count == 1).Select(static site => site.Processes[0])];

    private async Task HitAsync(Server server, Random random)
    {
        var (fault, isAimed, outage) = (random.Pick(Enum.GetValues<DatabaseFault>()), random.Chance(0.8), DrawOutage(random));
        var end = random.Chance(0.2) ? random.Pick("kills", "stops") : null;
        if (!IsFree(server) || !Step($"makes the database of {server} {fault} for {outage.TotalSeconds:F2} s{(isAimed ? " from a rare write on" : "")}"))
        {
            return;
        }

        var database = server.Machine.Database;
        if (isAimed)
        {
            await Task.WhenAny(database.FailAtRareWriteAsync(fault), World.WaitAsync(TimeSpan.FromSeconds(10 * World.Slowness), World.StormEnded));
        }

        if (!IsFree(server) || !server.TryHold())
        {
            database.Recover();
            return;
        }

        Tell($"the outage at {server} has begun");
        Ledger.Count(Outages);
        database.Fail(fault);
        if (end is not null)
        {
            var before = outage * random.NextDouble();
            await World.WaitAsync(before, World.StormEnded);
            Tell($"{end} {server}");
            await (end == "kills" ? server.Machine.KillAsync() : server.Machine.StopAsync());
            server.Start();
            outage -= before;
        }

        await World.WaitAsync(outage, World.StormEnded);
        database.Recover();
        server.Release();
    }

    private bool IsFree(Server server) => !server.IsHeld && server.Site.SparedUntil <= World.Now;

    /// <summary>Shorter than the server's own retries, longer than those and a timeout of the driver, or longer than every window.</summary>
    private TimeSpan DrawOutage(Random random) => World.Slowness > 1 && random.Chance(0.2) ? random.Seconds(60, 150)
        : random.Chance(0.5) ? random.Seconds(0.05, 3)
        : TimeSpan.FromSeconds(3 + (random.NextDouble() * 14));
}
