using Bayou.Records;

namespace Bayou.Storage.Journal;

/// <summary>
/// Rebuilds one group during recovery, from the checkpoint and then record by record. It keeps a gapless log that the replica had at some moment, and what
/// is known of entries beyond that log.
/// <para>
/// After a loss of unknown content, a suffix of the log may have been replaced unseen. A later entry rules that out if it has the same term as its
/// predecessor here: the leader of that term wrote both, so the logs agree up to them.
/// </para>
/// </summary>
internal sealed class GroupReplay(GroupId group)
{
    private readonly List<JournalEntry> _entries = [];

    /// <summary>Indexes of the entries whose data are still a <see cref="FrameReference"/>.</summary>
    private readonly HashSet<ulong> _references = [];
    private StoredHardState _hardState;
    private ulong _soundCommit;
    private GroupFault? _carried;
    private (ulong Term, ulong Index) _beyond;
    private bool _isUnproven;
    private bool _mayLackEntries;
    private bool _mayLackHardState;

    public GroupReplay(CheckpointGroup stored)
        : this(stored.Group.Group)
    {
        _hardState = stored.Group.HardState;
        _soundCommit = _hardState.Commit;
        _carried = stored.Group.Fault;
        (AppliedIndex, AppliedTerm, State, Channel) = (stored.Group.AppliedIndex, stored.Group.AppliedTerm, stored.Group.State, stored.Channel);
    }

    public ulong AppliedIndex { get; private set; }

    public ulong AppliedTerm { get; private set; }

    public ReadOnlyMemory<byte> State { get; private set; }

    public ChannelManifest Channel { get; private set; } = ChannelManifest.Empty;

    /// <summary>Range of entries that a checkpoint must have journaled again.</summary>
    public DirtyGroup Dirty => _entries.Count == 0 ? default : new DirtyGroup(_entries[0].Index, _entries[^1].Index, Deleted: false);

    /// <summary>Whether the journal showed a loss that its later records do not make up for.</summary>
    public bool HasNewFault => IsLogUnsound || _mayLackEntries || _mayLackHardState;

    private bool IsLogUnsound => _isUnproven || _beyond != default;

    private ulong LastIndex => AppliedIndex + (ulong)_entries.Count;

    /// <summary>
    /// Adds an entry, replacing all with the same or a higher index. An entry behind a gap only shows that there were more. During a checkpoint an entry may
    /// come before those below it are journaled again, so a gap counts only if it is still there at the end.
    /// </summary>
    public void Add(in JournalEntry entry, bool isReference = false)
    {
        if (entry.Index <= AppliedIndex)
        {
            // The checkpoint covers this entry. The entries read so far have higher indexes, so it has replaced them.
            _entries.Clear();
            _beyond = default;
            return;
        }

        if (entry.Index <= LastIndex + 1)
        {
            var follows = Follows(entry);
            CutFrom(entry.Index);
            if (follows)
            {
                _entries.Add(entry);
                _references.Remove(entry.Index);
                if (isReference)
                {
                    _references.Add(entry.Index);
                }

                (_beyond, _isUnproven, _mayLackEntries) = (default, false, false);
                return;
            }
        }

        Know(entry.Term, entry.Index);
    }

    /// <summary>Adds an entry that was never synced, if it is the next one. A leader's first entry is synced, so it has the last one's term.</summary>
    public bool TryContinue(in JournalEntry entry)
    {
        if (entry.Index != LastIndex + 1 || entry.Term != (_entries.Count == 0 ? AppliedTerm : _entries[^1].Term) || HasNewFault || _carried is not null)
        {
            return false;
        }

        _entries.Add(entry);
        return true;
    }

    public void Set(StoredHardState state)
    {
        _hardState = state;
        _mayLackHardState = false;
        if (!IsLogUnsound)
        {
            _soundCommit = state.Commit;
        }
    }

    /// <summary>
    /// Replaces references by the data that <paramref name="follow"/> finds; the log ends where it finds none. Called after the whole journal was read, since
    /// the frame of an entry that was replaced may have been written over.
    /// </summary>
    public void FollowReferences(Func<FrameReference, ReadOnlyMemory<byte>?> follow)
    {
        for (var i = 0; i < _entries.Count; i++)
        {
            var entry = _entries[i];
            if (!_references.Contains(entry.Index))
            {
                continue;
            }

            if (follow(FrameReference.Read(entry.Index, entry.Data.Span)) is { } data)
            {
                _entries[i] = entry with { Data = data };
            }
            else
            {
                Know(_entries[^1].Term, _entries[^1].Index);
                CutFrom(entry.Index);
            }
        }
    }

    /// <summary>Replaces the group's log with a snapshot, and its state too unless the checkpoint is at least as new.</summary>
    public void Install(StoredSnapshot snapshot)
    {
        _entries.Clear();
        if (snapshot.Index > AppliedIndex)
        {
            (AppliedIndex, AppliedTerm, State, Channel) = (snapshot.Index, snapshot.Term, snapshot.State, snapshot.Channel);
            (_beyond, _isUnproven, _mayLackEntries) = (default, false, false);
        }
    }

    /// <summary>Keeps a journaled fault. Later records were written by a replica that knew of the fault, so no record clears it; only the owner does.</summary>
    public void Carry(GroupFault fault)
    {
        _carried = fault;
        _hardState = _hardState with { Commit = Math.Min(_soundCommit, LastIndex) };
        (_beyond, _isUnproven, _mayLackEntries, _mayLackHardState) = (default, false, false, false);
    }

    /// <summary>Accounts for a lost write that is known from its batch's directory.</summary>
    public void Lose(in DirectoryEntry write)
    {
        if (write.LastIndex > AppliedIndex)
        {
            if (write.Has(JournalRecordKind.Entry))
            {
                CutFrom(write.FirstIndex);
            }

            Know(write.LastTerm, write.LastIndex);
            _isUnproven |= write.Has(JournalRecordKind.Snapshot);
        }

        _mayLackHardState |= write.Has(JournalRecordKind.HardState) || write.Has(JournalRecordKind.Fault);
        _mayLackEntries |= write.Has(JournalRecordKind.Fault);
    }

    /// <summary>Notes that writes of unknown groups are lost, so this group may be affected.</summary>
    public void LoseUnknown() => _isUnproven = _mayLackEntries = _mayLackHardState = true;

    public RecoveredGroup ToRecovered()
    {
        var fault = Fault();
        return new RecoveredGroup
        {
            Group = group,
            HardState = fault is null ? _hardState : _hardState with { Commit = Math.Min(_soundCommit, LastIndex) },
            AppliedIndex = AppliedIndex,
            AppliedTerm = AppliedTerm,
            State = State,
            Entries = _entries,
            Fault = fault,
        };
    }

    private GroupFault? Fault()
    {
        var last = LastIndex == AppliedIndex ? (AppliedTerm, AppliedIndex) : (_entries[^1].Term, _entries[^1].Index);
        var carried = (Term: _carried?.KnownTerm ?? 0, Index: _carried?.KnownIndex ?? 0);

        // Once the log has grown past the lost entries, they are no longer missing.
        var isCarried = _carried is not null && (_carried.MayLackEntries || _carried.MayLackHardState || carried.CompareTo(last) > 0);
        if (!HasNewFault && !isCarried)
        {
            return null;
        }

        var known = new[] { last, _beyond, carried }.Max();
        return new GroupFault
        {
            KnownTerm = known.Item1,
            KnownIndex = known.Item2,
            MayLackEntries = _mayLackEntries || _carried is { MayLackEntries: true },
            MayLackHardState = _mayLackHardState || _carried is { MayLackHardState: true },
        };
    }

    private bool Follows(in JournalEntry entry) =>
        !_isUnproven || entry.Index == AppliedIndex + 1 || _entries[(int)(entry.Index - AppliedIndex) - 2].Term == entry.Term;

    private void CutFrom(ulong index)
    {
        var keep = index <= AppliedIndex ? 0 : (int)Math.Min(index - AppliedIndex - 1, (ulong)_entries.Count);
        _entries.RemoveRange(keep, _entries.Count - keep);
    }

    private void Know(ulong term, ulong index)
    {
        if (_beyond.CompareTo((term, index)) < 0)
        {
            _beyond = (term, index);
        }
    }
}

/// <summary>Journaled range of a group since a checkpoint began: the lowest index, and the index written last (0 for none).</summary>
internal record struct DirtyGroup(ulong LowestIndex, ulong LastIndex, bool Deleted)
{
    /// <summary>Whether a snapshot from another replica was journaled, which names segment files.</summary>
    public bool HasSnapshot { get; private set; }

    /// <summary>First sequence of the oldest segment that the journal may refer to; 0 for none.</summary>
    public ulong FirstReferenced { get; private set; }

    public void Refer(ulong segment) => FirstReferenced = FirstReferenced == 0 ? segment : Math.Min(FirstReferenced, segment);

    public void Add(JournalWrite write)
    {
        Deleted = (Deleted && !write.GroupCreated) || write.GroupDeleted || write.Quarantine != 0;
        if (write.Snapshot is { } snapshot)
        {
            // A snapshot replaces the whole log.
            (LowestIndex, LastIndex) = (1, snapshot.Index);
            HasSnapshot |= !write.GroupCreated;
        }

        if (write.Entries.Count > 0)
        {
            var first = write.Entries[0].Index;
            LowestIndex = LowestIndex == 0 ? first : Math.Min(LowestIndex, first);
            LastIndex = write.Entries[^1].Index;
        }
    }
}
