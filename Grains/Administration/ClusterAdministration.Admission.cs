using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Administration;

/// <summary>The admission of a server: it gets its share of the replicas, and its drain or removal ends.</summary>
public sealed partial class ClusterAdministration
{
    public async Task<AdminResult> AddAsync(string node, bool dryRun)
    {
        using var turn = dryRun ? null : await _turns.TakeAsync(node);
        var needsLevel = false;
        var result = await ChangeAsync(node, dryRun, (known, summary, silo) =>
        {
            var change = PlanAdmission(known, summary, silo, mayCancel: true);
            needsLevel = !dryRun && change.FollowUps.Count > 0 && host.Level < FormatLevels.Zones;
            return needsLevel ? Change.None("") : change;
        });

        // The removal goes on while the level is raised, so the plan is made again. Without the level its moves run to their end.
        return !needsLevel ? result : await DecideAsync(async (_, _) =>
        {
            var mayCancel = await host.RequireLevelAsync(FormatLevels.Zones) is null;
            return await ChangeAsync(node, dryRun, (known, summary, silo) => PlanAdmission(known, summary, silo, mayCancel));
        });
    }

    /// <summary>
    /// A move can be taken back only to a server that stays, so the admission comes first. But it reckons the server's share without the replicas that are
    /// about to return. So the moves that it begins are taken back too, and a second admission gives the server what it still lacks.
    /// </summary>
    private static List<MetadataCommand> PlanCancellations(ClusterView known, ClusterSummary summary, SiloNumber silo, MetadataStateMachine admitted)
    {
        var (cancellations, undoesRemoval) = (new List<MetadataCommand>(), false);
        foreach (var group in summary.Groups.Where(static group => group.Channel is not null))
        {
            // With several leaving replicas a cancellation might bring back the wrong one.
            var (before, after) = (known.Metadata.Channels[group.Channel!], admitted.Channels[group.Channel!]);
            var isOfRemoval = before.Leaving is [var own] && new ReplicaId(own).Silo == silo;
            if (after.Leaving is not [var leaving] || !(isOfRemoval || before.Leaving.Count == 0)
                || (isOfRemoval && !admitted.Silos.Suits(silo, after.Stream?.Tags)))
            {
                continue;
            }

            // New replicas are listed last.
            var successor = after.Replicas.Select(static replica => new ReplicaId(replica).Silo)
                .LastOrDefault(other => !group.Replicas.Any(replica => replica.Voter && replica.NodeId == known.NameOf(other)));
            if (successor != SiloNumber.None && known.IsAlive(new ReplicaId(leaving).Silo))
            {
                cancellations.Add(new MetadataCommand { CancelMove = new CancelMove { Group = group.Group, Silos = { successor.Value } } });
                undoesRemoval |= isOfRemoval;
            }
        }

        return undoesRemoval ? cancellations : [];
    }

    private Change PlanAdmission(ClusterView known, ClusterSummary summary, SiloNumber silo, bool mayCancel)
    {
        var (node, entry) = (known.NameOf(silo), known.Metadata.Silos.All[silo]);
        if (RemovalCheck.IsFinal(silo, known, summary))
        {
            return Change.Refuse($"{node} was removed, and has given up its copies. When it has stopped, start it with an empty data directory.");
        }

        var command = host.Metadata.WithZones(new MetadataCommand { AdmitSilo = new AdmitSilo { Silo = silo.Value } });
        var admitted = known.Metadata.Preview(command, out _);
        if (!entry.IsDrained && !entry.IsLeaving && PlacementDifference.Between(known.Metadata, admitted).Count == 0)
        {
            return Change.None($"{node} takes part in full already.");
        }

        var change = new Change(command, $"{node} takes part in full, and gets its share of the replicas.");
        return entry.IsLeaving && mayCancel && PlanCancellations(known, summary, silo, admitted) is [_, ..] cancellations
            ? change with { FollowUps = [.. cancellations, command], Finish = () => CancelAsync(cancellations, command) }
            : change;
    }

    /// <summary>A cancellation is refused if its move has ended meanwhile, which does no harm.</summary>
    private async Task CancelAsync(List<MetadataCommand> cancellations, MetadataCommand admission)
    {
        foreach (var some in cancellations.Chunk(MetadataReplica.MovesAtOnce))
        {
            await Task.WhenAll(some.Select(ProposeAsync));
        }

        await ProposeAsync(admission);
        await host.Metadata.PassBarrierAsync();
    }
}
