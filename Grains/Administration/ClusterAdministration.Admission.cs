using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Replication.Peers;
using Google.Protobuf;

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
    /// about to return. So the moves that it begins are taken back too, and a second admission gives the server what it still lacks. After the first
    /// one nothing tells these moves from others. So their groups are noted before it, and a repeated command finds those that are <paramref name="owed"/>.
    /// </summary>
    private static List<MetadataCommand> PlanCancellations(
        ClusterView known, ClusterSummary summary, SiloNumber silo, MetadataStateMachine admitted, HashSet<ulong> owed)
    {
        var (cancellations, undoesRemoval) = (new List<MetadataCommand>(), false);
        foreach (var group in summary.Groups.Where(static group => group.Channel is not null))
        {
            // With several leaving replicas a cancellation might bring back the wrong one.
            var (before, after) = (known.Metadata.Channels[group.Channel!], admitted.Channels[group.Channel!]);
            var isOwed = before.Leaving.Count == 1 && owed.Contains(group.Group);
            var isOfRemoval = known.Metadata.Silos.All[silo].IsLeaving && before.Leaving is [var own] && new ReplicaId(own).Silo == silo;
            if (after.Leaving is not [var leaving] || !(isOfRemoval || isOwed || before.Leaving.Count == 0)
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
                undoesRemoval |= isOfRemoval || isOwed;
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
        var row = known.Metadata.Rows.GetValueOrDefault(MetadataStateMachine.AdmissionRow);
        HashSet<ulong> owed = Admission.Parser.ParseFrom(row.Value.Span) is var unfinished && unfinished.Silo == silo.Value ? [.. unfinished.Groups] : [];
        if (!entry.IsDrained && !entry.IsLeaving && owed.Count == 0 && PlacementDifference.Between(known.Metadata, admitted).Count == 0)
        {
            return Change.None($"{node} takes part in full already.");
        }

        var change = new Change(command, $"{node} takes part in full, and gets its share of the replicas.");
        if (!mayCancel || PlanCancellations(known, summary, silo, admitted, entry.IsLeaving ? [] : owed) is not [_, ..] cancellations)
        {
            return owed.Count == 0 ? change : change with { Finish = () => ForgetAdmissionAsync(silo) };
        }

        var note = new Admission { Silo = silo.Value, Groups = { cancellations.Select(static cancellation => cancellation.CancelMove.Group) } };
        return change with
        {
            Begin = () => host.Metadata.PutRowAsync(MetadataStateMachine.AdmissionRow, row.Version, note.ToByteArray()),
            FollowUps = [.. cancellations, command],
            Finish = () => CancelAsync(cancellations, command),
        };
    }

    /// <summary>A cancellation is refused if its move has ended meanwhile, which does no harm.</summary>
    private async Task CancelAsync(List<MetadataCommand> cancellations, MetadataCommand admission)
    {
        foreach (var some in cancellations.Chunk(MetadataReplica.MovesAtOnce))
        {
            await Task.WhenAll(some.Select(ProposeAsync));
        }

        await ProposeAsync(admission);
        await ForgetAdmissionAsync(new SiloNumber(admission.AdmitSilo.Silo));
    }

    /// <summary>Its barrier also lets the next request to this silo see what was proposed before.</summary>
    private async Task ForgetAdmissionAsync(SiloNumber silo)
    {
        if (await host.Metadata.ReadRowAsync(MetadataStateMachine.AdmissionRow) is { } row && Admission.Parser.ParseFrom(row.Value.Span).Silo == silo.Value)
        {
            await host.Metadata.RemoveRowAsync(MetadataStateMachine.AdmissionRow, row.Version);
        }
    }
}
