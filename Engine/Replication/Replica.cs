using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Storage;

namespace Bayou.Replication;

/// <summary>
/// This silo's replica of one group. It sleeps until something is asked of it, and then holds only its state machine and a few fields. While it is awake, an
/// <see cref="AwakeReplica"/> does the work. Everything runs on the group's worker, except <see cref="Post"/> and the other members marked "Any thread".
/// </summary>
internal sealed partial class Replica
{
    private readonly ReplicaWorker _worker;
    private readonly ReplicaServices _services;
    private readonly IReplicatedStateMachine _machine;
    private readonly ReplicaPosition _position = new();
    private readonly bool _isUntouched;
    private List<Entry> _unapplied = [];
    private HibernatedNode? _asleep;
    private AwakeReplica? _driver;
    private bool _isRetired;
    private bool _isLeaderLost;
    private long _leadingSince;
    private volatile bool _isLeading;
    private ReplicaId? _publishedLeader;
    private string? _knownLeader;

    /// <summary>
    /// Creates a replica from the state that the store recovered, or an untouched one with the members <paramref name="founders"/>, whose log begins after the
    /// entry <paramref name="start"/>, at which the machine stands.
    /// </summary>
    public Replica(
        GroupId group, ReplicaId id, ConfState founders, (ulong Index, ulong Term) start, ReplicaWorker worker, ReplicaServices services,
        IReplicatedStateMachine machine, ChannelLog? messages, RecoveredGroup? recovered)
    {
        Group = group;
        Id = id;
        Messages = messages;
        _worker = worker;
        _services = services;
        _machine = machine;
        _position.Membership = founders;
        _position.AppliedIndex = start.Index;
        _position.AppliedTerm = start.Term;
        _position.HardState = new HardState(start.Term, 0, start.Index);
        _isUntouched = recovered is null;
        Promise = new VotePromise(services.Store.Identity.Epoch > 1 ? services.Options.SuspectAfter.Ticks : 0);
        if (recovered is not null)
        {
            Recover(recovered);
        }
    }

    public GroupId Group { get; }

    public ReplicaId Id { get; }

    /// <summary>The channel's messages as replicas exchange them; null for a group that has no messages, or no copy of them on other silos.</summary>
    public ChannelLog? Messages { get; }

    /// <summary>For the worker: the replica may have output to process at the end of this round.</summary>
    public bool IsTouched { get; set; }

    /// <summary>For the worker: the proposals of this replica that it has put off.</summary>
    public int DeferredCount { get; set; }

    /// <summary>For the worker: when the sleeping replica next has work to do; null for never.</summary>
    public long? WakeAt { get; set; }

    /// <summary>For the worker: when it next checks whether to wake the replica; null if no check is queued.</summary>
    public long? NextCall { get; set; }

    /// <summary>Called when leadership begins, once all earlier entries are applied, and when it ends.</summary>
    public Action<bool> LeadingChanged { get; init; } = static _ => { };

    /// <summary>Asked by a leader for the members that its group should have; null if no change is wanted.</summary>
    public Func<WantedMembers?> WantedMembers { get; set; } = static () => null;

    /// <summary>Called when the group has removed the replicas that were to leave, and again until the metadata records that.</summary>
    public Action<GroupId, IReadOnlyList<ulong>> Settled { get; set; } = static (_, _) => { };

    /// <summary>Called when the replica finds that it differs from its leader, and again until it is renewed.</summary>
    public Action<Replica> RenewalWanted { get; set; } = static _ => { };

    /// <summary>Called, again and again, when no member of the group has a whole copy of it any more.</summary>
    public Action<Replica> AllCopiesLost { get; set; } = static _ => { };

    /// <summary>Called when the group goes on without lost voters; with true if committed entries may be lost with them.</summary>
    public Action<Replica, bool> MajorityLost { get; set; } = static (_, _) => { };

    /// <summary>Called when damage has lasted and only an operator may end it, with the silos that it waits for; with none if there is no other copy.</summary>
    public Action<IReadOnlyList<SiloNumber>> StaysDamaged { get; set; } = static _ => { };

    /// <summary>Whether the replica has a vote, needs none of the voters that it replaces, and is not fetching a snapshot. Any thread.</summary>
    public bool IsCurrent => Membership is { VotersOutgoing.Count: 0 } members && members.Voters.Contains(Id.Value) && _driver is not { IsFetching: true };

    /// <summary>Whether the replica has no vote, and only a leader could give it one.</summary>
    public bool IsVoteless => AppliedIndex >= CommitIndex && !IsDamaged && !Membership.Voters.Concat(Membership.VotersOutgoing).Contains(Id.Value);

    public ulong AppliedIndex => _position.AppliedIndex;

    public ConfState Membership => _position.Membership;

    /// <summary>The latest term that the replica knows.</summary>
    public ulong Term => _driver?.Node.Term ?? _asleep?.Term ?? _position.HardState.Term;

    /// <summary>The highest index that the replica knows to be committed.</summary>
    public ulong CommitIndex => _driver?.Node.CommitIndex ?? _asleep?.LastIndex ?? _position.HardState.Commit;

    /// <summary>The journal held entries that were not applied yet when the silo started.</summary>
    public bool HasUnapplied => _unapplied.Count > 0;

    /// <summary>Whether the disk lost part of the replica's log or segments, which must be mended even if the group gets no requests.</summary>
    public bool IsDamaged => _position.Fault is not null || Messages is { Faults.Count: > 0 };

    public bool IsAwake => _driver is not null;

    /// <summary>Whether the replica takes no further part in its group: it differs from its leader, has stopped, or is not wanted any more.</summary>
    public bool IsRetired => _isRetired;

    /// <summary>Whether the replica's data are gone from the store: deleted, or in quarantine.</summary>
    public bool IsGivenUp { get; set; }

    /// <summary>The Raft node; null while the replica sleeps.</summary>
    public RaftNode? Node => _driver?.Node;

    /// <summary>State of a replica that sleeps: where the group stood when it went to sleep.</summary>
    public HibernatedNode? Asleep => _asleep;

    /// <summary>When this replica began to lead, by the clock of <see cref="ReplicaServices.Now"/>.</summary>
    public long LeadingSince => _leadingSince;

    /// <summary>Whether this replica leads, awake or asleep, and has applied all entries of earlier terms. Any thread.</summary>
    public bool IsLeading => _isLeading;

    /// <summary>
    /// Whether this replica leads and no other can have been elected. A silo that stalled or is cut off does not know of its successor, but can tell by its own
    /// clock that there may be one. A leader that is not the only voter has no lease before <see cref="ConfirmLeadingAsync"/>. Any thread.
    /// </summary>
    public bool HoldsLease => _isLeading && (IsAlone || Lease.IsHeld(_services.Now));

    /// <summary>For the driver. Like <see cref="Promise"/>, it outlasts the replica's sleep.</summary>
    public LeaderLease Lease { get; } = new();

    /// <summary>For the driver.</summary>
    public VotePromise Promise { get; }

    /// <summary>Whether a majority of the voters are on this silo or on live silos. Any thread.</summary>
    public bool ReachesMajority => Membership is { Voters.Count: > 0 } members
        && ReachesMost(members.Voters) && (members.VotersOutgoing.Count == 0 || ReachesMost(members.VotersOutgoing));

    /// <summary>Whether the replica needs a leader, and knows none.</summary>
    public bool MissesLeader => !_isRetired && Leader is null && (_machine.NeedsLeader || NeedsMembers || _isBehind);

    /// <summary>Whether a membership change is outstanding, which only a leader can make.</summary>
    public bool NeedsMembers => WantedMembers() is { } wanted && (wanted.Leaving.Count > 0 || !wanted.AreMet(Membership));

    /// <summary>The replica that leads, as far as this one knows.</summary>
    public ReplicaId? Leader => _isStopped ? _successor.Replica
        : !_isLeaderLost && (_driver?.Node.Leader ?? _asleep?.Leader ?? 0) is var leader and not 0 ? new ReplicaId(leader) : null;

    /// <summary>The name of the silo that leads, as far as it is known.</summary>
    public string? LeaderName => Leader is { } leader ? _services.Peers.Current.NameOf(leader.Silo) : null;

    /// <summary>A copy of <c>LeaderName</c> that may be a moment old. Any thread.</summary>
    public string? KnownLeader => Volatile.Read(ref _knownLeader);

    /// <summary>Whether the replica looks for a leader; a sleeping one does without until a request needs a leader. Any thread.</summary>
    public bool SeeksLeader => _driver is not null && !_isRetired && KnownLeader is null;

    /// <summary>As the leader: the last log index that each member is known to have; empty on any other replica.</summary>
    public IReadOnlyDictionary<ulong, ulong> Positions()
    {
        var positions = new SortedDictionary<ulong, ulong>();
        if (Leader != Id)
        {
            return positions;
        }

        if (Node is { } node)
        {
            foreach (var member in node.Members)
            {
                positions[member.Id] = member.MatchIndex;
            }

            return positions;
        }

        // Where the group sleeps, every member has the whole log.
        foreach (var member in Membership.Voters.Concat(Membership.Learners))
        {
            positions[member] = CommitIndex;
        }

        return positions;
    }

    /// <summary>The durable entries that are not applied yet.</summary>
    public ReadOnlyMemory<Entry> Unapplied() => _driver?.Unapplied() ?? _unapplied.ToArray();

    /// <inheritdoc cref="IReplicatedStateMachine.MaySeal"/>
    public bool MaySeal(ReadOnlySpan<byte> command) => _machine.MaySeal(command);

    /// <summary>The machine's commands that are stored here and wait for a leader, as after a start; none while the group has one.</summary>
    public List<ReadOnlyMemory<byte>> CommandsWithoutLeader() => _isStopped || (!HasUnapplied && _driver?.Node.Leader != 0) ? []
        : [.. Unapplied().ToArray()
            .Where(static entry => !entry.IsConfChange && !entry.Data.IsEmpty && !LogDigest.IsMark(entry.Data.Span))
            .Select(static entry => entry.Data)];

    /// <summary>Queues a task for the group's worker. Any thread.</summary>
    public void Post(WorkerTask task)
    {
        (task as WorkerAction)?.Owner = this;
        _worker.Post(task);
    }

    /// <summary>Queues a task for the worker's next run, without starting one. Any thread.</summary>
    public void Enqueue(WorkerTask task) => _worker.Enqueue(task);

    /// <summary>The worker on which the replica runs.</summary>
    public ReplicaWorker Worker => _worker;

    /// <summary>Lets the worker run, on this thread if it is free. Any thread.</summary>
    public void Run() => _worker.Run();

    /// <summary>Proposes one command; completed with what applying it returned. Any thread.</summary>
    public Task<object?> ProposeAsync(ReadOnlyMemory<byte> command, bool maySkipSync = false, bool mayStayInDoubt = false)
    {
        var proposal = new CommandProposal(this, command, maySkipSync, mayStayInDoubt);
        Post(proposal);
        return proposal.Applied;
    }

    /// <summary>Reads on the worker. Any thread.</summary>
    public Task<T> QueryAsync<T>(Func<T> read)
    {
        var query = new ReplicaQuery<T>(this, read);
        Post(query);
        return query.Answer;
    }

    /// <summary>Completed when everything that was committed anywhere before this call is applied here. Any thread.</summary>
    public Task PassBarrierAsync() => ConfirmLeadingAsync(keepsLease: false);

    /// <summary>Passes a barrier, which gives a leader its lease; <paramref name="keepsLease"/> renews it until the group sleeps. Any thread.</summary>
    public Task ConfirmLeadingAsync(bool keepsLease = true)
    {
        var barrier = new ReadBarrier(this) { KeepsLease = keepsLease };
        Post(barrier);
        return barrier.Passed;
    }

    /// <summary>
    /// Called when the worker takes over the replica. An untouched replica writes a first record, so that its loss can be noticed and its initial id is known
    /// after a restart.
    /// </summary>
    public void Begin()
    {
        if (_isUntouched)
        {
            var state = _position.Encode(Id, _machine.Save());
            _services.Store.Append(new JournalWrite
            {
                Group = Group,
                GroupCreated = true,
                HardState = _position.HardState.Term > 0 ? _position.ToStored() : null,
                Snapshot = new StoredSnapshot(_position.AppliedIndex, _position.AppliedTerm, state, ChannelManifest.Empty),
            });
        }
    }

    /// <summary>As the leader: proposes a command of the state machine itself, in this term or never. The machine sees it when it is applied.</summary>
    public void Propose(ReadOnlyMemory<byte> command, bool maySkipSync = false)
    {
        _driver?.AdmitOwn(new CommandProposal(this, command, maySkipSync, mayStayInDoubt: true));
        _worker.Touch(this);
    }

    /// <summary>The same for a command that later ticks propose again. It is left out while the store is away, which may last for hours.</summary>
    public void ProposeUnlessAway(ReadOnlyMemory<byte> command)
    {
        if (!_services.Store.IsAway)
        {
            Propose(command);
        }
    }

    /// <summary>Wakes the replica and passes it a proposal; a retired replica fails the proposal.</summary>
    public void Admit(Proposal proposal)
    {
        if (RefuseIfStopped() is { } refusal)
        {
            proposal.Fail(refusal);
        }
        else if (_isRetired)
        {
            proposal.Fail(ProposalQueue.NotLeader(leader: null));
        }
        else
        {
            Wake().Admit(proposal);
        }
    }

    /// <summary>Wakes the replica and passes it a linearizable read; a retired replica fails the read.</summary>
    public void Admit(ReadBarrier barrier)
    {
        if (RefuseIfStopped() is { } refusal)
        {
            barrier.Fail(refusal);
        }
        else if (_isRetired)
        {
            barrier.Fail(ProposalQueue.NoQuorum());
        }
        else
        {
            Wake().Admit(barrier);
        }
    }

    public void OnDurable(JournalCompletion completion)
    {
        // The files of a replica that was given up are gone, so nothing can be applied or installed.
        if (!IsGivenUp)
        {
            _driver!.OnDurable(completion);
        }
    }

    /// <summary>For the driver: records whether this replica leads. Going to sleep does not change that.</summary>
    public void SetLeading(bool isLeading)
    {
        if (_isLeading != isLeading)
        {
            _isLeading = isLeading;
            _departure = Departure.None;
            _leadingSince = _services.Now;
            if (!isLeading)
            {
                Lease.End();
                Lease.IsWanted = false;
            }

            if (Group != GroupId.Metadata)
            {
                _services.Led.Add(isLeading ? 1 : -1);
            }

            Guard(isLeading, LeadingChanged);
        }
    }

    /// <summary>The silo that leads the group is dead, or has restarted. A group that sleeps elects another leader when it is woken.</summary>
    public void LoseLeader()
    {
        if (_isStopped)
        {
            _successor.Replica = null;
            PublishLeader();
        }
        else if (_driver is { } driver)
        {
            driver.OnLeaderLost();
        }
        else
        {
            _isLeaderLost = true;
            PublishLeader();
        }
    }

    /// <summary>
    /// Looks after a group that gets no requests. If the group needs a leader and has none, starts an election after a random delay; as the leader, gives the
    /// group the members that it should have.
    /// </summary>
    public void Attend()
    {
        if (MissesLeader)
        {
            Wake().OnLeaderLost();
            _worker.Touch(this);
        }
        else if (_isLeading && NeedsMembers)
        {
            Wake();
        }
    }

    public void ProcessReady()
    {
        if (!_isRetired)
        {
            _driver?.ProcessReady();
        }

        if (_isStopped && !_isRetired)
        {
            Halt();
        }

        NoticeCatchingUp();
        PublishLeader();
    }

    public void Tick()
    {
        if (_isStopped)
        {
            CallSuccessor();
            return;
        }

        if (_isRetired)
        {
            RenewalWanted(this);
            return;
        }

        if (_driver is not { } driver)
        {
            return;
        }

        StayIfNoSuccessor(driver.Node);
        CallNewVoters();

        // Before the tick, which may send heartbeats: their answers would wake the leader at once.
        if (driver.TryRest(out var asleep, out var due))
        {
            Rest(asleep, due);
            return;
        }

        driver.Tick();
        driver.ProcessReady();
    }

    /// <summary>Wakes the replica, unless it is awake already.</summary>
    public AwakeReplica Wake()
    {
        if (_driver is not null)
        {
            return _driver;
        }

        _driver = new AwakeReplica(this, _services, _position, _machine, EntriesInMemory(), _worker.Memberships, _asleep);
        _unapplied = [];
        _asleep = null;
        if (_isLeaderLost)
        {
            _isLeaderLost = false;
            _driver.Node.ForgetLeader();
        }

        _worker.SetAwake(this, isAwake: true);
        _worker.Touch(this);
        _services.Observer.OnWoken(Group);
        return _driver;
    }

    /// <summary>Retires a replica that differs from its leader. It sends nothing from here on; its files stay as they are.</summary>
    public void OnDiverged(ulong index)
    {
        _services.Observer.OnDiverged(Group, index);
        Retire();
    }

    /// <summary>Ends this replica's part in its group.</summary>
    public void Retire()
    {
        if (!_isRetired)
        {
            _isRetired = true;
            _driver?.Abandon();
            SetLeading(isLeading: false);
        }
    }

    /// <summary>
    /// Captures the state for a checkpoint whose journal file has begun. Entries beyond that state are written into the new file again, since the old files are
    /// about to be reused.
    /// </summary>
    public GroupCheckpoint Capture()
    {
        if (_driver is not null)
        {
            _driver.JournalAgain();
        }
        else
        {
            new JournalFeed(this, _services.Store, _position.HardState).WriteAgain(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_unapplied));
        }

        return new GroupCheckpoint
        {
            Group = Group,
            HardState = _position.ToStored(),
            AppliedIndex = _position.AppliedIndex,
            AppliedTerm = _position.AppliedTerm,
            State = _position.Encode(Id, _machine.Save()),
            Fault = _position.Fault,
        };
    }

    public bool IsAlone => Membership is { Voters.Count: 1, VotersOutgoing.Count: 0 };

    /// <summary>Whether this replica is the only voter, and so needs no other. Any thread.</summary>
    public bool IsAloneHere => Membership is { Voters: [var only], VotersOutgoing.Count: 0 } && only == Id.Value;

    private bool ReachesMost(IReadOnlyList<ulong> voters)
    {
        var missing = (voters.Count / 2) + 1;
        for (var i = 0; i < voters.Count && missing > 0; i++)
        {
            missing -= new ReplicaId(voters[i]).Silo is var silo && (silo == Id.Silo || _services.Liveness.IsAlive(silo)) ? 1 : 0;
        }

        return missing == 0;
    }

    private void PublishLeader()
    {
        if (Leader != _publishedLeader)
        {
            _publishedLeader = Leader;
            Volatile.Write(ref _knownLeader, LeaderName);
        }
    }

    private void Recover(RecoveredGroup recovered)
    {
        if (!recovered.State.IsEmpty)
        {
            _machine.Restore(_position.Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out _));
        }

        var hardState = recovered.HardState;
        _position.HardState = new HardState(hardState.Term, hardState.Vote, Math.Max(hardState.Commit, recovered.AppliedIndex));
        _position.Fault = recovered.Fault;
        _unapplied = [.. recovered.Entries.Select(entry => new Entry(entry.Index, entry.Term, (EntryKind)entry.Kind, entry.Data))];
        if (recovered.Fault is { } fault)
        {
            _services.Observer.OnDamaged(Group, fault.ToString());
        }
    }

    private MemoryLog EntriesInMemory()
    {
        var log = new MemoryLog(_position.HardState, _position.Membership, _position.AppliedIndex, _position.AppliedTerm);
        log.Append(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_unapplied));
        return log;
    }

    private void Rest(in HibernatedNode asleep, TimeSpan? due)
    {
        Lease.IsWanted = false;
        _asleep = asleep;
        _driver = null;
        _worker.SetAwake(this, isAwake: false);
        WakeAt = null;
        if (due is { } rest)
        {
            _worker.WakeLater(this, _services.Now + rest.Ticks);
        }

        _services.Observer.OnHibernated(Group);
    }
}
