namespace Bayou.Worlds.Simulated.Grains;

/// <summary>
/// Which activation each grain of a cluster has. A question about a grain goes to the silo that owns its entry, and so waits or fails with that silo. The
/// entries are in one table all the same, which leaves out Orleans' handover between owners.
/// </summary>
internal sealed class GrainDirectory
{
    private readonly Dictionary<GrainId, Activation> _entries = [];

    /// <summary>The silo that answers for a grain; null if there is none. A change of the silos moves only the entries that it must.</summary>
    public static SimulatedSilo? OwnerOf(GrainId grain, IReadOnlyList<SimulatedSilo> silos) =>
        silos.MaxBy(silo => (grain.GetUniformHashCode() ^ (uint)silo.Address.GetConsistentHashCode()) * 0x9E3779B97F4A7C15);

    /// <summary>The registered activation; null if there is none, or if <paramref name="owner"/> takes its silo for dead.</summary>
    public Activation? Find(GrainId grain, SimulatedSilo owner) => _entries.TryGetValue(grain, out var entry) && !owner.HasGivenUp(entry.Silo) ? entry : null;

    /// <summary>Registers an activation unless another silo has one, which is not <paramref name="previous"/>. Returns the one that is registered.</summary>
    public Activation Register(Activation activation, Activation? previous, SimulatedSilo owner) =>
        Find(activation.GrainId, owner) is { } other && other != previous && other.Silo != activation.Silo ? other : _entries[activation.GrainId] = activation;

    public bool Unregister(Activation activation) => _entries.GetValueOrDefault(activation.GrainId) == activation && _entries.Remove(activation.GrainId);
}
