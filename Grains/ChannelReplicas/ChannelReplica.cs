using System.Runtime.InteropServices;
using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// A channel on this silo: its replica, its state and its messages. The leader gives batches their sequences and decides which messages retention removes;
/// every replica applies those decisions.
/// </summary>
public sealed partial class ChannelReplica : IReplicatedStateMachine, IChannelPort
{
    /// <summary>Gateways that have been silent for <see cref="ProducerSilence"/> are forgotten only when more than this many gateways are remembered.</summary>
    private const int MaxSilentProducers = 64;

    /// <summary>No gateway repeats a batch after such a time.</summary>
    private static readonly TimeSpan ProducerSilence = TimeSpan.FromMinutes(10);

    /// <summary>Pause between two reports to the metadata that the channel has ended.</summary>
    private static readonly TimeSpan EndedPause = TimeSpan.FromSeconds(1);

    /// <summary>Answer to proposals that came after the channel's end, or in a hold.</summary>
    private static readonly object Refused = new();

    private readonly ChannelLimits _limits;
    private readonly ReplicaServices _services;
    private readonly IChannelLog _log;
    private readonly Replica _replica;
    private readonly Listeners _news = new();
    private readonly Listeners _ends = new();
    private readonly int _nameBytes;
    private readonly Dictionary<ulong, PublishOrder> _orders = [];
    private ChannelStateMachine _machine;

    /// <summary>Set while this replica leads.</summary>
    private LeaderTail? _tail;
    private (ChannelStateMachine Machine, int Commands)? _foreseen;

    private long _endedNext;
    private volatile bool _isEnded;
    private ulong _committedFirst;
    private ulong _committedLast;
    private ulong _committedBytes;
    private long _committedCount;

    internal ChannelReplica(
        ChannelName name, ChannelLimits limits, GroupId group, ReplicaId id, ConfState founders,
        ReplicaWorker worker, ReplicaServices services, RecoveredGroup? recovered)
    {
        Name = name;
        _limits = limits;
        _services = services;
        Subjects = new MessageSubjects(name.Value);
        _nameBytes = Encoding.UTF8.GetByteCount(name.Value);
        _machine = new ChannelStateMachine(name.Value);
        LostCount = recovered?.LostCount ?? 0;
        _mayLackUnsynced = recovered is not null && services.Store.Files is { MayLackUnsynced: true };
        _inactivity = new InactivityClock(services.Now);
        _log = services.Store.OpenLog(group);
        _replica = new Replica(group, id, founders, default, worker, services, this, _log.Files, recovered)
        {
            LeadingChanged = OnLeadingChanged,
        };
        PublishPositions();
    }

    public ChannelName Name { get; }

    internal MessageSubjects Subjects { get; }

    public GroupId Group => _replica.Group;

    /// <summary>Limits of the channel: from the stream's settings, or else from the configuration.</summary>
    public ChannelLimits Limits => _stream is null ? _limits : _streamLimits;

    /// <summary>Policy of the channel for its messages.</summary>
    public ChannelPolicy Policy { get; init; } = ChannelPolicy.Default;

    /// <summary>Sequence of the oldest message; one more than <see cref="LastSequence"/> when there is none. Any thread.</summary>
    public ulong FirstSequence => Volatile.Read(ref _committedFirst);

    /// <summary>Sequence of the newest committed message. Any thread.</summary>
    public ulong LastSequence => Volatile.Read(ref _committedLast);

    /// <summary>How many committed messages there are, as of a moment ago. Any thread.</summary>
    internal long MessageCount => Volatile.Read(ref _committedCount);

    /// <summary>Bytes of the committed messages, as of a moment ago. Any thread.</summary>
    internal long StoredBytes => (long)Volatile.Read(ref _committedBytes);

    /// <summary>Whether the channel has ended. A later channel of the same name is a different channel, with its own group. Any thread.</summary>
    public bool IsEnded => _isEnded;

    internal Replica Replica => _replica;

    /// <summary>Forwards publishes to the channel's leader; null where there are no other silos.</summary>
    internal PublishForwarder? Forwarder { get; init; }

    /// <summary>The encryption of the messages that this silo makes or copies.</summary>
    internal RecordEncryption Encryption { get; init; } = RecordEncryption.None;

    /// <summary>Finds the storage room of the channel's account; null for no limit.</summary>
    internal Func<QuotaTracker?> FindQuota { get; init; } = static () => null;

    /// <summary>The storage room of the channel's account, while this replica leads.</summary>
    internal QuotaTracker? Quota { get; private set; }

    /// <summary>Counts the messages that the channel's subscriptions give up.</summary>
    internal GivenUpCount GivenUp { get; init; } = new();

    /// <summary>Called, on the worker, when this silo begins to lead the channel. It must not block.</summary>
    internal Action<ChannelReplica> Led { get; set; } = static _ => { };

    /// <summary>Called, on the worker of the silo that leads, when the channel drops messages for the first time.</summary>
    internal Action<ChannelReplica, ChannelStateMachine> Full { get; set; } = static (_, _) => { };

    /// <summary>Called, on the worker of the silo that leads, when the channel has ended, and again until the metadata says so.</summary>
    internal Action<GroupId> Ended { get; set; } = static _ => { };

    /// <summary>
    /// Queues a batch after checking it, for <see cref="Run"/> to propose; completed when it is durable on a quorum and applied.
    /// </summary>
    public Task<PublishResult> Enqueue(BatchBytes batch) => Enqueue(batch, isFromHere: false);

    /// <summary>Queues a batch. The checksums of a batch that this process has just built are not verified again.</summary>
    private Task<PublishResult> Enqueue(BatchBytes batch, bool isFromHere)
    {
        var error = RecordBatch.TryRead(batch.Bytes, out var header);
        if (error == RecordBatchError.None && !isFromHere)
        {
            error = header.Verify();
        }

        if (error != RecordBatchError.None)
        {
            throw new InvalidDataException($"A gateway sent what is no record batch: {error}.");
        }

        var proposal = new PublishProposal(_replica, this, header, batch.Bytes[..header.Bytes.Length]);
        _replica.Enqueue(proposal);
        return proposal.Applied;
    }

    public void Run() => _replica.Run();

    /// <summary>Queues a batch, or forwards it if another silo leads the channel. If no leader is known, this replica gets one elected.</summary>
    Task<PublishResult> IChannelPort.Enqueue(BatchBytes batch) =>
        Forwarder is { } forwarder && forwarder.TryForward(this, batch, out var answer) ? answer : Enqueue(batch, isFromHere: true);

    /// <summary>This silo leads the channel, as far as it knows. Any thread.</summary>
    public bool IsLeading => _replica.IsLeading;

    /// <inheritdoc cref="Replica.HoldsLease"/>
    public bool HoldsLease => _replica.HoldsLease;

    /// <inheritdoc cref="Replica.ConfirmLeadingAsync"/>
    public Task ConfirmLeadingAsync() => _replica.ConfirmLeadingAsync();

    /// <summary>
    /// Confirms that this silo still leads the channel, since only the leader's state may decide anything. Asks the other replicas, unless the request may run
    /// <paramref name="underLease"/> and this silo holds the lease.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">Another silo leads the channel, or no leader is known, or the channel has ended.</exception>
    internal async Task RequireLeadingAsync(bool underLease = false)
    {
        if (!underLease || !HoldsLease)
        {
            // The other replicas' answers may also renew the lease.
            await _replica.ConfirmLeadingAsync(keepsLease: underLease);
        }

        if (IsEnded)
        {
            throw ReplicaUnavailableException.Ended(Name.Described);
        }

        if (!IsLeading)
        {
            throw new ReplicaUnavailableException("Another server is the leader.")
            {
                Reason = ReplicaUnavailability.NotLeader,
                Leader = LeaderName,
            };
        }
    }

    /// <summary>The name of the silo that leads, as far as it is known here. Any thread.</summary>
    public string? LeaderName => _replica.KnownLeader;

    /// <summary>The silo that leads, if it is another one and alive. Any thread.</summary>
    internal SiloNumber RemoteLeader =>
        !IsLeading && (!_replica.IsRetired || IsStopped) && !_replica.IsGroupStopped && LeaderName is { } name
            && _services.Peers.Current.NumberOf(name) is var silo && _services.Liveness.IsAlive(silo)
            ? silo
            : SiloNumber.None;

    /// <summary>Completed when everything that was committed anywhere before this call is applied here.</summary>
    public Task PassBarrierAsync() => _replica.PassBarrierAsync();

    /// <summary>Reads the channel's state as of everything applied so far.</summary>
    public Task<T> QueryAsync<T>(Func<ChannelStateMachine, T> read) => _replica.QueryAsync(() => read(_machine));

    /// <summary>
    /// Reads the state for monitoring figures. After a start, an idle channel applies its newest entries only when used; this query includes them already.
    /// </summary>
    public Task<T> QueryStatsAsync<T>(Func<ChannelStateMachine, T> read) => _replica.QueryAsync(() => read(Foresee()));

    public IBatchReader OpenReader() => _log.OpenReader();

    /// <inheritdoc cref="IChannelLog.OpenScan"/>
    public IBatchReader OpenScan() => _log.OpenScan();

    /// <summary>The first message with this timestamp, in Unix nanoseconds, or a later one.</summary>
    public bool TryFindByTime(long timestamp, out ulong sequence) => _log.TryFindByTime(timestamp, out sequence);

    /// <summary>Calls <paramref name="onNews"/>, which must not block, when messages are stored or removed, until the result is disposed.</summary>
    public IDisposable Listen(Action onNews) => _news.Add(onNews);

    /// <summary>Waits for this replica to have everything up to a message; false if that takes too long.</summary>
    internal async Task<bool> ReachesAsync(ulong last, TimeSpan limit)
    {
        if (limit <= TimeSpan.Zero || LastSequence >= last)
        {
            return limit > TimeSpan.Zero;
        }

        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listening = Listen(() =>
        {
            if (LastSequence >= last)
            {
                reached.TrySetResult();
            }
        });
        return LastSequence >= last || await reached.Task.EndsWithinAsync(limit, _services.Time);
    }

    /// <summary>
    /// Calls <paramref name="onDeposed"/>, which must not block, when this silo ceases to lead the channel or holds it, until the result is disposed.
    /// </summary>
    public IDisposable ListenForEnd(Action onDeposed) => _ends.Add(onDeposed);

    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal async Task ProposeAsync(ChannelCommand command)
    {
        if (await _replica.ProposeAsync(command.ToByteArray(), maySkipSync: command.Progress is not null && MaySkipSync) == Refused)
        {
            throw ReplicaUnavailableException.Ended(Name.Described);
        }
    }

    /// <summary>As the leader: adds to <c>due</c> the batches that may be proposed now, each gateway's in the order in which they were sent.</summary>
    internal void Sequence(PublishProposal batch, List<Proposal> due)
    {
        if (_machine.IsEnded)
        {
            batch.Fail(ReplicaUnavailableException.Ended(Name.Described));
            return;
        }

        if (Holds(batch))
        {
            return;
        }

        if (batch.Header.ProducerId == 0)
        {
            due.Add(batch);
            return;
        }

        ref var order = ref CollectionsMarshal.GetValueRefOrAddDefault(_orders, batch.Header.ProducerId, out _);
        order ??= new PublishOrder(_machine, batch.Header.ProducerId);
        if (order.Take(batch, due))
        {
            _services.Observer.OnDeduplicated(Group);
        }
    }

    /// <summary>As the leader: why a client's batch is refused now; null if it is accepted.</summary>
    internal ReplicaUnavailability? Refuse(PublishProposal proposal)
    {
        ReplicaUnavailability? reason = _tail!.IsMirror ? ReplicaUnavailability.Mirror
            : _services.Store.IsNearlyFull ? ReplicaUnavailability.DiskNearlyFull
            : CannotDelay(proposal.Header) ? ReplicaUnavailability.NoDelays
            : Quota?.TryTake(proposal.Header.Bytes.Length) == false ? ReplicaUnavailability.AccountFull
            : null;
        if (reason is not null)
        {
            OrderOf(proposal)?.OnDecided(proposal.Header.BatchNumber);
        }

        return reason;
    }

    /// <summary>As the leader: stamps a batch with the next sequences, and adds the trim that makes room for it.</summary>
    internal void Prepare(Memory<byte> bytes, ulong term, List<ReadOnlyMemory<byte>> commands) => Prepare(bytes, term, NowNanoseconds, commands);

    /// <summary>
    /// After a start, what is owed may stand in entries that only a leader can commit: the checkpoint does not know the newest consumer. A sole voter applies
    /// them in any case.
    /// </summary>
    bool IReplicatedStateMachine.NeedsLeader => _log.HoldsTrimmed
        || ChannelDuties.AreOwed(_replica is { HasUnapplied: true, IsAlone: false } ? Foresee() : _machine, _stream, Limits, Policy.Retention, NowNanoseconds);

    /// <summary>A new leader reads its stream once, which may take longer than a group without requests stays awake.</summary>
    bool IReplicatedStateMachine.IsGettingReady => IsReading;

    object? IReplicatedStateMachine.Apply(ulong index, ReadOnlyMemory<byte> command)
    {
        (_known, _foreseen) = (null, null);
        return BatchIn(command) is { } batch ? ApplyBatch(index, batch, command) : ApplyCommand(index, ChannelCommand.Parser.ParseFrom(command.Span));
    }

    /// <summary>Only a compaction seals. A command begins with the tag of its one field, so it need not be parsed.</summary>
    bool IReplicatedStateMachine.MaySeal(ReadOnlySpan<byte> command) =>
        command[0] == WireFormat.MakeTag(ChannelCommand.CompactFieldNumber, WireFormat.WireType.LengthDelimited);

    void IReplicatedStateMachine.OnApplied()
    {
        // Wake listeners only if the messages changed: one consumer's progress is no news for the others, of which there may be thousands.
        var known = (FirstSequence, LastSequence, MessageCount, _deleted, _isEnded);
        PublishPositions();
        Interlocked.MemoryBarrier();
        if (known != (FirstSequence, LastSequence, MessageCount, _deleted, _isEnded))
        {
            _news.Tell();
        }

        _matches?.Tell();
        PassOnRepublished();
    }

    void IReplicatedStateMachine.OnLeading(ulong term)
    {
        Quota = FindQuota();
        _tail = new LeaderTail(_machine, _log, Limits, _nameBytes, Policy.DeduplicationWindow) { Encryption = Encryption, Report = Report };
        _compactionNext = 0;
        if (_stream is { } stream)
        {
            ReadStream(stream, _tail);
        }
    }

    void IReplicatedStateMachine.OnFollowing()
    {
        _known = _tail is { IsSettled: true } tail ? tail.Stream : null;
        _tail?.End();
        _tail = null;
        _matches?.End();
        AbandonHeld();
        AbandonOrders();
    }

    void IReplicatedStateMachine.OnTick()
    {
        if (_machine.IsEnded)
        {
            ReportEnd();
            return;
        }

        ReleaseIfDue();
        if (KnowsSettings)
        {
            ProposeEnd();
            ProposeTrims();
        }

        ProposeCompaction();
        RemoveDone();
        RunTimers();
        EndMirrorIfPromoted();
        if (_machine.Producers.Count > MaxSilentProducers && SilentProducers() is { } forget)
        {
            _replica.Propose(new ChannelCommand { ForgetOrigins = forget }.ToByteArray());
        }
    }

    TimeSpan? IReplicatedStateMachine.UntilDue() =>
        _machine.IsEnded || IsResting ? EndedPause
        : Sooner(
            Sooner(UntilCompaction, _tail!.UntilForgotten(NowNanoseconds)),
            Sooner(Sooner(_tail.UntilExpiry(NowNanoseconds), UntilTimers), UntilUnused));

    byte[] IReplicatedStateMachine.Save() => _machine.Save();

    void IReplicatedStateMachine.Restore(ReadOnlyMemory<byte> state)
    {
        _machine = ChannelStateMachine.Restore(state.Span);
        (_known, _foreseen) = (null, null);
        NoteUse();
    }

    /// <summary>On the channel's worker: the state as it will be once a leader has committed what is stored here.</summary>
    internal ChannelStateMachine Foresee()
    {
        var commands = _replica.CommandsWithoutLeader();
        if (commands.Count == 0)
        {
            return _machine;
        }

        if (_foreseen is not { } foreseen || foreseen.Commands != commands.Count)
        {
            _foreseen = foreseen = (ChannelStateMachine.Restore(_machine.Save()), commands.Count);
            try
            {
                commands.ForEach(command => _ = BatchIn(command) is { } batch
                    ? foreseen.Machine.Apply(batch)
                    : foreseen.Machine.Apply(ChannelCommand.Parser.ParseFrom(command.Span)));
            }
            catch (Exception exception) when (_replica.Survives(exception))
            {
                // The state will get no further than this entry. If a leader commits it, the replica stops there, and says why.
            }
        }

        return foreseen.Machine;
    }

    private long NowNanoseconds => UnixTime.ToNanoseconds(_services.Time.GetUtcNow());

    /// <summary>The messages of a log entry; null for another command.</summary>
    private RecordBatch? BatchIn(ReadOnlyMemory<byte> command) => command.Span[0] switch
    {
        RecordBatch.KindByte => LoggedBatch.Read(command),
        CompressedBatch.KindByte => CompressedBatch.TryRead(command, out var compressed)
            && ((_tail is { } tail && tail.TryFindProposed(compressed, out var batch)) || compressed.TryExpand(isKept: true, out batch))
                ? batch
                : throw new InvalidDataException("The log holds a damaged compressed batch."),
        _ => null,
    };

    private object ApplyBatch(ulong index, in RecordBatch batch, ReadOnlyMemory<byte> command)
    {
        // After a restart the journal replays batches that may already be in the segments. A batch of only duplicates has no messages to append. The segments
        // come first, so that no fault leaves a state that counts messages which are not there.
        if (_machine.ComesNext(batch) && batch.Count > 0 && batch.BaseSequence > _log.LastSequence)
        {
            if (command.Span[0] == CompressedBatch.KindByte)
            {
                _log.Files!.Append(batch, index, command);
            }
            else
            {
                _log.Append(batch, index);
            }
        }

        var isTaken = _machine.Apply(batch);
        _replica.Guard((Channel: this, Batch: batch), static applied => applied.Channel.OnBatchApplied(applied.Batch));
        return !isTaken ? Refused : batch.Verdicts.IsEmpty ? batch.BaseSequence : new StoredBatch(batch.BaseSequence, batch.Verdicts);
    }

    private void OnBatchApplied(in RecordBatch batch)
    {
        NoteUse();
        _tail?.OnApplied(batch);
        _matches?.OnStored(batch);
        if (!_machine.IsEnded)
        {
            _republished?.OnApplied(this, batch);
        }

        if (_orders.TryGetValue(batch.ProducerId, out var order))
        {
            order.OnDecided(batch.BatchNumber);
        }
    }

    private object? ApplyCommand(ulong index, ChannelCommand command)
    {
        if (command.Compact is { } compact && !_machine.IsEnded)
        {
            Compact(index, compact);
        }

        if (_machine.Refuses(command))
        {
            return Refused;
        }

        _tail?.Stream?.Interest?.OnApplying(command);
        _machine.Apply(command);
        _replica.Guard((Channel: this, Command: command), static applied => applied.Channel.OnCommandApplied(applied.Command));
        return null;
    }

    private void OnCommandApplied(ChannelCommand command)
    {
        switch (command.CommandCase)
        {
            case ChannelCommand.CommandOneofCase.Progress:
            case ChannelCommand.CommandOneofCase.ChangeConsumer:
            case ChannelCommand.CommandOneofCase.ResetConsumer:
                OnConsumerCommand(command);
                break;
            case ChannelCommand.CommandOneofCase.StartAt:
                _log.SkipTo(_machine.FirstSequence);
                break;
            case ChannelCommand.CommandOneofCase.Remove:
                OnRemoved(command.Remove);
                break;
            case ChannelCommand.CommandOneofCase.Trim:
                _log.TrimTo(_machine.FirstSequence, command.Trim.Remains?.KeptFrom ?? 0);
                break;
            case ChannelCommand.CommandOneofCase.BeginMirror:
            case ChannelCommand.CommandOneofCase.EndMirror:
                OnMirrorChanged();
                NoteUse();
                break;
            case ChannelCommand.CommandOneofCase.SetHold:
                OnHoldChanged();
                break;
            case ChannelCommand.CommandOneofCase.End when _machine.IsEnded:
                OnEnded(isUnused: !command.End.WithMessages);
                break;
            case ChannelCommand.CommandOneofCase.CreateSubscription:
            case ChannelCommand.CommandOneofCase.RemoveSubscription:
                OnConsumerCommand(command);
                NoteUse();
                break;
            case ChannelCommand.CommandOneofCase.AddMember:
            case ChannelCommand.CommandOneofCase.RemoveMember:
                NoteUse();
                break;
        }
    }

    /// <summary>
    /// Handles the channel's end: fails the batches that wait for earlier ones, which would wait for ever, and on the leader reports the end.
    /// </summary>
    private void OnEnded(bool isUnused)
    {
        AbandonOrders();
        if (_tail is not null)
        {
            if (isUnused)
            {
                Unused(this, _machine);
            }

            ReportEnd();
        }
    }

    /// <summary>On the worker, before the replica is released: the metadata have deleted the channel, whether or not its log has come to an end.</summary>
    internal void OnDeleted()
    {
        _isEnded = true;
        _news.Tell();
    }

    private void ReportEnd()
    {
        if (_services.Now >= _endedNext)
        {
            _endedNext = _services.Now + EndedPause.Ticks;
            Ended(Group);
        }
    }

    private void AbandonOrders()
    {
        foreach (var order in _orders.Values.ToArray())
        {
            order.Abandon();
        }

        _orders.Clear();
    }

    private static TimeSpan? Sooner(TimeSpan? one, TimeSpan? other) => one is null || other < one ? other : one;

    private void OnLeadingChanged(bool isLeading)
    {
        if (isLeading)
        {
            // Only the previous leader knew whether clients were reading: ordered consumers and mirrors are in no log.
            NoteUse();
            Led(this);
        }
        else
        {
            _ends.Tell();
        }
    }

    private PublishOrder? OrderOf(PublishProposal proposal) => _orders.GetValueOrDefault(proposal.Header.ProducerId);

    private ForgetOrigins? SilentProducers()
    {
        var silentSince = NowNanoseconds - (ProducerSilence.Ticks * 100);
        var silent = _machine.Producers
            .Where(producer => producer.Value.LastTimestamp < silentSince && !_orders.ContainsKey(producer.Key))
            .Select(producer => producer.Key)
            .ToArray();
        return silent.Length == 0 ? null : new ForgetOrigins { Origins = { silent } };
    }

    private void PublishPositions()
    {
        Volatile.Write(ref _committedFirst, _machine.FirstSequence);
        Volatile.Write(ref _committedLast, _machine.LastSequence);
        Volatile.Write(ref _committedBytes, _machine.Bytes);
        Volatile.Write(ref _committedCount, _machine.MessageCount);
        _isEnded |= _machine.IsEnded;
        _mirror = _machine.Mirror;
        _deleted = _machine.Deleted;
        _removed = _machine.Removed;
    }
}
