using Bayou.Records;

namespace Bayou.Storage;

/// <summary>A group as the last checkpoint and the journal since then tell it.</summary>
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
    /// Part of its state that the replica had beyond this and has lost; null when nothing. What is here can be trusted all the same: it is the replica as it
    /// stood before what was lost, and <see cref="HardState"/>'s commit index is not beyond the last entry.
    /// </summary>
    public GroupFault? Fault { get; init; }

    /// <summary>
    /// How many messages behind the last one a store that went back to an earlier state has lost, at most. Clients may have seen them, and so their sequences
    /// are not to be given to others.
    /// </summary>
    public ulong LostCount { get; init; }
}

/// <summary>
/// Part of its former state that a replica may have acknowledged, and that was not recovered. Until it is repaired the replica must not count as one that never
/// had these entries: it may not campaign, and may vote only for logs that are not behind <see cref="KnownTerm"/> and <see cref="KnownIndex"/>.
/// </summary>
public sealed record GroupFault
{
    /// <summary>Nothing is known of the group, not even that it was there: what holds where <see cref="SiloStore.MayLackGroups"/>.</summary>
    public static readonly GroupFault Unknown = new() { MayLackEntries = true, MayLackHardState = true };

    /// <summary>Term of the entry at <see cref="KnownIndex"/>.</summary>
    public ulong KnownTerm { get; init; }

    /// <summary>
    /// Index of the newest entry (by term, then index) that the replica is known to have had: recovered, damaged, or readable but
    /// behind a gap. Never behind the last recovered entry.
    /// </summary>
    public ulong KnownIndex { get; init; }

    /// <summary>Entries beyond <see cref="KnownIndex"/> may have been there too: a part of the journal is lost and does not say what it held.</summary>
    public bool MayLackEntries { get; init; }

    /// <summary>A later term or vote than the recovered one may have been there: the replica may have voted and does not know.</summary>
    public bool MayLackHardState { get; init; }
}

/// <summary>State that a replica must not forget apart from its log. A vote of 0 is none.</summary>
public readonly record struct StoredHardState(ulong Term, ulong Vote, ulong Commit);
