namespace Bayou.Raft;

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
