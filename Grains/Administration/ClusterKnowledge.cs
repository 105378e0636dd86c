using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Administration;

/// <summary>Knowledge of a silo about its cluster: the metadata, who lives, and what those who answered say of their replicas.</summary>
internal sealed record ClusterKnowledge(
    SiloNumber Own,
    MetadataStateMachine Metadata,
    Func<SiloNumber, SiloState> StateOf,
    IReadOnlyDictionary<SiloNumber, IReadOnlyList<ReplicaFigures>> Answers)
{
    /// <summary>The newest level of formats that a silo knows; null where it has not said so.</summary>
    public Func<SiloNumber, int?> LevelOf { get; init; } = static _ => null;

    public string NameOf(SiloNumber silo) => Metadata.Silos.All.TryGetValue(silo, out var entry) ? entry.Identity.Name : $"silo {silo}";

    public bool IsAlive(SiloNumber silo) => StateOf(silo) == SiloState.Alive;

    /// <summary>Whether more than half of these voters are alive; also true if there are no voters.</summary>
    public bool HasMajority(IReadOnlyCollection<ulong> voters) =>
        voters.Count == 0 || voters.Count(voter => IsAlive(new ReplicaId(voter).Silo)) > voters.Count / 2;
}
