using System.Runtime.InteropServices;

namespace Bayou.Raft;

/// <summary>
/// The work that a replica needs done since the previous Ready. The order in which it must be done:
/// <list type="number">
/// <item>With <see cref="RaftOptions.AsyncStorageWrites"/>: send <see cref="Messages"/> at once. Among them, the message to
/// <see cref="RaftMessage.AppendThread"/> says what to write and the message to <see cref="RaftMessage.ApplyThread"/> what to apply. Each thread handles its
/// messages in order, and delivers their responses only when the work is done.</item>
/// <item>Without it: write <see cref="Snapshot"/>, <see cref="Entries"/> and <see cref="HardState"/>, sync if <see cref="MustSync"/>,
/// then send <see cref="Messages"/>, apply <see cref="CommittedEntries"/> and call <see cref="RaftNode.Advance"/>.</item>
/// </list>
/// The lists of messages and read states are reused: they are valid until the next call of <see cref="RaftNode.TakeReady"/>.
/// Slices of entries stay valid for ever.
/// </summary>
public readonly struct Ready
{
    private readonly List<RaftMessage>? _messages;
    private readonly List<ReadState>? _readStates;

    internal Ready(List<RaftMessage> messages, List<ReadState> readStates)
    {
        _messages = messages;
        _readStates = readStates;
    }

    /// <summary>Leader and role, if one of them changed.</summary>
    public SoftState? SoftState { get; internal init; }

    /// <summary>The hard state to write, if it changed.</summary>
    public HardState? HardState { get; internal init; }

    /// <summary>
    /// The restriction to keep on disk from now on, if it changed. It must not be written before <see cref="HardState"/>; written later, or
    /// lost, it only restricts for longer.
    /// </summary>
    public VoteRestriction? VoteRestriction { get; internal init; }

    /// <summary>The entries to write. They replace stored entries of the same or a higher index.</summary>
    public ReadOnlyMemory<Entry> Entries { get; internal init; }

    /// <summary>The snapshot to install, if there is one; it replaces the whole log.</summary>
    public Snapshot? Snapshot { get; internal init; }

    /// <summary>The entries to apply, in order and without gaps.</summary>
    public ReadOnlyMemory<Entry> CommittedEntries { get; internal init; }

    /// <summary>Messages to send.</summary>
    public ReadOnlySpan<RaftMessage> Messages => CollectionsMarshal.AsSpan(_messages);

    /// <summary>Reads that may be answered once their index is applied.</summary>
    public ReadOnlySpan<ReadState> ReadStates => CollectionsMarshal.AsSpan(_readStates);

    /// <summary>
    /// Whether what is written must be on the disk before it counts: if there are entries, or the term or the vote changed.
    /// A commit index alone may be lost.
    /// </summary>
    public bool MustSync { get; internal init; }
}

/// <summary>State that is reported but need not be stored.</summary>
/// <param name="Leader">The leader as this replica knows it; 0 for none.</param>
/// <param name="Role">The role of this replica.</param>
/// <param name="IsQuiesced">
/// The leader has put the group to sleep, and this follower has the same log and has applied all of it: <see cref="RaftNode.TryHibernate"/> may be called.
/// </param>
public readonly record struct SoftState(ulong Leader, RaftRole Role, bool IsQuiesced = false);

/// <summary>The part a replica plays at the moment.</summary>
public enum RaftRole : byte
{
    /// <summary>Answers leaders and candidates.</summary>
    Follower,

    /// <summary>Asks for votes in its current term.</summary>
    Candidate,

    /// <summary>Replicates its log to the others.</summary>
    Leader,

    /// <summary>Asks whether it would get the votes, before it raises its term.</summary>
    PreCandidate,
}
