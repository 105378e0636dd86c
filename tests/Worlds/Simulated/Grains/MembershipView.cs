using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>The newest version of the membership that a silo has heard of.</summary>
internal sealed class MembershipView(SimulatedSilo silo)
{
    /// <summary>The hash code of an address differs from process to process, and the order of the members would with it.</summary>
    private static readonly ImmutableDictionary<SiloAddress, ClusterMember> None = ImmutableDictionary.Create<SiloAddress, ClusterMember>(
        EqualityComparer<SiloAddress>.Create(static (first, second) => Equals(first, second), static address => address.GetConsistentHashCode()));

    private TaskCompletionSource _changed = new();

    public ClusterMembershipSnapshot Snapshot { get; private set; } = new(None, MembershipVersion.MinValue);

    /// <summary>The silo's own status.</summary>
    public SiloStatus Status { get; private set; } = SiloStatus.Created;

    public IReadOnlyList<SimulatedSilo> Active { get; private set; } = [];

    public static ClusterMembershipSnapshot ToSnapshot(IEnumerable<MembershipEntry> entries, int version) => new(
        None.SetItems(entries.Select(static entry =>
            KeyValuePair.Create(entry.SiloAddress, new ClusterMember(entry.SiloAddress, entry.Status, entry.SiloName)))),
        new MembershipVersion(version));

    /// <summary>The silos of the members that fit. A member from the disk of another world has none.</summary>
    public List<SimulatedSilo> Find(Func<SiloStatus, bool> fits) =>
        [.. Snapshot.Members.Values.Where(member => fits(member.Status)).Select(member => silo.World.FindSilo(member.SiloAddress)).OfType<SimulatedSilo>()];

    /// <summary>Takes a version, unless it is no news.</summary>
    public void Update(ClusterMembershipSnapshot snapshot)
    {
        if (snapshot.Version <= Snapshot.Version)
        {
            return;
        }

        var (wereActive, changed) = (Active, _changed);
        Snapshot = snapshot;
        Status = snapshot.Members.GetValueOrDefault(silo.Address)?.Status ?? (Status == SiloStatus.Created ? Status : SiloStatus.Dead);
        Active = Find(static status => status == SiloStatus.Active);
        _changed = new();
        silo.Post(changed.SetResult);
        silo.OnMembershipChanged(wereActive);
    }

    public async IAsyncEnumerable<ClusterMembershipSnapshot> FollowAsync([EnumeratorCancellation] CancellationToken cancellation = default)
    {
        while (true)
        {
            var changed = _changed.Task;
            yield return Snapshot;
            await changed.WaitAsync(cancellation);
        }
    }
}
