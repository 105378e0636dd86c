using System.Runtime.InteropServices;
using Bayou.Raft;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Replication.Repair;
using Bayou.Replication.Snapshots;
using Bayou.Storage;

namespace Bayou.Replication;

/// <summary>
/// A replica that is awake: drives a <see cref="RaftNode"/> with incoming messages and proposals, gives its entries to the journal and its messages to the
/// other silos, and applies committed entries. Runs on the group's worker. A proposer is answered only after its entry is durable on a quorum and applied,
/// unless it has asked for less.
/// </summary>
internal sealed partial class AwakeReplica
{
    private readonly Replica _replica;
    private readonly ReplicaServices _services;
    private readonly ReplicaPosition _position;
    private readonly IReplicatedStateMachine _machine;
    private readonly ReplicaLog _log;
    private readonly RaftNode _node;
    private readonly ProposalQueue _proposals = new();
    private readonly JournalFeed _journal;
    private readonly EntryApplier _applier;

    /// <summary>Answers for the proposers of the entries that are being applied.</summary>
    private readonly List<object?> _results = [];
    private readonly IdleClock _idle;
    private readonly SnapshotPull _pull;
    private readonly LogRecovery _recovery;
    private readonly LostMajority _lost;
    private readonly SegmentRepair _repair;
    private readonly ReadBarriers _reads;
    private readonly LeaderDuties _duties;
    private readonly VoterWatch _voters;
    private readonly Campaigns _campaigns;
    private readonly List<Proposal> _due = [];
    private readonly List<ReadOnlyMemory<byte>> _commands = [];
    private ulong _electedTerm;
    private ulong _leadingTerm;
    private ulong _knownLeader;

    /// <summary>Wakes a replica; <paramref name="asleep"/> is the node as it went to sleep, null for one that was not asleep.</summary>
    public AwakeReplica(
        Replica replica, ReplicaServices services, ReplicaPosition position, IReplicatedStateMachine machine,
        MemoryLog entries, MembershipPool memberships, HibernatedNode? asleep)
    {
        _replica = replica;
        _services = services;
        _position = position;
        _machine = machine;
        _log = new ReplicaLog(entries, CaptureSnapshot);
        _journal = new JournalFeed(replica, services.Store, position.HardState);
        _applier = new EntryApplier(replica, services, position, machine);
        _idle = new IdleClock(services.Options.Tick * services.Options.HibernateTicks, services.Now);
        _pull = new SnapshotPull(replica, services);
        _recovery = new LogRecovery(replica, services);
        _lost = new LostMajority(replica, services, _recovery);
        _repair = new SegmentRepair(replica, services);
        _reads = new ReadBarriers(services);
        var options = OptionsFor(replica, services, position, memberships);
        _node = asleep is { } state ? RaftNode.Wake(state, options, _log) : new RaftNode(options, _log);
        _voters = new VoterWatch(_node, replica, services);
        _campaigns = new Campaigns(_node, replica, services);
        _duties = new LeaderDuties(replica, services, position, _node, _repair);
        if (_node.Role == RaftRole.Leader)
        {
            _electedTerm = _node.Term;
            BeginLeading();
        }
    }

    public RaftNode Node => _node;

    /// <summary>Whether this replica leads and has applied all entries of earlier terms, so that it may propose.</summary>
    public bool IsLeading => _leadingTerm != 0 && _leadingTerm == _node.Term && _node.Role == RaftRole.Leader;

    /// <summary>Whether the replica fetches the segments of its leader's snapshot.</summary>
    public bool IsFetching => _pull.IsUnderWay;

    /// <summary>The name of the silo that leads, as far as it is known here.</summary>
    public string? LeaderName => _node.Leader == 0 ? null : _services.Peers.Current.NameOf(new ReplicaId(_node.Leader).Silo);

    /// <summary>Queues a proposal, or fails it if the replica cannot take it, naming the silo to try instead if one is known.</summary>
    public void Admit(Proposal proposal)
    {
        if (_node.Leader != 0 && _node.Leader != _node.Id)
        {
            proposal.Fail(ProposalQueue.NotLeader(LeaderName));
            return;
        }

        if (_services.Store.IsAway)
        {
            proposal.Fail(ProposalQueue.NoStore());
            return;
        }

        if (!_voters.IsQuorumAlive)
        {
            proposal.Fail(ProposalQueue.NoQuorum());
            return;
        }

        if (_node.Leader == 0 && !_voters.IsVoter)
        {
            // This replica has no vote, so it cannot start an election. A log status request wakes a voter, which can.
            var other = _voters.AnyOther;
            if (other is { } voter)
            {
                _recovery.Ask(_node, voter);
            }

            proposal.Fail(ProposalQueue.NotLeader(other is { Silo: var silo } ? _services.Peers.Current.NameOf(silo) : null));
            return;
        }

        proposal.Deadline = _services.Now + _services.Options.ProposalTimeout.Ticks;
        _proposals.Add(proposal);
        _campaigns.OnDemand();
    }

    /// <summary>Takes a command of the state machine, also without a quorum or a store: either may return within the term.</summary>
    public void AdmitOwn(Proposal proposal)
    {
        if (IsLeading)
        {
            _proposals.AddOwn(proposal);
        }
    }

    /// <summary>Queues a linearizable read.</summary>
    public void Admit(ReadBarrier barrier)
    {
        _replica.Lease.IsWanted |= barrier.KeepsLease;
        _reads.Add(barrier, _node);
        _campaigns.OnDemand();
    }

    public void Step(in RaftMessage message)
    {
        if (message is { Kind: MessageKind.Heartbeat, Context: not 0 } && message.Term >= _node.Term)
        {
            _replica.Promise.Renew(_services.Now + _services.Options.SuspectAfter.Ticks);
        }
        else if (message.Kind is MessageKind.Vote or MessageKind.PreVote && _replica.Promise.TryHold(message, _services.Now))
        {
            return;
        }

        if (message.Kind == MessageKind.Snapshot && message.Term >= _node.Term && message.Snapshot!.Index > _node.CommitIndex)
        {
            // The Raft node gets the snapshot only after all its segments have been fetched.
            _repair.Cancel();
            Pull(message);
        }
        else
        {
            _node.Step(message);
        }
    }

    public void Tick()
    {
        if (_services.Store.IsAway)
        {
            ReleaseProposers();
        }
        else
        {
            TickNode();
        }

        if (!IsSureOfALeader)
        {
            _proposals.Expire(_services.Now);
            _reads.Expire();
        }

        _pull.Tick();
        _recovery.Tick(_node);
        _lost.Tick(_node);
        _repair.Tick(_node, _pull.IsUnderWay);
        _reads.Tick(_node);
        _campaigns.Tick();
        if (_node.Role == RaftRole.Leader)
        {
            _duties.TickSnapshots();
        }

        if (IsLeading)
        {
            _replica.Guard(_machine, static machine => machine.OnTick());
            _duties.Tick(_lost.Dropped);
        }
    }

    /// <summary>Puts the node to sleep if it has been idle for long enough. A leader must be woken again after <paramref name="due"/>.</summary>
    public bool TryRest(out HibernatedNode asleep, out TimeSpan? due)
    {
        (asleep, due) = (default, null);
        var isBusy = !_proposals.IsEmpty || !_reads.IsEmpty || !_journal.IsIdle || _pull.IsUnderWay || _repair.IsNeeded || _campaigns.IsPending
            || _replica.Promise.HasHeld || (IsLeading && (_replica.NeedsMembers || _machine.IsGettingReady));
        if (!_idle.Tick(_node, isBusy, _services.Now) || !_node.TryHibernate(out asleep))
        {
            return false;
        }

        // A leader's last messages put the followers to sleep.
        while (_node.HasReady)
        {
            Handle(_node.TakeReady());
        }

        try
        {
            due = IsLeading ? _machine.UntilDue() : null;
            _machine.OnFollowing();
        }
        catch (Exception exception) when (_replica.Survives(exception))
        {
            _replica.Stop(exception);
        }

        return true;
    }

    /// <summary>The silo that led the group is dead.</summary>
    public void OnLeaderLost() => _campaigns.OnLeaderLost();

    /// <summary>A silo has restarted: messages that were on their way to it are lost.</summary>
    public void OnPeerRestarted(SiloNumber silo)
    {
        foreach (var member in _node.Members.ToArray())
        {
            if (new ReplicaId(member.Id).Silo == silo)
            {
                _node.ReportUnreachable(member.Id);
                _node.ReportSnapshot(member.Id, isInstalled: false);
            }
        }
    }

    public void OnLogStatus(LogStatus status)
    {
        _recovery.OnAnswer(_node, status);
        _lost.OnAnswer(status);
    }

    public void OnDurable(JournalCompletion completion)
    {
        SettleDue();
        _journal.Complete(completion);
        Settle(completion);
    }

    /// <summary>Proposes the waiting proposals, then handles all output of the node.</summary>
    public void ProcessReady()
    {
        do
        {
            SettleDue();
            if (_pull.TryTake(out var message, out var import))
            {
                StepSnapshot(message, import);
            }

            ProposeWaiting();
            while (_node.HasReady)
            {
                Handle(_node.TakeReady());
                SettleDue();
                NoticeRole();
            }
        }
        while (_proposals.HasWaiting && CanPropose);
    }

    /// <summary>Journals everything beyond the applied state again, before a checkpoint or an import gives up the files that hold it.</summary>
    public void JournalAgain() => _journal.WriteAgain(Unapplied().Span);

    /// <inheritdoc cref="Replica.Unapplied"/>
    public ReadOnlyMemory<Entry> Unapplied()
    {
        ReadOnlyMemory<Entry> unapplied = default;
        if (_log.LastIndex > _position.AppliedIndex)
        {
            _log.TryGetEntries(_position.AppliedIndex + 1, _log.LastIndex + 1, ulong.MaxValue, out unapplied);
        }

        return unapplied;
    }

    /// <summary>Fails all open proposals and reads, cancels transfers and ends leadership: this replica will answer nothing any more.</summary>
    public void Abandon()
    {
        _proposals.FailProposed(leader: null);
        _proposals.RefuseWaiting(leader: null);
        _reads.Abandon();
        _pull.Cancel();
        _repair.Cancel();
        if (_leadingTerm != 0)
        {
            EndLeading();
        }
    }

    private static RaftOptions OptionsFor(Replica replica, ReplicaServices services, ReplicaPosition position, MembershipPool memberships)
    {
        return new RaftOptions
        {
            Id = replica.Id.Value,
            ElectionTicks = services.Options.ElectionTicks,
            HeartbeatTicks = services.Options.HeartbeatTicks,
            Applied = position.AppliedIndex,
            Random = services.Random,
            CoalesceMessages = true,
            MaxUncommittedBytes = 0,
            MaxEntriesBytesPerMessage = (ulong)services.Options.MaxAppendBytes,
            MaxApplyingBytes = 4 << 20,
            VoteRestriction = position.Restriction,
            Memberships = memberships,
        };
    }

    /// <summary>Whether this replica is the sole voter and can elect itself. That needs only its disk, however slow, so requests keep waiting.</summary>
    private bool IsSureOfALeader => _replica.IsAlone && _node.IsPromotable && !_services.Store.IsAway;

    private bool CanPropose => IsLeading && _node.TransferTarget == 0 && !_replica.IsStopped;

    private void TickNode()
    {
        var now = _services.Now;
        if (_replica.Promise.Release(now) is { } requests)
        {
            requests.ForEach(request => _node.Step(request));
        }

        _node.Tick(renewal: _replica.Lease.IsWanted && IsLeading ? LeaderLease.RenewalAt(now) : 0);
        if (_node is { Role: RaftRole.Leader, TransferTarget: 0 } && _replica.Lease.IsSurrendered(_node.Term))
        {
            // The successor has not taken over, but may still do so. Only a new term cancels the order to campaign.
            _node.SucceedItself();
            NoticeRole();
        }
    }

    /// <summary>
    /// Fails the proposals under way, since the store may be away for hours. It will store them when it is back, so their failure would leave the leader with a
    /// wrong picture of its own log. That is how a change of leader leaves it too, and the cure is the same: the term ends here, and the next one begins with
    /// all of them applied. The node's clock stands still meanwhile, or each election timeout would queue a further term for the store.
    /// </summary>
    private void ReleaseProposers()
    {
        if (_proposals.MayStayInDoubt)
        {
            _proposals.ReleaseProposers();
        }
        else
        {
            _node.SucceedItself();
            NoticeRole();
        }
    }

    private void OnConfirmed(in ReadState read)
    {
        if ((LeaderLease.TimeOf(read.Context) ?? _reads.OnConfirmed(read)) is { } asked && _node.Role == RaftRole.Leader)
        {
            _replica.Lease.Extend(_node.Term, asked + _services.Liveness.Lease.Ticks);
        }
    }

    private void ProposeWaiting()
    {
        if (_proposals.HasWaiting && CanPropose && _services.Store.IsNearlyFull)
        {
            // The store is nearly full: hand over leadership, so that waiting proposals are redirected to the next leader.
            _replica.MakeWay();
        }

        while (CanPropose && _proposals.TryTake(out var waiting))
        {
            _due.Clear();
            var current = waiting;
            var count = 0;
            try
            {
                waiting.Release(_due);
                while (count < _due.Count)
                {
                    Propose(current = _due[count++]);
                }
            }
            catch (Exception exception) when (_replica.Survives(exception))
            {
                // A retry of this proposal would stop the next leader too. The proposals behind it may be retried.
                _replica.Stop(exception);
                current.Fail(ReplicaUnavailableException.Stopped());
                _due.GetRange(count, _due.Count - count).ForEach(static proposal => proposal.Fail(ProposalQueue.NotLeader(leader: null)));
            }
        }
    }

    private void Propose(Proposal proposal)
    {
        _commands.Clear();
        if (!proposal.TryPrepare(_node.Term, _commands))
        {
            return;
        }

        var result = _node.Propose(CollectionsMarshal.AsSpan(_commands));
        if (!result.IsAccepted)
        {
            // Only loss of leadership refuses a proposal here, and that was checked. The state machine's view of its log tail would now be wrong.
            throw new InvalidOperationException($"The leader of group {_replica.Group} refused its own proposal: {result.Outcome}.");
        }

        _proposals.OnProposed(result.FirstIndex, result.Term, proposal);

        // Another member, even one that is still joining, could keep an entry that this replica loses in a power cut.
        if (proposal.UnsyncedMessages is { } messages && _node.Members.Length == 1 && !_node.HasPendingConfChange)
        {
            _journal.Excuse(result.FirstIndex, _commands.Count, messages);
        }
    }

    /// <summary>Tells the state machine and the proposers when this replica's leadership ends, or another replica's begins.</summary>
    private void NoticeRole()
    {
        if (_node.Role == RaftRole.Leader && _electedTerm != _node.Term)
        {
            _electedTerm = _node.Term;
            _services.Observer.OnElected(_replica.Group, _node.Term, _node.LastIndex);
        }

        if (_leadingTerm != 0 && !IsLeading)
        {
            EndLeading();
            _proposals.FailProposed(LeaderName);
            _services.Observer.OnFollowing(_replica.Group);
        }

        if (_node.Leader == _knownLeader)
        {
            return;
        }

        _knownLeader = _node.Leader;
        _reads.AskAgain(_node);
        if (_knownLeader != 0 && _knownLeader != _node.Id)
        {
            _proposals.RefuseWaiting(LeaderName);
        }
    }

    /// <summary>Completes the appends that needed no disk write and only waited for earlier writes.</summary>
    private void SettleDue()
    {
        while (_journal.TryTakeDue(out var completion))
        {
            Settle(completion);
        }
    }

    private void Settle(JournalCompletion completion)
    {
        if (completion.HardState is { } hardState)
        {
            _position.HardState = hardState;
            _log.Entries.SetHardState(hardState);
        }

        if (completion.Snapshot is { } snapshot)
        {
            Install(snapshot);
        }

        _log.Entries.Append(completion.Entries.Span);
        _services.Observer.OnAppended(_replica.Group, completion.Entries.Span);
        Deliver(completion.Responses);
        if (completion.Restriction is { } restriction)
        {
            KeepRestriction(restriction);
        }

        _journal.Recycle(completion);
    }

    private void Handle(in Ready ready)
    {
        foreach (ref readonly var read in ready.ReadStates)
        {
            OnConfirmed(read);
        }

        foreach (ref readonly var message in ready.Messages)
        {
            switch (message.Kind)
            {
                case MessageKind.StorageAppend:
                    Write(message);
                    break;
                case MessageKind.StorageApply:
                    if (TryApply(message.Entries.Span))
                    {
                        Deliver(message.Responses);
                    }

                    break;
                case MessageKind.TimeoutNow:
                    _replica.Lease.Surrender(message.Term);
                    _replica.Send(message);
                    break;
                default:
                    _replica.Send(message);
                    break;
            }
        }

        if (ready.VoteRestriction is { } restriction && !_journal.TryDefer(restriction))
        {
            KeepRestriction(restriction);
        }

        _reads.Release(_position.AppliedIndex);
    }

    private void Write(in RaftMessage message) =>
        _journal.Write(message, message.Snapshot is { } snapshot ? SnapshotContent.Of(snapshot).ToStored(snapshot, _replica.Id) : null);

    /// <summary>False if the replica has stopped. The entries that it has not applied stay in its log.</summary>
    private bool TryApply(ReadOnlySpan<Entry> entries)
    {
        try
        {
            Apply(entries);
        }
        catch (Exception exception) when (_replica.Survives(exception))
        {
            _replica.Stop(exception);
        }

        return !_replica.IsStopped;
    }

    private void Apply(ReadOnlySpan<Entry> entries)
    {
        var bytes = 0ul;
        var hasMembers = false;
        try
        {
            foreach (ref readonly var entry in entries)
            {
                if (_replica.IsStopped)
                {
                    break;
                }

                _results.Add(_applier.Apply(_node, entry));
                bytes += entry.SizeBytes;
                hasMembers |= entry.Kind != EntryKind.Normal;
                if (entry.Term == _node.Term && _node.Role == RaftRole.Leader && _leadingTerm != _node.Term)
                {
                    BeginLeading();
                }
            }
        }
        finally
        {
            // Also where an entry has failed: those before it are stored.
            Answer(entries);
        }

        if (hasMembers)
        {
            // The lease rests on promises of the former members, so it ends with the change.
            _replica.Lease.End();
            _journal.WriteCommit();
        }

        // Messages are in the segments from here on, and the journal has what a restart needs.
        _log.Compact(_position.AppliedIndex, bytes, _node.ConfState.Voters.Count > 1 ? _services.Options.RetainedLogBytes : 0);
    }

    /// <summary>Shows the applied entries to readers on other threads. Only then are their proposers answered, whose clients may read at once.</summary>
    private void Answer(ReadOnlySpan<Entry> entries)
    {
        _replica.Guard(_machine, static machine => machine.OnApplied());
        for (var i = 0; i < _results.Count; i++)
        {
            _proposals.OnApplied(entries[i], _results[i]);
        }

        _results.Clear();
    }

    private void BeginLeading()
    {
        if (_replica.IsStopped)
        {
            return;
        }

        _leadingTerm = _node.Term;
        _replica.SetLeading(isLeading: true);
        _replica.Guard((Machine: _machine, _node.Term), static leading => leading.Machine.OnLeading(leading.Term));
        _services.Observer.OnLeading(_replica.Group, _node.Term);
    }

    private void EndLeading()
    {
        _leadingTerm = 0;
        _proposals.DropOwn();
        _replica.SetLeading(isLeading: false);
        _replica.Guard(_machine, static machine => machine.OnFollowing());
    }

    private void Deliver(IReadOnlyList<RaftMessage> responses)
    {
        for (var i = 0; i < responses.Count; i++)
        {
            if (responses[i].To == _node.Id)
            {
                _node.Step(responses[i]);
            }
            else
            {
                _replica.Send(responses[i]);
            }
        }
    }

    /// <summary>
    /// Stores the remaining vote restriction for the next checkpoint, so that it is not written before the term or entries that justify it are durable. If the
    /// update is lost before then, the replica only stays restricted for longer.
    /// </summary>
    private void KeepRestriction(VoteRestriction restriction)
    {
        _position.Fault = restriction.IsNone ? null : new GroupFault { KnownTerm = restriction.Term, KnownIndex = restriction.Index };
        if (restriction.IsNone)
        {
            // Until a checkpoint records this, a restart would find the replica still restricted, and losing one more replica could leave no majority.
            _journal.WriteState();
            _services.Checkpoints.Want();
            _services.Observer.OnMended(_replica.Group);
        }
    }
}
