using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Bayou.Raft;
using Bayou.Storage;

namespace Bayou.Replication;

/// <summary>
/// A replica's journal writes that are not yet reported durable, in order. A new commit index alone is not worth a sync, as a leader supplies it again after a
/// restart: it waits for the next write.
/// </summary>
internal sealed class JournalFeed(Replica replica, ISiloStore store, HardState stored)
{
    private readonly Queue<JournalCompletion> _underWay = new();
    private readonly Stack<JournalCompletion> _idle = new();
    private readonly List<JournalEntry> _unapplied = [];

    private JournalCompletion? _newest;
    private HardState _hardState = stored;
    private bool _isWritten = true;

    /// <summary>The latest run of entries that need no sync, and how many messages of that run are not written yet.</summary>
    private (ulong First, ulong Last, int Messages) _excused;

    public bool IsIdle => _underWay.Count == 0;

    /// <summary>Lets newly proposed entries count as stored once they are written to the operating system, without a sync.</summary>
    public void Excuse(ulong first, int count, int messages) =>
        _excused = (first == _excused.Last + 1 ? _excused.First : first, first + (ulong)count - 1, _excused.Messages + messages);

    /// <summary>Queues what a <see cref="MessageKind.StorageAppend"/> asks for.</summary>
    public void Write(in RaftMessage message, StoredSnapshot? snapshot)
    {
        var completion = NewCompletion();
        completion.Entries = message.Entries;
        completion.Snapshot = message.Snapshot;
        completion.HardState = message.HardState;
        completion.Responses = message.Responses;
        completion.NeedsDisk = ChangesVote(message.HardState) || snapshot is not null
            || (!message.Entries.IsEmpty && !TrySkipSync(completion.Write, message.Entries.Span));
        Queue(completion);
        if (completion.NeedsDisk)
        {
            Append(completion.Write, message.Entries.Span, snapshot);
        }
    }

    /// <summary>
    /// Writes the commit index, if it moved since the last write. Needed after a membership change: a replica that forgot that the change is complete would ask
    /// former voters, which may be gone for good, to elect a leader.
    /// </summary>
    public void WriteCommit()
    {
        if (!_isWritten)
        {
            WriteState();
        }
    }

    /// <summary>Writes the current term, vote and commit index, so that the next checkpoint includes the group.</summary>
    public void WriteState()
    {
        _isWritten = false;
        var completion = NewCompletion();
        completion.NeedsDisk = true;
        Queue(completion);
        Append(completion.Write, [], snapshot: null);
    }

    /// <summary>Lets a restriction take effect with the newest write. False if nothing is under way.</summary>
    public bool TryDefer(VoteRestriction restriction)
    {
        if (IsIdle)
        {
            return false;
        }

        _newest!.Restriction = restriction;
        return true;
    }

    /// <summary>Takes the oldest write if it needs no disk: all writes before it are durable, so it is complete too.</summary>
    public bool TryTakeDue([NotNullWhen(true)] out JournalCompletion? completion) =>
        _underWay.TryPeek(out completion) && !completion.NeedsDisk && _underWay.TryDequeue(out completion);

    /// <summary>Removes the oldest write, which has become durable.</summary>
    public void Complete(JournalCompletion completion)
    {
        if (_underWay.Dequeue() != completion)
        {
            throw new InvalidOperationException($"The journal completed writes of group {replica.Group} out of order.");
        }
    }

    public void Recycle(JournalCompletion completion)
    {
        completion.Clear();
        _idle.Push(completion);
    }

    /// <summary>
    /// Rewrites into the current journal file what a restart needs: the <paramref name="durable"/> entries, and the writes under way, which may have gone into
    /// the previous file. This must be a single write: a power cut between two writes would leave the log ending earlier than was already acknowledged.
    /// </summary>
    public void WriteAgain(ReadOnlySpan<Entry> durable)
    {
        var again = new JournalWrite { Group = replica.Group };
        Copy(durable, again.Entries);
        foreach (var completion in _underWay)
        {
            Follow(again, completion.Write);
        }

        if (again.Entries.Count > 0 || again.HardState is not null || again.Snapshot is not null)
        {
            store.Append(again);
        }
    }

    private JournalCompletion NewCompletion() => _idle.TryPop(out var completion) ? completion : new JournalCompletion(replica);

    private void Queue(JournalCompletion completion)
    {
        _underWay.Enqueue(completion);
        _newest = completion;
    }

    /// <summary>Records a hard state; true if the term or the vote changed.</summary>
    private bool ChangesVote(HardState? hardState)
    {
        if (hardState is not { } next)
        {
            return false;
        }

        var before = _hardState;
        _hardState = next;
        _isWritten = false;
        return (before.Term, before.Vote) != (next.Term, next.Vote);
    }

    private bool TrySkipSync(JournalWrite write, ReadOnlySpan<Entry> entries)
    {
        (var messages, _excused.Messages) = (_excused.Messages, 0);
        if (entries[^1].Index > _excused.Last || entries[0].Index < _excused.First || store.Files is not { } files)
        {
            return false;
        }

        Copy(entries, write.Entries);
        if (files.TryAppendUnsynced(write, messages))
        {
            return true;
        }

        write.Entries.Clear();
        return false;
    }

    private void Append(JournalWrite write, ReadOnlySpan<Entry> entries, StoredSnapshot? snapshot)
    {
        write.Snapshot = snapshot;
        if (!_isWritten)
        {
            write.HardState = new StoredHardState(_hardState.Term, _hardState.Vote, _hardState.Commit);
            _isWritten = true;
        }

        Copy(entries, write.Entries);
        if (replica.Messages is { } messages && messages.IsWorthPlanning(write) && TryListUnapplied())
        {
            messages.PlanFrames(CollectionsMarshal.AsSpan(_unapplied), write);
        }

        _unapplied.Clear();
        store.Append(write);
    }

    /// <summary>
    /// Lists the commands after the applied index, durable or under way. False if the places of their frames are uncertain: entries or a snapshot are about
    /// to replace others, or a command may seal a segment.
    /// </summary>
    private bool TryListUnapplied()
    {
        var index = replica.AppliedIndex;
        if (!TryList(replica.Unapplied().Span, ref index))
        {
            return false;
        }

        foreach (var completion in _underWay)
        {
            if (completion.Snapshot is not null || !TryList(completion.Entries.Span, ref index))
            {
                return false;
            }
        }

        return true;
    }

    private bool TryList(ReadOnlySpan<Entry> entries, ref ulong index)
    {
        foreach (ref readonly var entry in entries)
        {
            var isCommand = !entry.IsConfChange && !entry.Data.IsEmpty;
            if (entry.Index != ++index || (isCommand && replica.MaySeal(entry.Data.Span)))
            {
                return false;
            }

            if (isCommand)
            {
                _unapplied.Add(ToStored(entry));
            }
        }

        return true;
    }

    /// <summary>Merges a later write into an earlier one, which then has the effect of both.</summary>
    private static void Follow(JournalWrite write, JournalWrite later)
    {
        write.HardState = later.HardState ?? write.HardState;
        if (later.Snapshot is { } snapshot)
        {
            write.Snapshot = snapshot;
            write.Entries.Clear();
        }

        if (later.Entries is [var first, ..])
        {
            write.Entries.RemoveAll(entry => entry.Index >= first.Index);
            write.Entries.AddRange(later.Entries);
        }
    }

    private static void Copy(ReadOnlySpan<Entry> entries, List<JournalEntry> target)
    {
        foreach (ref readonly var entry in entries)
        {
            target.Add(ToStored(entry));
        }
    }

    private static JournalEntry ToStored(in Entry entry) => new(entry.Index, entry.Term, (byte)entry.Kind, entry.Data);
}

/// <summary>One journal append of a replica, with the responses to deliver once it and all earlier appends are durable.</summary>
internal sealed class JournalCompletion : ReplicaTask
{
    public JournalCompletion(Replica replica)
        : base(replica) => Write = new JournalWrite { Group = replica.Group, Completed = OnDurable, State = this };

    public JournalWrite Write { get; }

    public ReadOnlyMemory<Entry> Entries { get; set; }

    /// <summary>The leader's snapshot that this write installs, if any.</summary>
    public Snapshot? Snapshot { get; set; }

    /// <summary>Term, vote and commit index after the write; null if none of them changes.</summary>
    public HardState? HardState { get; set; }

    /// <summary>Whether there is anything to write that must not be lost.</summary>
    public bool NeedsDisk { get; set; }

    public IReadOnlyList<RaftMessage> Responses { get; set; } = [];

    /// <summary>Restriction of the replica's vote once the write is durable; null if that does not change.</summary>
    public VoteRestriction? Restriction { get; set; }

    public override bool MayOvertake => true;

    /// <summary>Resets the completion for reuse.</summary>
    public void Clear()
    {
        Write.Clear();
        Entries = default;
        Snapshot = null;
        HardState = null;
        NeedsDisk = false;
        Responses = [];
        Restriction = null;
    }

    protected override void Run() => Replica.OnDurable(this);

    /// <summary>Only queues the completion: the workers run when the store reports that its whole batch is complete.</summary>
    private void OnDurable(JournalWrite write) => Replica.Enqueue(this);
}
