using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Edges;

/// <summary>
/// Cuts a truck off while the hub's ack is on its way, for longer than the hub remembers ids. The line comes back while a region has no quorum, and the truck
/// may have been started again. Random faults line up like that only once in hours.
/// </summary>
internal sealed class LostAcks(Workload workload, Site truck, NatsClient atHub)
{
    /// <summary>Longer than the usual window for duplicates.</summary>
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(130);

    /// <summary>A server notices within this time that its cluster has no quorum.</summary>
    private static readonly TimeSpan Noticing = TimeSpan.FromSeconds(15);

    /// <summary>The time of an ack on the slowed line.</summary>
    private static readonly TimeSpan Travel = TimeSpan.FromSeconds(0.5);

    /// <summary>The hub stores a message and sends its ack within this time.</summary>
    private static readonly TimeSpan Storing = TimeSpan.FromSeconds(0.3);

    private readonly Random _random = Draws.For(workload.World.Options.Seed, $"lost acks of {truck}");

    private World World => workload.World;

    public async Task RunAsync()
    {
        while (World.Storm > Outage && World.Stage.Offers(StageFault.Network) && await World.WaitAsync(_random.Seconds(5, 40), World.StormEnded))
        {
            var (region, absence, isRestarted) = (_random.Pick(truck.Hubs), _random.Seconds(10, 40), _random.Chance(0.5));
            if (!World.IsLull && workload.Step($"has {truck} lose an ack, and come back while {region} has no quorum"))
            {
                await LoseAsync(region, absence, isRestarted);
            }
        }
    }

    private async Task LoseAsync(Site region, TimeSpan absence, bool isRestarted)
    {
        var lines = (from one in truck.Processes from hub in truck.Hubs from other in hub.Processes select (One: one, Other: other)).ToList();
        truck.LineTroubles.Begin(World.Now);
        lines.ForEach(line => World.Stage.SetDelay(line.One.Machine, line.Other.Machine, Travel));
        await AwaitMessageAsync();
        await World.WaitAsync(Storing, World.StormEnded);
        foreach (var (one, other) in lines)
        {
            World.Stage.SetCut(one.Machine, other.Machine, isCut: true);
            World.Stage.ResetConnections(one.Machine, other.Machine);
            World.Stage.SetDelay(one.Machine, other.Machine, one.DelayTo(other));
        }

        await Task.WhenAll(World.WaitAsync(Outage - Noticing, World.StormEnded), KillAsync(isRestarted ? truck.Mortals : [], Outage / 2));
        var killing = KillAsync(region.Mortals.TakeLast((region.Servers.Count / 2) + 1), Noticing + absence);
        await World.WaitAsync(Noticing, World.StormEnded);
        lines.ForEach(line => World.Stage.SetCut(line.One.Machine, line.Other.Machine, isCut: false));
        truck.LineTroubles.End(World.Now);
        workload.Ledger.Count("forwarding: outages that begin before an ack");
        await killing;
    }

    private async Task AwaitMessageAsync()
    {
        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var subscription = atHub.Subscribe($"trips.{truck}.>", _ => arrived.TrySetResult());
        await Task.WhenAny(arrived.Task, World.WaitAsync(Outage / 2, World.StormEnded));
    }

    private Task KillAsync(IEnumerable<Server> servers, TimeSpan outage) => Task.WhenAll(servers.ToList().Select(async server =>
    {
        if (World.IsStorming && !World.IsLull && World.Sites.TrueForAll(site => site.SparedUntil <= World.Now) && server.TryHold())
        {
            workload.Tell($"kills {server} for {outage.TotalSeconds:F2} s");
            await server.Machine.KillAsync();
            await World.WaitAsync(outage, World.StormEnded);
            server.Release();
        }
    }));
}
