using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Faults;

/// <summary>Causes faults of machines and of the network, at times two at once. A world has only some kinds, so that each has its turn.</summary>
public sealed class NemesisWorkload(World world) : Workload(world)
{
    /// <summary>Longer than the usual window for duplicates, and than all timeouts.</summary>
    private const double LongOutageSeconds = 150;

    private readonly Dictionary<(IMachine, IMachine), int> _cuts = [];

    public override double Share => 0.85;

    private IStage Stage => World.Stage;

    private List<Server> Everything => [.. World.Sites.SelectMany(static site => site.Processes)];

    private List<Server> Mortals => Everything.FindAll(static server => !server.IsLasting);

    public override async Task RunAsync()
    {
        List<Func<Random, Task>> faults = [KillAsync, StopAsync, FreezeAsync];
        faults.AddRange(Stage.Offers(StageFault.PowerCut) ? [CutPowerAsync, BlackOutAsync] : []);
        faults.AddRange(Stage.Offers(StageFault.FullDisk) ? [FillDiskAsync] : []);
        faults.AddRange(Stage.Offers(StageFault.ClockJump) ? [JumpClockAsync] : []);
        faults.AddRange(Stage.Offers(StageFault.Network) && Everything.Count > 1
            ? [IsolateAsync, CutLinkAsync, ResetAsync, SlowDownAsync, SpoilCallsAsync]
            : []);
        var chosen = faults.FindAll(_ => Random.Chance(0.35) || World.Options.IsSoak);
        chosen.Add(Random.Pick(faults));
        if (Stage.Offers(StageFault.Network) && World.Sites.Count > 1)
        {
            chosen.AddRange(CutOffSiteAsync, CutOffSiteAsync);
        }

        // Each fault has its own numbers and begins on time whatever became of the others, so that leaving one out changes none of the rest.
        var (running, pause) = (new List<Task>(), World.Options.IsSoak ? 3 : Random.Pick(3, 6, 10));
        while (await PauseAsync(pause))
        {
            var (fault, random) = (Random.Pick(chosen), new Random(Random.Next()));
            if (!World.IsLull && World.Sites.TrueForAll(site => site.SparedUntil <= World.Now))
            {
                running.Add(fault(random));
            }
        }

        await Task.WhenAll(running);
    }

    private static string Length(TimeSpan time) => $"{time.TotalSeconds:F2} s";

    private static List<Troubles> TroublesBetween(IEnumerable<Server> these, IEnumerable<Server> those) =>
        [.. these.SelectMany(one => those.Select(other => one.Site == other.Site ? one.Site.Troubles : one.Site.LineTroubles)).Distinct()];

    private TimeSpan DrawOutage(Random random) => World.Slowness > 1 && random.Chance(World.Options.IsSoak ? 0.1 : 0.4)
        ? random.Seconds(LongOutageSeconds * 0.85, LongOutageSeconds)
        : random.Seconds(0.1, World.Slowness > 1 ? 60 : 15);

    private Task KillAsync(Random random) => HitAsync(random, Mortals, "kills", static server => server.Machine.KillAsync());

    private Task StopAsync(Random random) => HitAsync(random, Mortals, "stops", static server => server.Machine.StopAsync());

    private Task CutPowerAsync(Random random) => HitAsync(random, Mortals, "cuts the power of", SwitchOffAsync);

    private Task SwitchOffAsync(Server server)
    {
        server.Site.Troubles.LastPowerCut = World.Now;
        return server.Machine.CutPowerAsync();
    }

    private Task FreezeAsync(Random random) => ToggleAsync(random, Everything, "pauses", static (server, isOn) => server.Machine.SetPaused(isOn));

    private Task FillDiskAsync(Random random) => ToggleAsync(random, Mortals, "fills the disk of", static (server, isOn) =>
    {
        // A write that fails ends the process.
        server.MayEndBy = EndReason.FullDisk;
        server.Machine.SetDiskFull(isOn);
    });

    private Task JumpClockAsync(Random random)
    {
        var by = random.Seconds(0.01, 2) * random.Pick(-1, 1);
        return ToggleAsync(random, Everything, $"moves by {Length(by)} the clock of", (server, isOn) => server.Machine.JumpClock(isOn ? by : -by));
    }

    private Task BlackOutAsync(Random random)
    {
        var (site, outage) = (random.Pick(World.Sites.FindAll(static site => site.MayRestart)), random.Seconds(0.1, 3));
        return Step($"cuts the power of all {site} for {Length(outage)}")
            ? Task.WhenAll(site.Processes.ToList().Select(server => HoldAsync(server, outage, SwitchOffAsync)))
            : Task.CompletedTask;
    }

    private Task ToggleAsync(Random random, List<Server> among, string verb, Action<Server, bool> set) => HitAsync(
        random,
        among,
        verb,
        server =>
        {
            set(server, true);
            return Task.CompletedTask;
        },
        server => set(server, false));

    private Task HitAsync(Random random, List<Server> among, string verb, Func<Server, Task> begin, Action<Server>? end = null)
    {
        var (server, outage) = (random.Pick(among), DrawOutage(random));
        return Step($"{verb} {server} for {Length(outage)}{(server.IsHeld ? ", but it is held" : "")}")
            ? HoldAsync(server, outage, begin, end)
            : Task.CompletedTask;
    }

    private async Task HoldAsync(Server server, TimeSpan outage, Func<Server, Task> begin, Action<Server>? end = null)
    {
        if (!server.TryHold())
        {
            return;
        }

        Ledger.Count("faults: of machines");
        await begin(server);
        await World.WaitAsync(outage, World.StormEnded);
        end?.Invoke(server);
        server.Release();
    }

    private Task IsolateAsync(Random random)
    {
        var server = random.Pick(Everything);
        return CutAsync($"{server} from all others", [server], Everything.Except([server]), DrawOutage(random));
    }

    private Task CutLinkAsync(Random random)
    {
        var (one, other) = DrawPair(random);
        return CutAsync($"{one} from {other}", [one], [other], DrawOutage(random));
    }

    private Task CutOffSiteAsync(Random random)
    {
        var (site, outage) = (random.Pick(World.Sites), random.Chance(0.5) ? DrawOutage(random) : random.Seconds(5, 30));
        return CutAsync($"{site} from the other sites", site.Processes, Everything.Except(site.Processes), outage);
    }

    private async Task CutAsync(string what, IEnumerable<Server> these, IEnumerable<Server> those, TimeSpan outage)
    {
        if (!Step($"cuts {what} for {Length(outage)}"))
        {
            return;
        }

        Ledger.Count("faults: of the network");
        var links = (
            from one in these
            from other in those
            select string.CompareOrdinal(one.Name, other.Name) < 0 ? (one.Machine, other.Machine) : (other.Machine, one.Machine)).ToList();
        links.ForEach(link => CountCut(link, 1));
        await TroubleAsync(TroublesBetween(these, those), outage);
        links.ForEach(link => CountCut(link, -1));
    }

    /// <summary>A link stays cut until the last of several faults has ended.</summary>
    private void CountCut((IMachine One, IMachine Other) link, int change) =>
        Stage.SetCut(link.One, link.Other, (_cuts[link] = _cuts.GetValueOrDefault(link) + change) > 0);

    private Task ResetAsync(Random random)
    {
        var (one, other) = DrawPair(random);
        if (Step($"resets the connections between {one} and {other}"))
        {
            Stage.ResetConnections(one.Machine, other.Machine);
            return TroubleAsync(TroublesBetween([one], [other]), TimeSpan.Zero);
        }

        return Task.CompletedTask;
    }

    private async Task SlowDownAsync(Random random)
    {
        var ((one, other), delay, outage) = (DrawPair(random), random.Seconds(0.005, 0.6), DrawOutage(random));
        if (Step($"delays the bytes between {one} and {other} by {Length(delay)} for {Length(outage)}"))
        {
            Stage.SetDelay(one.Machine, other.Machine, delay);
            await TroubleAsync(TroublesBetween([one], [other]), outage);
            Stage.SetDelay(one.Machine, other.Machine, one.DelayTo(other));
        }
    }

    /// <summary>Waits out a fault of the network, and notes its time.</summary>
    private async Task TroubleAsync(List<Troubles> troubles, TimeSpan outage)
    {
        troubles.ForEach(one => one.Begin(World.Now));
        await World.WaitAsync(outage, World.StormEnded);
        troubles.ForEach(one => one.End(World.Now));
    }

    private async Task SpoilCallsAsync(Random random)
    {
        var (percent, outage) = (random.Pick(1, 1, 5), DrawOutage(random));
        if (Step($"holds up or loses {percent} % of the grain calls for {Length(outage)}"))
        {
            Stage.SetCallFaults(percent / 100.0);
            await TroubleAsync(World.Sites.ConvertAll(static site => site.Troubles), outage);
            Stage.SetCallFaults(0);
        }
    }

    private (Server One, Server Other) DrawPair(Random random)
    {
        var one = random.Pick(Everything);
        return (one, random.Pick(Everything.FindAll(server => server != one)));
    }
}
