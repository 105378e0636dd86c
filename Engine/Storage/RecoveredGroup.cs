using Bayou.Records;

namespace Bayou.Storage;

/// <summary>A group as recovered from the last checkpoint and the journal since then.</summary>
public sealed record RecoveredGroup
{
    public required GroupId Group { get; init; }

    public required StoredHardState HardState { get; init; }

    /// <summary>Log index that <see cref="State"/> and the channel's segments stand at; 0 before the first checkpoint of the group.</summary>
    public required ulong AppliedIndex { get; init; }

    /// <summary>Term of the entry at <see cref="AppliedIndex"/>.</summary>
    public required ulong AppliedTerm { get; init; }

    /// <summary>The state its owner gave to the last checkpoint; empty before the first.</summary>
    public required ReadOnlyMemory<byte> State { get; init; }

    /// <summary>The log after <see cref="AppliedIndex"/>, without gaps, conflicting suffixes already removed.</summary>
    public required IReadOnlyList<JournalEntry> Entries { get; init; }

    /// <summary>
    /// Describes state that the replica had and has lost; null if it lost nothing. The recovered state can still be trusted: it is the replica as it was
    /// before the lost writes, and <see cref="HardState"/>'s commit index is not beyond the last entry.
    /// </summary>
    public GroupFault? Fault { get; init; }

    /// <summary>
    /// Upper bound on the messages after the last one that the store lost by going back to an earlier state. Clients may have seen those messages, so their
    /// sequences must not be reused. For the metadata it is above 0 after any such loss.
    /// </summary>
    public ulong LostCount { get; init; }
}

/// <summary>
/// Describes state that a replica may have acknowledged and did not recover. Until it is repaired, the replica must not act as if it never had these
/// entries: it may not campaign, and may vote only for logs that are not behind <see cref="KnownTerm"/> and <see cref="KnownIndex"/>.
/// </summary>
public sealed record GroupFault
{
    /// <summary>The fault of a group of which nothing is known, not even whether it existed here; see <see cref="SiloStore.MayLackGroups"/>.</summary>
    public static readonly GroupFault Unknown = new() { MayLackEntries = true, MayLackHardState = true };

    /// <summary>Term of the entry at <see cref="KnownIndex"/>.</summary>
    public ulong KnownTerm { get; init; }

    /// <summary>
    /// Index of the newest entry (by term, then index) that the replica is known to have had: recovered, damaged, or readable but
    /// behind a gap. Never behind the last recovered entry.
    /// </summary>
    public ulong KnownIndex { get; init; }

    /// <summary>Entries beyond <see cref="KnownIndex"/> may have existed too: a part of the journal with unknown content is lost.</summary>
    public bool MayLackEntries { get; init; }

    /// <summary>A later term or vote than the recovered one may be lost, so the replica may have voted without knowing it.</summary>
    public bool MayLackHardState { get; init; }
}

/// <summary>State that a replica must not forget apart from its log. A vote of 0 is none.</summary>
public readonly record struct StoredHardState(ulong Term, ulong Vote, ulong Commit);
