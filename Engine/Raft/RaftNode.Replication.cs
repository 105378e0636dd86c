using Bayou.Raft.Log;
using Bayou.Raft.Replication;

namespace Bayou.Raft;

// What the leader sends: appends, snapshots and heartbeats.
public sealed partial class RaftNode
{
    /// <summary>Whether entries were proposed that the next <see cref="Ready"/> is to send.</summary>
    private bool _hasUnsentProposals;

    /// <summary>A replica could not be reached: messages to it were probably lost.</summary>
    public void ReportUnreachable(ulong replica)
    {
        if (Role != RaftRole.Leader || _progress.Find(replica) is not { } follower)
        {
            return;
        }

        // Entries that were sent ahead may be lost; find out where the follower is.
        if (follower.State == ProgressState.Replicate)
        {
            follower.BecomeProbe();
        }

        _observer?.OnUnreachable(this, follower);
    }

    /// <summary>
    /// Reports the result of the snapshot for a replica. Until this is called, or the replica is heard to have caught up, it is sent nothing.
    /// </summary>
    public void ReportSnapshot(ulong replica, bool isInstalled)
    {
        if (Role != RaftRole.Leader || _progress.Find(replica) is not { State: ProgressState.Snapshot } follower)
        {
            return;
        }

        if (!isInstalled)
        {
            follower.AbandonSnapshot();
        }

        follower.BecomeProbe();

        // If the snapshot is installed, the follower's answer is on the way; if not, the next heartbeat is soon enough for another try.
        follower.PauseFlow();
    }

    /// <summary>
    /// Whether a member has everything that is committed and takes entries as they come, as seen by this leader: whether a learner may be given
    /// a vote without holding up commits. False for strangers, and on a replica that does not lead.
    /// </summary>
    public bool IsCaughtUp(ulong replica) =>
        Role == RaftRole.Leader
        && _progress.Find(replica) is { State: ProgressState.Replicate } member
        && member.MatchIndex >= _log.Committed;

    private void BroadcastAppend()
    {
        foreach (var member in _progress.Members)
        {
            if (member.Id != Id)
            {
                TrySendAppend(member, isSentEmpty: true);
            }
        }
    }

    /// <summary>Sends all that was proposed since the last <see cref="Ready"/>, in as few appends as hold it.</summary>
    private void BroadcastProposals()
    {
        if (_hasUnsentProposals && Role == RaftRole.Leader)
        {
            foreach (var member in _progress.Members)
            {
                SendEntries(member);
            }
        }

        _hasUnsentProposals = false;
    }

    private void BroadcastCommit()
    {
        foreach (var member in _progress.Members)
        {
            if (member.Id != Id)
            {
                SendCommit(member);
            }
        }
    }

    /// <summary>Tells a follower the commit index, together with entries if it lacks some. Only a probe needs an answer to that.</summary>
    private void SendCommit(Progress follower) =>
        TrySendAppend(follower, isSentEmpty: true, isCommitNotice: _options.CoalesceMessages && follower.State == ProgressState.Replicate);

    /// <summary>Sends a follower the entries that it lacks, as far as its window allows.</summary>
    private void SendEntries(Progress member)
    {
        while (member.Id != Id && TrySendAppend(member, isSentEmpty: false))
        {
        }
    }

    private void BroadcastHeartbeat()
    {
        foreach (var member in _progress.Members)
        {
            if (member.Id == Id)
            {
                continue;
            }

            // A follower must not commit beyond what is known to match there.
            var commit = Math.Min(member.MatchIndex, _log.Committed);
            Send(new RaftMessage
            {
                Kind = MessageKind.Heartbeat,
                To = member.Id,
                Commit = commit,
                Context = _reads.LastPosition,
            });
            member.OnCommitSent(commit);
        }
    }

    /// <summary>
    /// Sends what the follower lacks as far as its window allows, or nothing. An append without entries still tells the commit index;
    /// it is sent only if <paramref name="isSentEmpty"/>, and asks for no answer if <paramref name="isCommitNotice"/>. True if a message went out.
    /// </summary>
    private bool TrySendAppend(Progress follower, bool isSentEmpty, bool isCommitNotice = false)
    {
        if (follower.IsPaused)
        {
            return false;
        }

        var previous = follower.NextIndex - 1;
        if (!_log.TryGetTerm(previous, out var previousTerm))
        {
            return TrySendSnapshot(follower);
        }

        // Behind entries that the follower has not answered yet, only an empty append is sent: its answer shows whether they have arrived.
        ReadOnlyMemory<Entry> entries = default;
        var mayCarry = follower.State == ProgressState.Replicate ? !follower.IsWindowFull : !follower.IsProbed;
        var isCompacted = mayCarry && !_log.TryRead(follower.NextIndex, _options.MaxEntriesBytesPerMessage, out entries);
        if (entries.IsEmpty && !isSentEmpty)
        {
            return false;
        }

        if (isCompacted)
        {
            return TrySendSnapshot(follower);
        }

        Send(new RaftMessage
        {
            Kind = MessageKind.Append,
            To = follower.Id,
            Index = previous,
            LogTerm = previousTerm,
            Entries = entries,
            Commit = _log.Committed,
            IsCommitNotice = isCommitNotice && entries.IsEmpty,
        });
        follower.OnSent(entries.Length, RaftLog.DataBytesOf(entries.Span), _log.Committed);
        return true;
    }

    private bool TrySendSnapshot(Progress follower)
    {
        // Snapshots are large, and a follower that has not been heard from lately would not receive one.
        if (!follower.IsRecentlyActive || _log.Snapshot is not { } snapshot)
        {
            return false;
        }

        if (snapshot.Index + 1 < FirstIndex)
        {
            throw new RaftInvariantException($"The snapshot at {snapshot.Index} does not reach the first entry {FirstIndex}.");
        }

        _observer?.OnSnapshotSending(this, snapshot, follower);
        follower.BecomeSnapshot(snapshot.Index);
        _observer?.OnSnapshotSent(this, follower);
        Send(new RaftMessage { Kind = MessageKind.Snapshot, To = follower.Id, Snapshot = snapshot });
        return true;
    }
}
