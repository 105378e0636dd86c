using System.Globalization;

namespace Bayou.Storage;

/// <summary>Owner of a data directory. The epoch grows with every start; a cluster of <see cref="Guid.Empty"/> is not known yet.</summary>
public readonly record struct SiloIdentity(Guid Silo, Guid Cluster, ulong Epoch);

/// <summary>
/// Identifies one start of a silo: the data directory's epoch in the upper 48 bits, a random number in the lower 16. A greater epoch is newer. If two
/// starts have the same epoch, as with a directory and its copy, neither is newer.
/// </summary>
public readonly record struct SiloStart(ulong Value)
{
    /// <summary>No start is known.</summary>
    public static readonly SiloStart None;

    private const int NonceBits = 16;

    /// <summary>Creates a start from its epoch and random number.</summary>
    public SiloStart(ulong epoch, ushort nonce)
        : this((epoch << NonceBits) | nonce)
    {
    }

    /// <summary>Ordinal number of this start among the starts of its data directory.</summary>
    public ulong Epoch => Value >> NonceBits;

    /// <summary>Whether this start came after another start of the same directory.</summary>
    public bool IsNewerThan(SiloStart other) => Epoch > other.Epoch;

    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Epoch}.{Value & ((1 << NonceBits) - 1):x4}");
}
