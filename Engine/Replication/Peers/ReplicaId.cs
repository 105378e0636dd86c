using System.Globalization;

namespace Bayou.Replication.Peers;

/// <summary>
/// Id of a replica in consensus: its silo, and how often the replica on that silo had to start over. A replica that lost its promises never promises again
/// under the same id.
/// </summary>
internal readonly record struct ReplicaId
{
    private const int IncarnationBits = 16;

    /// <summary>An id as it stands in a membership.</summary>
    public ReplicaId(ulong value) => Value = value;

    /// <summary>The replica of a silo; incarnations count from 0.</summary>
    public ReplicaId(SiloNumber silo, ushort incarnation = 0) => Value = (silo.Value << IncarnationBits) | incarnation;

    public ulong Value { get; }

    public SiloNumber Silo => new(Value >> IncarnationBits);

    public ushort Incarnation => (ushort)Value;

    /// <summary>The id under which the replica starts over on the same silo.</summary>
    public ReplicaId Next() => new(Silo, checked((ushort)(Incarnation + 1)));

    public override string ToString() =>
        Incarnation == 0 ? Silo.ToString() : string.Create(CultureInfo.InvariantCulture, $"{Silo}.{Incarnation}");
}

/// <summary>
/// A silo within its cluster, as the metadata group has numbered it; 0 for none yet. A data directory that was lost takes its
/// number with it: the silo that comes back in its place has a new one.
/// </summary>
internal readonly record struct SiloNumber(ulong Value) : IComparable<SiloNumber>
{
    /// <summary>No number: the silo belongs to no cluster yet.</summary>
    public static readonly SiloNumber None;

    public int CompareTo(SiloNumber other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
