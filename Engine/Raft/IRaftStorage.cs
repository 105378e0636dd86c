namespace Bayou.Raft;

/// <summary>
/// The stable part of a replica's log as the core sees it: what has been written durably. It holds the entries
/// <see cref="FirstIndex"/> to <see cref="LastIndex"/> without gaps, and still knows the term of the entry before the first.
/// Indexes below are <i>compacted</i>, indexes above are <i>unavailable</i>; comparing with the two bounds tells them apart.
/// Calls come from the thread that drives the node and must not block on the disk for long.
/// </summary>
public interface IRaftStorage
{
    /// <summary>State that was stored before this start.</summary>
    RaftInitialState InitialState { get; }

    /// <summary>The first index whose entry can be read; one past the compacted part. 1 for an untouched log.</summary>
    ulong FirstIndex { get; }

    /// <summary>The last durable index; <c>FirstIndex - 1</c> if there is none.</summary>
    ulong LastIndex { get; }

    /// <summary>
    /// The newest snapshot, for a replica that has fallen behind. Null says that none is ready yet; the leader asks again later.
    /// It must reach at least <c>FirstIndex - 1</c>.
    /// </summary>
    Snapshot? Snapshot { get; }

    /// <summary>The term of an entry between <c>FirstIndex - 1</c> and <see cref="LastIndex"/>; false outside.</summary>
    bool TryGetTerm(ulong index, out ulong term);

    /// <summary>
    /// Entries from <paramref name="low"/> on, below <paramref name="high"/>: as many as fit into <paramref name="maxBytes"/>
    /// of <see cref="Entry.SizeBytes"/>, but at least one. The slice must never change afterwards.
    /// </summary>
    /// <returns>False if <paramref name="low"/> is compacted.</returns>
    /// <exception cref="RaftInvariantException">The range reaches past <see cref="LastIndex"/>.</exception>
    bool TryGetEntries(ulong low, ulong high, ulong maxBytes, out ReadOnlyMemory<Entry> entries);
}

/// <summary>The stored state from which a replica starts.</summary>
/// <param name="HardState">The last hard state that was stored.</param>
/// <param name="ConfState">
/// The membership as of <see cref="RaftOptions.Applied"/>, or of the compacted part if that is later. For a log that starts at its first entry, even on a
/// replica that joins later, it is the founding membership of the group, since no entry records that.
/// </param>
public readonly record struct RaftInitialState(HardState HardState, ConfState ConfState);

/// <summary>
/// State that a replica must have on stable storage before it acts on it. Losing <see cref="Commit"/> alone is harmless; losing <see cref="Term"/> or
/// <see cref="Vote"/> allows two leaders in one term.
/// </summary>
/// <param name="Term">The latest term this replica has seen.</param>
/// <param name="Vote">The replica it voted for in that term; 0 if it has not voted yet, <see cref="Nobody"/> if it must not vote in it.</param>
/// <param name="Commit">The highest index it knows to be committed.</param>
public readonly record struct HardState(ulong Term, ulong Vote, ulong Commit)
{
    /// <summary>Vote value that means: this replica has voted for no candidate, and must not vote in this term. No replica has this id.</summary>
    public const ulong Nobody = ulong.MaxValue - 2;

    /// <summary>Whether this is the state of a replica that never took part in anything.</summary>
    public bool IsEmpty => this == default;
}
