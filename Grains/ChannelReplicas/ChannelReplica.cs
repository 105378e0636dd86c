using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Limits;
using Bayou.Grains.Streams;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// A channel on this silo: its replica, its state and its messages. The leader gives batches their sequences and decides which messages retention removes;
/// every replica applies those decisions. This class applies the log and tells its parts, each of which has one job and the state for it.
/// </summary>
public sealed partial class ChannelReplica : IReplicatedStateMachine
{
    /// <summary>Answer to proposals that came after the channel's end, or in a hold.</summary>
    private static readonly object Refused = new();

    private readonly ChannelLimits _limits;
    private readonly ReplicaServices _services;
    private readonly IChannelLog _log;
    private readonly Replica _replica;
    private readonly StateForecast _forecast;
    private readonly Listeners _ends = new();
    private readonly SetAsideLimit _announcements = new();
    private volatile Tuple<StreamEvent, long>? _lastSetAside;
    private readonly int _nameBytes;
    private ChannelStateMachine _machine;
    private LeaderTail? _tail;

    /// <summary>Tracks the messages that match the consumers' filters.</summary>
    private MatchCounts? _matches;

    /// <summary>Messages that this silo has proposed and is to republish; null until there is one.</summary>
    private RepublishQueue? _republished;

    private volatile StreamSettings? _stream;
    private volatile ChannelLimits _streamLimits = new();
    private volatile bool _asksForSpeed;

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
        _log = services.Store.OpenLog(group);
        _forecast = new StateForecast(this);
        Committed = new CommittedMessages(services.Time);
        Publishes = new PublishAdmission(this, services);
        Waiting = new WaitingProposals(this);
        TailReader = new StreamTailReader(this, _log, services);
        Trims = new ChannelTrims(this, services);
        Removals = new StreamRemovals(this, _log, services);
        Compaction = new ChannelCompaction(this, _log, services);
        Timers = new TimerTurns(this, services);
        Hold = new MoveHold(this);
        Gaps = new SequenceGaps(this, services, recovered);
        Copying = new ChannelCopying(this, _log, services);
        Ending = new ChannelEnding(this, services);

        // After the parts, since the replica may restore the recovered state at once.
        _replica = new Replica(group, id, founders, default, worker, services, this, _log.Files, recovered)
        {
            LeadingChanged = OnLeadingChanged,
        };
        Committed.Update(_machine);
    }

    public ChannelName Name { get; }

    public GroupId Group => _replica.Group;

    /// <summary>Limits of the channel: from the stream's settings, or else from the configuration.</summary>
    public ChannelLimits Limits => _stream is null ? _limits : _streamLimits;

    /// <summary>Policy of the channel for its messages.</summary>
    public ChannelPolicy Policy { get; init; } = ChannelPolicy.Default;

    internal MessageSubjects Subjects { get; }

    internal Replica Replica => _replica;

    internal CommittedMessages Committed { get; }

    internal PublishAdmission Publishes { get; }

    internal WaitingProposals Waiting { get; }

    internal StreamTailReader TailReader { get; }

    internal ChannelTrims Trims { get; }

    internal StreamRemovals Removals { get; }

    internal TimerTurns Timers { get; }

    internal MoveHold Hold { get; }

    internal SequenceGaps Gaps { get; }

    internal ChannelCopying Copying { get; }

    internal ChannelEnding Ending { get; }

    /// <summary>On the worker: the state as of everything applied so far. Other threads use <see cref="QueryAsync"/>.</summary>
    internal ChannelStateMachine Machine => _machine;

    /// <summary>On the worker: the state as of everything proposed so far; null unless this replica leads.</summary>
    internal LeaderTail? Tail => _tail;

    /// <summary>As the leader: the state of the stream's subjects.</summary>
    internal StreamTail StreamTail => _tail!.Stream!;

    /// <summary>Settings of JetStream clients for the channel; null for a channel of NATS Streaming. Any thread.</summary>
    internal StreamSettings? Stream => _stream;

    /// <summary>Whether the stream's settings allow acks before the sync. Any thread.</summary>
    internal bool AsksForSpeed => _asksForSpeed;

    /// <summary>Whether an entry that nothing outside the stream depends on may be applied before it is synced, if there is no other replica.</summary>
    internal bool MaySkipSync => _asksForSpeed && !_services.Options.SyncsAlways;

    /// <summary>Whether messages are removed once all subscriptions and consumers have acknowledged them. Any thread.</summary>
    internal bool RemovesAcknowledged => _stream is { Retention: not StreamRetention.Limits } || Policy.Retention == Retention.Acknowledged;

    /// <summary>Whether this silo's settings are known, so that messages may be removed because of them.</summary>
    internal bool KnowsSettings => _services.SettingsKnown.Task.IsCompleted;

    internal long NowNanoseconds => UnixTime.ToNanoseconds(_services.Time.GetUtcNow());

    /// <summary>How long a read waits for the newest message to be committed: it may still be on its way to the other replicas.</summary>
    internal TimeSpan CommitTimeout => CallTimes.Of(_services.Time).StepTimeout;

    /// <summary>Forwards publishes to the channel's leader; null where there are no other silos.</summary>
    internal PublishForwarder? Forwarder { get; init; }

    /// <summary>The encryption of the messages that this silo makes or copies.</summary>
    internal RecordEncryption Encryption { get; init; } = RecordEncryption.None;

    /// <summary>Finds the storage room of the channel's account; null for no limit.</summary>
    internal Func<QuotaTracker?> FindQuota { get; init; } = static () => null;

    /// <summary>Finds the stream with the retained values of MQTT in the channel's account; null if this cluster has none.</summary>
    internal Func<StreamSettings?> FindRetained { get; init; } = static () => null;

    /// <summary>The storage room of the channel's account, while this replica leads.</summary>
    internal QuotaTracker? Quota { get; private set; }

    /// <summary>The bytes that this replica takes of the server's limit.</summary>
    internal ServerRoom.Share Room { get; init; } = new(new ServerRoom());

    /// <summary>Counts the messages that the channel's subscriptions give up.</summary>
    internal GivenUpCount GivenUp { get; init; } = new();

    internal StreamEvents? Events { get; init; }

    /// <summary>Takes the messages to republish once they are stored.</summary>
    internal RepublishLane? Republishing { get; init; }

    /// <summary>Called, on the worker, when this silo begins to lead the channel. It must not block.</summary>
    internal Action<ChannelReplica> Led { get; set; } = static _ => { };

    private ChannelCompaction Compaction { get; }

    /// <summary>A leader counts what it has proposed too, or a burst could pass the server's limit.</summary>
    private ulong TakenBytes => _tail?.Bytes ?? _machine.Bytes;

    /// <summary>On the channel's worker: applies the stream's settings from the metadata.</summary>
    internal void Follow(StreamSettings stream)
    {
        _streamLimits = new ChannelLimits
        {
            MaxMessages = stream.DiscardsNew ? 0 : stream.MaxMessages,
            MaxBytes = stream.DiscardsNew ? 0 : stream.MaxBytes,
            MaxAge = stream.MaxAge,
            MaxSubscriptions = stream.MaxConsumers,
        };
        var (isNew, hasArrived) = (_stream is null, _stream is { Phase: StreamPhase.Arriving } && stream.Phase != StreamPhase.Arriving);
        _stream = stream;
        _asksForSpeed = stream.AsksForSpeed();
        Room.Follow(stream, TakenBytes);

        // An account's limits can depend on the number of replicas.
        Quota = Quota is null ? null : FindQuota();
        if (isNew)
        {
            _log.Files?.KeepIndexes(segment => TailReader.Index(stream, segment));
        }

        if (_tail is { } tail)
        {
            tail.Limits = _streamLimits;
            if (tail.Stream is { } known)
            {
                known.Settings = stream;
                Removals.RemoveDeleted();
                Removals.KeepByInterest(known);
                Removals.RemoveDone();
            }
            else if (tail.Early is { } early)
            {
                early.Settings = stream;
            }
            else if (isNew)
            {
                TailReader.Begin(stream, tail);
            }

            Hold.ReleaseIfDue();
        }

        if (hasArrived && IsLeading)
        {
            _replica.Post(new WorkerAction(_ => Copying.EndIfPromoted()));
            Resume();
        }
    }

    /// <summary>Counts an event, and has it logged and announced. Any thread.</summary>
    internal void Report(StreamEvent what)
    {
        if (what.Kind == StreamEventKind.SetAside)
        {
            _lastSetAside = Tuple.Create(what, _services.Now);
        }

        Events?.Add(what, isAnnounced: what.Kind != StreamEventKind.SetAside || _announcements.TryTake(new TimeSpan(_services.Now)));
    }

    /// <summary>The last message that this replica has set aside, if that was within a time. Any thread.</summary>
    internal StreamEvent? FindSetAside(TimeSpan within) => _lastSetAside is var (what, time) && _services.Now - time < within.Ticks ? what : null;

    /// <summary>As the leader: stamps a batch with the next sequences and the given time, and adds the entries that make room for it.</summary>
    internal void Prepare(Memory<byte> bytes, ulong term, long time, List<ReadOnlyMemory<byte>> commands, bool isOwn = false)
    {
        var stamped = _tail!.Stamp(bytes, term, time, isOwn);
        var isDefault = _services.Options.CompressesStreams && _services.Level.InForce >= FormatLevels.Compression;

        // A database reads the batches in its rows, and compresses large values by itself.
        var isWanted = _log.Files is not null && BatchCompressor.IsWanted(_stream, stamped.Length, isDefault);
        commands.Add(isWanted ? _tail.Compressor.Compress(stamped) : stamped);
        if (_tail.TakeRemoved() is { } removed)
        {
            commands.Add(new ChannelCommand { Remove = removed }.ToByteArray());
        }

        if (Trims.TakeExcess() is { } trim)
        {
            commands.Add(trim);
        }

        Room.Set(TakenBytes);
    }

    /// <summary>The same with the current time.</summary>
    internal void Prepare(Memory<byte> bytes, ulong term, List<ReadOnlyMemory<byte>> commands) => Prepare(bytes, term, NowNanoseconds, commands);

    /// <summary>
    /// As the leader: adds gap batches that skip all sequences before <paramref name="next"/>. A mirror skips none: it keeps its origin's sequences.
    /// </summary>
    internal void SkipTo(ulong next, ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        while (!_tail!.IsMirror && _tail.NextSequence < next)
        {
            Prepare(RecordBatchBuilder.BuildGap((int)Math.Min(next - _tail.NextSequence, int.MaxValue)), term, commands);
        }
    }

    /// <summary>As the leader: the log entry for the messages just removed from the stream; null for none.</summary>
    internal byte[]? TakeRemoved() => _tail!.TakeRemoved() is { } removed ? new ChannelCommand { Remove = removed }.ToByteArray() : null;

    /// <summary>As the leader: notes a proposed message that is to be republished.</summary>
    internal void OnRepublishing(ulong sequence, ulong previous) => (_republished ??= new()).Add(_replica.Term, sequence, previous, _stream!);

    /// <inheritdoc cref="StateForecast"/>
    internal ChannelStateMachine Foresee() => _forecast.Foresee();

    /// <summary>On the worker, before the replica is released: the metadata have deleted the channel, whether or not its log has come to an end.</summary>
    internal void OnDeleted() => Committed.End();

    /// <summary>
    /// After a start, uncommitted entries may hold work for a leader, such as a consumer that is newer than the checkpoint. A sole voter applies them
    /// in any case.
    /// </summary>
    bool IReplicatedStateMachine.NeedsLeader => _log.HoldsTrimmed
        || ChannelDuties.AreOwed(_replica is { HasUnapplied: true, IsAlone: false } ? Foresee() : _machine, _stream, Limits, Policy.Retention, NowNanoseconds);

    /// <summary>A new leader reads its stream once, which may take longer than a group without requests stays awake.</summary>
    bool IReplicatedStateMachine.IsGettingReady => TailReader.IsReading;

    object? IReplicatedStateMachine.Apply(ulong index, ReadOnlyMemory<byte> command)
    {
        TailReader.Forget();
        _forecast.Forget();
        return BatchIn(command) is { } batch ? ApplyBatch(index, batch, command) : ApplyCommand(index, ChannelCommand.Parser.ParseFrom(command.Span));
    }

    /// <summary>Only a compaction seals. A command begins with the tag of its one field, so it need not be parsed.</summary>
    bool IReplicatedStateMachine.MaySeal(ReadOnlySpan<byte> command) =>
        command[0] == WireFormat.MakeTag(ChannelCommand.CompactFieldNumber, WireFormat.WireType.LengthDelimited);

    void IReplicatedStateMachine.OnApplied()
    {
        Committed.Update(_machine);
        Room.OnApplied(TakenBytes, IsLeading);
        _matches?.Tell();

        // Only now that readers see the messages, since a subscriber may ask for the one that it is told of.
        while (_republished?.Applied.TryDequeue(out var due) == true)
        {
            Republishing?.Add(due);
        }
    }

    void IReplicatedStateMachine.OnLeading(ulong term)
    {
        Quota = FindQuota();
        _tail = new LeaderTail(_machine, _log, Limits, _nameBytes, Policy.DeduplicationWindow) { Encryption = Encryption, Report = Report };
        Compaction.OnLeading();
        if (_stream is { } stream)
        {
            TailReader.Begin(stream, _tail);
        }
    }

    void IReplicatedStateMachine.OnFollowing()
    {
        TailReader.Keep(_tail);
        _tail?.End();
        _tail = null;
        Room.Set(TakenBytes);
        _matches?.End();
        Waiting.AbandonAll();
        Publishes.AbandonOrders();
    }

    void IReplicatedStateMachine.OnTick()
    {
        if (_machine.IsEnded)
        {
            Ending.Report();
            return;
        }

        Hold.ReleaseIfDue();
        Removals.RemoveDeleted();
        if (KnowsSettings)
        {
            Ending.ProposeIfUnused();
            Trims.ProposeDue();
        }

        Compaction.ProposeIfDue();
        Removals.RemoveDone();
        Timers.RunIfDue();
        Copying.EndIfPromoted();
        Publishes.ForgetSilentProducers();
    }

    TimeSpan? IReplicatedStateMachine.UntilDue() =>
        _machine.IsEnded || Hold.IsResting ? CallTimes.Of(_services.Time).JobPause
        : Sooner(
            Sooner(Sooner(Compaction.UntilDue, Trims.UntilDue), _tail!.UntilForgotten(NowNanoseconds)),
            Sooner(Sooner(_tail.UntilExpiry(NowNanoseconds), Timers.UntilDue), Ending.UntilUnused));

    byte[] IReplicatedStateMachine.Save() => _machine.Save();

    bool IReplicatedStateMachine.TryReserve(ReadOnlyMemory<byte> state) => Room.TryReserve(ChannelState.Parser.ParseFrom(state.Span).Bytes);

    void IReplicatedStateMachine.Restore(ReadOnlyMemory<byte> state)
    {
        _machine = ChannelStateMachine.Restore(state.Span);
        TailReader.Forget();
        _forecast.Forget();
        NoteUse();
    }

    /// <summary>The messages of a log entry; null for another command.</summary>
    internal RecordBatch? BatchIn(ReadOnlyMemory<byte> command) => command.Span[0] switch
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

        Publishes.OnDecided(batch);
    }

    private object? ApplyCommand(ulong index, ChannelCommand command)
    {
        if (command.Compact is { } compact && !_machine.IsEnded)
        {
            Compaction.Start(index, compact);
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
                Removals.OnConsumerCommand(command);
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
                Copying.OnStageChanged();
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
                Removals.OnConsumerCommand(command);
                NoteUse();
                break;
            case ChannelCommand.CommandOneofCase.AddMember:
            case ChannelCommand.CommandOneofCase.RemoveMember:
                NoteUse();
                break;
        }
    }

    private void OnRemoved(Remove removed)
    {
        if (_tail is not null)
        {
            Compaction.OnRemoved(removed);
        }

        _log.TrimTo(_machine.FirstSequence, removed.Remains?.KeptFrom ?? 0);
        Committed.TellRemoved(removed);
        _matches?.OnRemoved(removed);
    }

    private void OnHoldChanged()
    {
        if (IsHeld)
        {
            _ends.Tell();
        }
        else
        {
            Resume();
        }
    }

    /// <summary>
    /// Handles the channel's end: fails the batches that wait for earlier ones, which would wait for ever, and on the leader reports the end.
    /// </summary>
    private void OnEnded(bool isUnused)
    {
        Publishes.AbandonOrders();
        if (_tail is not null)
        {
            if (isUnused)
            {
                Ending.Unused(this, _machine);
            }

            Ending.Report();
        }
    }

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

    private static TimeSpan? Sooner(TimeSpan? one, TimeSpan? other) => one is null || other < one ? other : one;
}

/// <summary>Result of a batch, of which some records may not be stored.</summary>
internal sealed record StoredBatch(ulong FirstSequence, ReadOnlyMemory<byte> Verdicts);
