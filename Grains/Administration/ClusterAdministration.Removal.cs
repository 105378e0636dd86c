using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Administration;

/// <summary>The removal of a server. A live one hands everything over. A lost one is given up, with whatever only it has.</summary>
public sealed partial class ClusterAdministration
{
    /// <summary>A server must be silent for this long before its copies are given up: a busy one is taken for dead much sooner.</summary>
    private static readonly TimeSpan LostAfter = TimeSpan.FromSeconds(2);

    /// <summary>A removal may take seconds to decide, also when its command was interrupted. The <c>add</c> that takes it back must not overtake it.</summary>
    private readonly NameTurns _turns = new();

    /// <summary>How long the removal of a lost server waits for that of the one before it.</summary>
    private TimeSpan TurnTimeout => CallTimes.Of(host.Services.Time).StepTimeout * 1.5;

    public async Task<AdminResult> RemoveAsync(string node, bool dryRun)
    {
        using var turn = dryRun ? null : await _turns.TakeAsync(node);
        while (true)
        {
            if (!dryRun && host.IsFormed && host.AbsentPeers.Contains(node))
            {
                var silence = host.Services.Liveness.SilenceOf(host.Services.Peers.Current.NumberOf(node), host.Services.Now) ?? TimeSpan.Zero;
                await Task.Delay(silence < LostAfter ? LostAfter - silence : TimeSpan.Zero, host.Services.Time);
                if (await DecideAsync((known, summary) => MakeWayAsync(node, known, summary)) is { Outcome: AdminOutcome.Unavailable } failure)
                {
                    return failure;
                }
            }

            // The answers take time. If the server has fallen silent meanwhile, they do not say whether others hear it, and the wait is still to come.
            var (askedAt, isTooSoon) = (host.Services.Now, false);
            var result = await ChangeAsync(node, dryRun, (known, summary, silo) =>
            {
                var isLost = !known.IsAlive(silo);
                if (dryRun && isLost)
                {
                    summary = PretendToMakeWay(silo, known, summary);
                }

                isTooSoon = isLost && !dryRun && host.Services.Liveness.SilenceOf(silo, askedAt) < LostAfter;
                return isTooSoon ? Change.None("") : PlanRemoval(known, summary, silo, isLost);
            });
            if (!isTooSoon)
            {
                return result;
            }
        }
    }

    private Change PlanRemoval(ClusterView known, ClusterSummary summary, SiloNumber silo, bool isLost)
    {
        var node = known.NameOf(silo);
        var command = host.Metadata.WithZones(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = silo.Value } });
        var moves = known.Metadata.PlanMoves(silo, command.ZoneTag, other => !known.IsAlive(other) ? 2 : known.Metadata.Silos.All[other].IsDrained ? 1 : 0);
        var after = known.Metadata.Preview(command, out var result, moves);
        var losses = isLost ? RemovalCheck.LossesOf(silo, after, known, summary) : new([], [], []);
        if (known.Metadata.Silos.All[silo].IsLeaving && losses is { Emptied: [], Released: [] })
        {
            return Change.None($"{node} is being removed already.");
        }

        if (known.Metadata.Silos.Leaving.FirstOrDefault(other => other != silo && known.IsLost(other)) is var former && former != SiloNumber.None
            && !RemovalCheck.MayMakeWay(former, known, summary))
        {
            return Change.Refuse($"{known.NameOf(former)} is being removed too, and is down with messages that the others may lack. "
                + $"Start it and run \"bayou cluster add {known.NameOf(former)}\", or give it up with \"bayou cluster remove {known.NameOf(former)}\".");
        }

        return result.Error is null && RemovalCheck.Obstacle(silo, after, known) is { } obstacle
            ? Change.Refuse(obstacle)
            : new Change(command, isLost ? $"{node} is down, and is removed for good." : $"{node} is removed as soon as others have what it has.")
            {
                Warnings = [.. losses.Warnings, .. RemovalCheck.Warnings(known.Metadata, after)],
                Moves = moves,
                Finish = () => GiveUpAsync(silo, losses),
            };
    }

    /// <summary>Only one server leaves at a time. If the previous one is lost too, it is removed at once, without waiting for new replicas.</summary>
    private async Task<AdminResult> MakeWayAsync(string node, ClusterView known, ClusterSummary summary)
    {
        foreach (var silo in known.Metadata.Silos.Leaving.Where(silo => known.NameOf(silo) != node && RemovalCheck.MayMakeWay(silo, known, summary)))
        {
            await GiveUpAsync(silo, new([], [.. known.Metadata.Channels.Keys], []));
            var deadline = host.Services.Now + TurnTimeout.Ticks;
            while (host.Registry.Changed is var changed && !host.Services.Peers.Current.IsGone(silo) && host.Services.Now < deadline)
            {
                await changed.EndsWithinAsync(new TimeSpan(Math.Max(0, deadline - host.Services.Now)), host.Services.Time);
            }
        }

        return new AdminResult { Outcome = AdminOutcome.Done, Message = "" };
    }

    /// <summary>Does for a dry run what <see cref="MakeWayAsync"/> would do, to the view's own copy of the metadata.</summary>
    private ClusterSummary PretendToMakeWay(SiloNumber next, ClusterView known, ClusterSummary summary)
    {
        foreach (var silo in known.Metadata.Silos.Leaving.Where(silo => silo != next && RemovalCheck.MayMakeWay(silo, known, summary)).ToList())
        {
            foreach (var placement in known.Metadata.Channels.Values.Where(placement => placement.On(silo) is not null).ToList())
            {
                var settle = new SettleGroup { Group = placement.Group.Value, Replicas = { placement.On(silo)!.Value.Value } };
                known.Metadata.Apply(new MetadataCommand { SettleGroup = settle });
            }

            known.Metadata.Apply(new MetadataCommand { ForgetSilo = new ForgetSilo { Silo = silo.Value } });
            summary = ClusterSummarizer.Of(known, addresses.AddressOf, summary.Unanswered);
        }

        return summary;
    }

    /// <summary>Removes a lost silo's replicas from the metadata, for groups that cannot report the removal themselves.</summary>
    private async Task GiveUpAsync(SiloNumber silo, RemovalCheck.Losses losses)
    {
        losses.Warnings.ForEach(LogLoss);
        var (emptied, released) = await host.Metadata.QueryAsync(machine => (Find(machine, losses.Emptied), Find(machine, losses.Released)));
        await Task.WhenAll(
        [
            .. emptied.Select(channel => host.Registry.BeginEmptyAsync(channel.Name, channel.Placement)),
            .. released.Select(channel => host.Metadata.SettleGroupAsync(channel.Placement.Group, [channel.Placement.On(silo)!.Value.Value])),
        ]);
        await host.Metadata.PassBarrierAsync();

        List<(string Name, ChannelPlacement Placement)> Find(MetadataStateMachine machine, List<string> names) =>
            [.. names.Where(name => machine.Channels.GetValueOrDefault(name)?.On(silo) is not null).Select(name => (name, machine.Channels[name]))];
    }

    [LoggerMessage(2263, LogLevel.Warning, "Removing a lost server. {Warning}")]
    private partial void LogLoss(string warning);
}
