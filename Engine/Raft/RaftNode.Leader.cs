using Bayou.Raft.Replication;

namespace Bayou.Raft;

// §5.3 and §5.4.2 from the leader's side: learn how far the followers are, commit, and send them what they lack.
public sealed partial class RaftNode
{
    private void TickLeader(ulong renewal)
    {
        _heartbeatElapsed++;
        _electionElapsed++;
        if (_electionElapsed >= _options.ElectionTicks)
        {
            _electionElapsed = 0;
            if (_options.CheckQuorum)
            {
                CheckQuorum();
            }

            // A successor that does not take over within an election timeout has failed; proposals are taken again.
            TransferTarget = 0;
        }

        if (Role == RaftRole.Leader && _heartbeatElapsed >= _options.HeartbeatTicks)
        {
            _heartbeatElapsed = 0;
            if (renewal != 0 && _log.Matches(_log.Committed, Term) && !_members.IsSingleVoter)
            {
                ConfirmRead(new ReadRequest(Id, renewal));
            }
            else
            {
                BroadcastHeartbeat();
            }
        }
    }

    private void StepLeader(in RaftMessage message)
    {
        switch (message.Kind)
        {
            case MessageKind.Propose:
                Propose(message.Entries);
                return;
            case MessageKind.ReadIndex:
                OnReadRequest(new ReadRequest(message.From, message.Context));
                return;
            case MessageKind.TransferLeader:
                HandOver(message.Context);
                return;
        }

        if (_progress.Find(message.From) is not { } follower)
        {
            return;
        }

        switch (message.Kind)
        {
            case MessageKind.AppendResponse when message.IsRejected:
                OnRejected(follower, message);
                break;
            case MessageKind.AppendResponse:
                OnAccepted(follower, message.Index);
                break;
            case MessageKind.HeartbeatResponse:
                OnHeartbeatAnswered(follower, message);
                break;
        }
    }

    private void OnRejected(Progress follower, in RaftMessage message)
    {
        follower.IsRecentlyActive = true;
        _observer?.OnRejection(this, message);

        // The follower says where its log may match, and the term it has there. Our entries after the last one of at most that term
        // cannot match it either, which skips the rest of a term in one step on this side too.
        var next = message.LogTerm > 0
            ? _log.FindMatchAtMost(message.RejectHint, message.LogTerm).Index
            : message.RejectHint;
        if (message.IsDamaged && message.RejectHint < follower.MatchIndex)
        {
            // The follower lost entries. Its earlier acknowledgements were valid at the time, but now nothing is known about its log.
            follower.StartOver(next + 1);
        }
        else if (!follower.TryRetreat(message.Index, next))
        {
            return;
        }

        _observer?.OnProgressRetreated(this, follower);
        if (follower.State == ProgressState.Replicate)
        {
            follower.BecomeProbe();
        }

        TrySendAppend(follower, isSentEmpty: true);
    }

    private void OnAccepted(Progress follower, ulong index)
    {
        follower.IsRecentlyActive = true;
        var isProbeAnswered = follower.State == ProgressState.Probe && follower.MatchIndex == index;
        if (!follower.TryAdvance(index) && !isProbeAnswered)
        {
            return;
        }

        switch (follower.State)
        {
            case ProgressState.Probe:
                follower.BecomeReplicate();
                break;
            case ProgressState.Snapshot when follower.MatchIndex + 1 >= FirstIndex:
                // The follower has reached our first entry, by this snapshot or otherwise, so appends can resume.
                _observer?.OnSnapshotRecovered(this, follower);
                follower.BecomeProbe();
                follower.BecomeReplicate();
                break;
            case ProgressState.Replicate:
                follower.FreeInflightUpTo(index);
                break;
        }

        if (TryCommit())
        {
            ReleaseDeferredReads();
            BroadcastCommit();
        }
        else if (follower.Id != Id && follower.CanLearnCommit(_log.Committed))
        {
            SendCommit(follower);
        }

        // The answer made room in the window.
        SendEntries(follower);

        if (follower.Id == TransferTarget && follower.MatchIndex == LastIndex)
        {
            TellToCampaign(follower.Id);
        }
    }

    private void OnHeartbeatAnswered(Progress follower, in RaftMessage message)
    {
        follower.IsRecentlyActive = true;
        follower.ResumeFlow();
        if (follower.MatchIndex < LastIndex || follower.State == ProgressState.Probe)
        {
            TrySendAppend(follower, isSentEmpty: true);
        }

        OnReadsConfirmed(message.From, message.Context);
    }

    /// <summary>§5.4.2: counting replicas commits only entries of the current term; earlier entries are committed with them.</summary>
    private bool TryCommit()
    {
        var index = Deciders.CommittedIndex(_progress);
        if (index <= _log.Committed || !_log.Matches(index, Term))
        {
            return false;
        }

        _log.CommitTo(index);
        return true;
    }

    private void CheckQuorum()
    {
        if (Deciders.Decide(new ProgressTable.Activity(_progress)) != Quorum.VoteResult.Won)
        {
            _observer?.OnQuorumLost(this);
            BecomeFollower(Term, leader: 0);
        }

        foreach (var member in _progress.Members)
        {
            if (member.Id != Id)
            {
                member.IsRecentlyActive = false;
            }
        }
    }
}
