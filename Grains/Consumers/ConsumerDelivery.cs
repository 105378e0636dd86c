using System.Diagnostics.CodeAnalysis;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Delivers the messages of one JetStream consumer: to its waiting pull requests in turn, or to its push subject. A <see cref="ConsumerPlan"/> tracks the
/// pending messages.
/// </summary>
internal sealed partial class ConsumerDelivery : DeliveryPump, IDisposable
{
    /// <summary>Bytes written in one turn, before other work gets to run.</summary>
    private const int TargetBytes = 64 * 1024;

    /// <summary>The largest message where a stream has no limit of its own: nats-server's default.</summary>
    private const int DefaultBurstBytes = 1024 * 1024;

    /// <summary>How often to check whether unacknowledged messages have been deleted from the channel.</summary>
    private static readonly long TidyPause = TimeSpan.FromSeconds(1).Ticks;

    private WantedMessages _selection;
    private readonly RecordReader _reader;
    private readonly ulong? _number;
    private readonly PriorityGroup _group;
    private ConsumerPlan _plan;
    private GoneMessages _gone;
    private IDisposable? _listening;
    private readonly ConsumerReceivers _receivers;
    private MatchCount? _matches;

    /// <summary>Whether the consumer has no receivers, so that new messages need not wake it.</summary>
    private volatile bool _isAlone;
    private long _lastUse;

    /// <summary>The last search found no further message for the consumer up to this sequence.</summary>
    private ulong _searchedTo;

    /// <summary>Limits the delivery rate; null if messages are sent as fast as they are read.</summary>
    private DeliveryPace? _pace;

    /// <summary>The last message whose gap is replayed. A later one would wait for as long as the stream had been quiet before it.</summary>
    private ulong _replaysTo;

    /// <summary>Time until which the pace, or a worker of another consumer, holds back the next message.</summary>
    private long? _nextAt;
    private int _samples;

    /// <summary>The settings of the last change, which the log has before they take effect; null before the first.</summary>
    private ConsumerSettings? _loggedSettings;

    /// <summary>The server is stopping: pull requests are no longer kept waiting.</summary>
    private bool _isClosed;
    private long _lastDeliveryTime;
    private long _lastAckTime;
    private long _tidiesAt;

    /// <summary>The end of the present pause in Unix nanoseconds, as it was announced; 0 while there is none.</summary>
    private long _pausedUntil;

    /// <summary>The same on the delivery's clock.</summary>
    private long _resumesAt = Never;

    /// <summary>A reset or another filter is on its way into the log, and the position stands still until it is there.</summary>
    private bool _isHeld;

    /// <summary>A copy gets delayed messages too, which it needs if it is promoted. Null until the first one.</summary>
    private bool? _feedsCopy;

    /// <summary>The end of the last ack wait, as it was when the consumer last seemed unused.</summary>
    private long _busyUntil;

    /// <param name="channel">The channel.</param>
    /// <param name="settings">The consumer's settings.</param>
    /// <param name="start">The consumer's start position and the messages that it gets.</param>
    /// <param name="number">The consumer's number in the log; null for a volatile consumer, which reports no progress.</param>
    /// <param name="open">Opens a writer to a receiver.</param>
    /// <param name="createPinId">Makes the id of a pin, which no earlier leader may have used.</param>
    /// <param name="executor">Runs the delivery's work, one turn at a time.</param>
    /// <param name="time">The clock.</param>
    /// <param name="onFailed">Called with failures that no caller waits for.</param>
    public ConsumerDelivery(
        IChannelView channel, ConsumerSettings settings, ConsumerStartState start, ulong? number, Func<ConsumerSettings, string, IReceiverWriter> open,
        Func<string> createPinId, ISerialExecutor executor, TimeProvider time, Action<Exception> onFailed)
        : base(channel, executor, time, onFailed)
    {
        (_matches, _filter) = (start.Matches, start.Matches?.Filter);
        Settings = settings;
        NewestUntil = start.Newest?.Until ?? 0;
        (PassedTo, _forgottenTo) = (start.PassedTo, start.ForgottenTo);
        _selection = new WantedMessages(channel, start.Matches?.Filter, start.Matches, start.Newest);
        _reader = new RecordReader(channel.OpenScan());
        _number = number;
        Begin(new ConsumerPlan(settings, BeginOrder(start.State), start.After, Now, UnixMilliseconds));
        _group = new PriorityGroup(group => new ConsumerPin(createPinId(), group, UnixNow), (what, pin) => Advised(Settings, what, pin));
        _receivers = new ConsumerReceivers(settings, open, Pump, onFailed, _group);
        _listening = Listen(start.Matches);
        ResumeResent(start.State);
        _lastUse = Now;
        _pace = PaceOf(settings);
        if (start.State is not null)
        {
            ResumeTimes(start.State);

            // An earlier leader has announced the pause.
            _pausedUntil = settings.PausedUntil > UnixNow ? settings.PausedUntil : 0;
            _receivers.BeginPush(Now, OnSubscribed);
        }
    }

    /// <summary>Called in each of the delivery's turns while the consumer has been unused for its inactive threshold.</summary>
    public Action Abandoned { get; set; } = static () => { };

    /// <summary>Called in the delivery's turns when a message has reached its delivery limit.</summary>
    public Action<ulong, uint> GivenUp { get; set; } = static (_, _) => { };

    /// <summary>Called in the delivery's turns for each ack that is picked as a sample.</summary>
    public Action<AcknowledgedDelivery> Sampled { get; set; } = static _ => { };

    /// <summary>Called in the delivery's turns when a pause begins or ends, and when a client gets or loses the pin.</summary>
    public Action<ConsumerSettings, ConsumerEvent, ConsumerPin?> Advised { get; set; } = static (_, _, _) => { };

    /// <summary>Lists the messages of the stream that match a filter. Only a consumer with a filter needs it.</summary>
    public Func<SubjectFilter, Task<MatchCount>>? CountMatches { get; init; }

    public ConsumerSettings Settings { get; private set; }

    /// <summary>Up to this sequence the consumer gets only the newest message of each subject.</summary>
    public ulong NewestUntil { get; }

    /// <summary>Up to this sequence the consumer may have passed over messages that its filter matches, so its position acknowledges none of them.</summary>
    public ulong PassedTo { get; private set; }

    /// <summary>Whether a receiver waits for the consumer's messages. Any thread.</summary>
    public bool HasReceivers => _receivers.Count > 0;

    protected override long NextDue => Math.Min(
        Math.Min(Math.Min(_plan.NextDeadline ?? Never, _nextAt ?? Never), Math.Min(_receivers.NextDue(), AbandonedAt)),
        Math.Min(Math.Min(Math.Min(_resumesAt, SavesWaitsAt), LooksForRoomAt), Math.Min(_group.PinEndsAt(Settings), LooksForBlockersAt)));

    /// <summary>
    /// When a consumer without room next checks whether the stream's limits have removed a pending message. A filtered consumer is woken only by its own
    /// subjects, but messages on others can displace that message.
    /// </summary>
    private long LooksForRoomAt => HasIndex && !_plan.HasRoom && _receivers.Count > 0 ? _lastUse + TidyPause : Never;

    /// <summary>When the consumer ends unless a client uses it before. It outlasts a pause, and letters whose originals would go with it.</summary>
    private long AbandonedAt => _receivers.Count == 0 && Settings.InactiveThreshold > TimeSpan.Zero && _pausedUntil == 0
        && !(HasDeadLetters && Channel.Stream?.Retention == StreamRetention.Interest && Unstored.Any())
        ? Math.Max(_lastUse, _busyUntil) + Settings.InactiveThreshold.Ticks
        : Never;

    private long UnixNow => UnixTime.ToNanoseconds(Time.GetUtcNow());

    /// <summary>Whether a <c>MatchCount</c> lists the matching messages, so that the consumer need not search for them.</summary>
    private bool HasIndex => _matches is not null && Channel.Stream is not null;

    /// <summary>Starts delivering, or continues with new settings.</summary>
    public void Resume(ConsumerSettings? settings = null) => Executor.Post(() =>
    {
        if (settings is not null)
        {
            _pace = settings.BytesPerSecond == Settings.BytesPerSecond ? _pace : PaceOf(settings);
            _lastUse = settings.InactiveThreshold == Settings.InactiveThreshold ? _lastUse : Now;
            Settings = settings;
            _plan.Change(settings);
            _receivers.Change(settings);
        }

        if (!IsStopped)
        {
            _receivers.BeginPush(Now, OnSubscribed);
            Pump();
        }
    });

    /// <summary>
    /// Prepares a change of the filter: stops until <see cref="Select"/>, brings the position into the log, and raises <see cref="PassedTo"/> to it. After a
    /// failure the delivery must be stopped.
    /// </summary>
    /// <returns>Null, or why the change must be refused. The delivery then goes on as it was.</returns>
    public Task<string?> HoldAsync(string[] filters) => Executor.RunAsync<string?>(async () =>
    {
        RequireRunning();
        var filter = SubjectFilter.Of(filters);
        if (await FindLetterAtRiskAsync(filter) is > 0 and var atRisk)
        {
            return _plan.Failed.IsParked(atRisk)
                ? $"a key waits for the dead letter of message {atRisk}, which the new filter leaves out; send it again or drop it first"
                : $"the dead letter of message {atRisk}, which the new filter leaves out, is not stored yet";
        }

        var owed = FindGivenUpJobsBeside(filter);
        if (owed.Find(sequence => Settings.KeyWaits || _plan.Failed.IsParked(sequence)) is > 0 and var waitedFor)
        {
            return $"a key waits for the dead letter of job {waitedFor}, which the new filter leaves out; send it again or drop it first";
        }

        ShareUnsureJobs(filter);
        (_isHeld, _filter, HadLeftJobs) = (true, filter, _leftJobs is { Count: > 0 });
        Pass(_searchedTo);
        PassedTo = Math.Max(PassedTo, _plan.LastSent);
        if (owed.Count > 0)
        {
            // A letter that is on its way ends its job. The other jobs go to the consumer that takes their subjects.
            await Task.WhenAny(_letterWork);
            RequireRunning();
            owed.ForEach(sequence => TryLeaveGivenUp(sequence));
        }

        ShareJobsInHand();
        _plan.CatchUp();
        return Progress is not { } progress || await progress.ReportAsync() ? null : throw ProposalQueue.NotLeader(leader: null);
    });

    /// <summary>Writes changed settings into the log. They take effect when the delivery resumes with them.</summary>
    /// <param name="number">The consumer's number in the log, which a volatile one may have got since it began.</param>
    /// <param name="settings">The new settings.</param>
    public Task LogSettingsAsync(ulong number, ConsumerSettings settings) => Executor.RunAsync(async () =>
    {
        if (!HasDeadLetters && settings is { DeadLetters.Length: > 0, IsVolatile: false })
        {
            // The consumer may have had letters before, and resets since then were not counted. A revival of no message gives new letters other ids.
            await ProposeRevivalAsync(number, sequence: 0);
        }

        _loggedSettings = settings;
        await LogRecordAsync(number);
        return true;
    });

    /// <summary>
    /// Changes the filter: the consumer gets <paramref name="newest"/> first, then the matching messages, or all messages if there is no filter.
    /// </summary>
    public void Select(MatchCount? matches, NewestMessages? newest) => Executor.Post(() =>
    {
        if (IsStopped)
        {
            matches?.Release();
            return;
        }

        // The new filter may match messages after the last delivered one that the consumer has already searched past; they stay skipped.
        Pass(_searchedTo);
        UseMatches(matches, newest);
        (_plan.Selection, _filter, _isHeld) = (_selection, matches?.Filter, false);
    });

    /// <summary>Adds a client's pull request. Messages and status replies go to the request's inbox.</summary>
    /// <exception cref="ReplicaUnavailableException">The consumer has moved to another silo, or was deleted.</exception>
    public Task<bool> PullAsync(PullOrder order) => Executor.RunAsync(async () =>
    {
        RequireRunning();
        var isSure = !order.HasToWait && Channel.HoldsLease;
        if (!order.HasToWait && !isSure && _receivers.Count > 0)
        {
            // Whether the request may queue behind the others depends on the remaining messages, which only a confirmed leader knows. A slow confirmation gives
            // no lease, but it proves that nothing was stored elsewhere before the request came.
            await Channel.ConfirmLeadingAsync();
            RequireRunning();
            isSure = true;
        }

        KeepInUse();
        _receivers.Add(order, isSure ? CountAvailable() : null, Now);
        if (_isClosed)
        {
            _receivers.Clear(ReceiverNotice.ServerShutdown);
        }

        Pump();
        return true;
    });

    /// <summary>Applies acks; if <paramref name="isConfirmed"/>, completes only when they are in the log. False if the consumer takes no acks.</summary>
    public Task<bool> AcknowledgeAsync(IReadOnlyList<ConsumerAck> acks, bool isConfirmed) => Executor.RunAsync(async () =>
    {
        RequireRunning();
        KeepInUse();
        var (now, time, unsure, hasLongerWait) = (Now, UnixNow, (List<ulong>?)null, false);
        foreach (var ack in acks)
        {
            Note(ack, time);
            if (ack.Sequence > _plan.LastSent && ack.Sequence <= Math.Min(_plan.MaybeSent, Channel.LastSequence) && Settings.Acks != ConsumerAcks.None
                && !_isHeld)
            {
                Inherit(ack.Sequence);
            }

            if (_order is { } order)
            {
                AdoptInherited(order, ack.Sequence);
            }

            NoteAckForLetter(ack);
            var isFinished = false;
            if (ack.Meaning == AckMeaning.Ended && HasDeadLetters)
            {
                Terminate(ack);
            }
            else if (_plan.Take(ack, now) is { } done)
            {
                Acknowledge(done);
                _order?.Finish(ack.Sequence);
                isFinished = true;
            }

            if (Jobs is { } jobs && jobs.MayHave(ack.Sequence))
            {
                hasLongerWait |= ack.Meaning == AckMeaning.Progress && jobs.OutlastsLog(Settings.Name, ack.Sequence, _plan.FirstWait, _unsureLoggedTo);
                if (ShareAnswer(jobs, ack, isFinished))
                {
                    (unsure ??= []).Add(ack.Sequence);
                }
            }
        }

        Pump();
        if (unsure is not null)
        {
            await RemoveJobs([.. unsure]);
        }

        if (hasLongerWait && _number is { } number)
        {
            RequireRunning();

            // The record lists all unsure jobs, so it has time to spare for the next reports. A new leader waits one ack wait at most.
            await LogRecordAsync(number, spare: _plan.FirstWait);
        }

        if (isConfirmed && Progress is { } progress && !await progress.ReportAsync())
        {
            throw ProposalQueue.NotLeader(leader: null);
        }

        if (isConfirmed)
        {
            await AwaitSavedDelaysAsync(acks);
        }

        return Settings.Acks != ConsumerAcks.None;
    });

    /// <summary>Completes when the log has all that the delivery knows.</summary>
    public Task ReportAsync() => Executor.RunAsync(async () =>
    {
        _plan.CatchUp();
        return Progress is not { } progress || await progress.ReportAsync() ? true : throw ProposalQueue.NotLeader(leader: null);
    });

    /// <summary>The first message whose dead letter is not stored yet, and that a reset to a sequence would not deliver again; 0 for none.</summary>
    public Task<ulong> FindOwedLetterAsync(ulong before) => Executor.RunAsync(() => Task.FromResult(
        _plan.Failed.GivenUp.FirstOrDefault(sequence =>
            HasDeadLetters && !_plan.Failed.IsParked(sequence) && !Channel.IsDeleted(sequence) && (sequence < before || IsBesideFilter(sequence)))));

    /// <summary>Whether the cause of <see cref="Abandoned"/> still holds.</summary>
    public Task<bool> IsAbandonedAsync() => Executor.RunAsync(() => Task.FromResult(!IsStopped && Now >= AbandonedAt));

    /// <summary>The consumer's position and counts.</summary>
    public Task<ConsumerStats> InspectAsync() => Executor.RunAsync(() => Task.FromResult(Inspect()));

    /// <summary>Moves the position over purged messages: up to a sequence, but not over a message that the consumer has yet to get.</summary>
    public Task<bool> PassPurgedAsync(ulong last) => Executor.RunAsync(() =>
    {
        if (IsStopped || _isHeld)
        {
            return Task.FromResult(false);
        }

        _gone.EndAll();
        Sweep();
        Pass(_selection.TryFindNext(_plan.LastSent, last, out var next) ? next - 1 : Math.Max(last, _searchedTo));
        _plan.ShowPurged(last);
        Pump();
        return Task.FromResult(true);
    });

    /// <summary>Takes the pin away from the pinned client, so that the next request without a pin gets one.</summary>
    public Task<bool> UnpinAsync() => Executor.RunAsync(() =>
    {
        RequireRunning();
        _group.Unpin(ConsumerEvent.Unpinned);
        Pump();
        return Task.FromResult(true);
    });

    /// <summary>
    /// Forgets all deliveries and goes on at a sequence or, with 0, after the ack floor. Waiting requests stay. Returns the figures before the next delivery.
    /// One call at a time; after a failure the delivery must be stopped.
    /// </summary>
    public Task<ConsumerStats> ResetAsync(ulong sequence) => Executor.RunAsync(async () =>
    {
        RequireRunning();

        _gone.EndAll();

        // Where acks remove messages, the floor lies before those that were given up: the reset must not count as their ack.
        var after = sequence > 0 ? Math.Min(sequence - 1, ConsumerPlan.MaxPosition)
            : BeforeWaiting(Channel.RemovesAcknowledged && _plan.FirstUnacknowledged is { } first ? first - 1 : _plan.FloorBeforeLetters);
        if (_number is { } number)
        {
            _isHeld = true;
            await Progress!.EndAsync();

            // Messages that a reset skips in a work queue must stay, as must all before a future start sequence. This order of the entries ensures that even if
            // the leader is lost between them.
            var keepsSkipped = Channel.Stream?.Retention == StreamRetention.WorkQueue || after > Channel.LastSequence;
            await MarkAsync(number, keepsSkipped ? Math.Max(PassedTo, after) : PassedTo, _forgottenTo);
            await Channel.ProposeAsync(new ChannelCommand { ResetConsumer = new ResetConsumer { Subscription = number, LastSent = after } });
            await MarkAsync(number, Math.Min(PassedTo, after), Math.Min(_forgottenTo, after));
            RequireRunning();
        }

        if (HasIndex && after < _plan.LastSent)
        {
            // The list of matches drops what the consumer has passed. The new one takes over in the turn that moves the position, or it would do the same.
            _isHeld = true;
            var matches = await CountMatches!(_matches!.Filter);
            if (IsStopped)
            {
                matches.Release();
            }

            RequireRunning();
            UseMatches(matches, _selection.Newest);
        }

        _gone.Dispose();
        Begin(new ConsumerPlan(Settings with { StartDeliveries = 0 }, BeginOrder(state: null), after, Now));
        (_isHeld, _searchedTo, _lastDeliveryTime, _lastAckTime, _pace) = (false, 0, 0, 0, PaceOf(Settings));
        var stats = Inspect();
        Executor.Post(Pump);
        return stats;
    });

    /// <summary>Tells current and later pull requests that the server is stopping. Acks are still accepted until the delivery ends.</summary>
    public Task CloseAsync() => Executor.RunAsync(() =>
    {
        _isClosed = true;
        _receivers.Clear(ReceiverNotice.ServerShutdown);
        return Task.FromResult(true);
    });

    /// <summary>Completes when the acks that remove messages are in the log. Without them, the jobs of a deleted consumer would be done again.</summary>
    public Task ReportAcksAsync() => Executor.RunAsync(async () =>
    {
        if (IsOfWorkQueue && !IsStopped && Progress is { } progress && !await progress.ReportAsync())
        {
            // An abandoned consumer would else try to end a thousand times a second, for as long as its store is away.
            _lastUse = Now;
            throw ProposalQueue.NotLeader(leader: null);
        }

        return true;
    });

    /// <summary>Delivers nothing more; waiting receivers are told why.</summary>
    public void Stop(ReceiverNotice reason) => Executor.Post(() =>
    {
        if (!IsStopped)
        {
            _receivers.Clear(reason);
            Dispose();
        }
    });

    /// <summary>Ends the delivery for a change of leader, and tells waiting receivers. Completes when all accepted acks are in the log.</summary>
    public Task LeaveAsync() => Executor.RunAsync(() =>
    {
        _receivers.Clear(ReceiverNotice.LeadershipChange);
        return EndInOrderAsync();
    });

    /// <summary>Ends the delivery without telling its receivers. In its turns.</summary>
    public void Dispose() => EndNow();

    protected override void Release()
    {
        _listening?.Dispose();
        _gone.Dispose();
        _selection.Dispose();
        _reader.Dispose();
        _keys?.Dispose();
        _matches?.Release();
        _receivers.Clear(reason: null);
    }

    [MemberNotNull(nameof(_plan), nameof(_gone))]
    private void Begin(ConsumerPlan plan)
    {
        (_plan, plan.Selection, _replaysTo) = (plan, _selection, Channel.LastSequence);
        _gone = new GoneMessages(Channel, plan, End);
        if (_number is { } logged)
        {
            Report(logged, plan, plan.LastSent, AddTimes);
        }
    }

    private void UseMatches(MatchCount? matches, NewestMessages? newest)
    {
        _matches?.Release();
        _selection.Dispose();
        _listening?.Dispose();
        _listening = Listen(matches);
        (_matches, _selection) = (matches, new WantedMessages(Channel, matches?.Filter, matches, newest));
    }

    private async Task MarkAsync(ulong number, ulong passedTo, ulong forgottenTo)
    {
        if ((passedTo, forgottenTo) != (PassedTo, _forgottenTo))
        {
            (PassedTo, _forgottenTo) = (passedTo, forgottenTo);
            await LogRecordAsync(number);
        }
    }

    /// <summary>Replaces the consumer's record in the log. On the executor, so that no record with earlier settings can follow a later one.</summary>
    private async Task LogRecordAsync(ulong number, long spare = 0)
    {
        var record = ConsumerCodec.ToRecord(_loggedSettings ?? Settings, NewestUntil, PassedTo, _forgottenTo);
        var loggedTo = Jobs?.SaveUnsure(Settings.Name, record, spare) ?? 0;
        await Channel.ProposeAsync(new ChannelCommand { ChangeConsumer = new ChangeConsumer { Subscription = number, Consumer = record } });
        _unsureLoggedTo = loggedTo;
    }

    private ConsumerStats Inspect()
    {
        _gone.EndAll();
        _receivers.LookAtAll(Now);
        SweepIfDue(Now);
        var floor = BeforeWaiting(_plan.FloorBeforeLetters);
        return new ConsumerStats
        {
            Settings = Settings,
            DeliveryCount = _plan.Deliveries,
            LastDelivered = _plan.LastDelivered,
            LastDeliveryTime = _lastDeliveryTime,
            AckFloorCount = _plan.AckFloor.Deliveries,
            AckFloor = floor,
            ShownFloor = _order is null && !HasDeadLetters ? _plan.ShownFloor : _plan.ShownFloor with { Sequence = Math.Min(_plan.ShownFloor.Sequence, floor) },
            FirstGivenUp = _plan.Failed.GivenUp.FirstOrDefault(),
            LastAckTime = _lastAckTime,
            AckPendingCount = _plan.PendingCount,
            RedeliveredCount = _plan.RedeliveredCount,
            WaitingCount = _receivers.RequestCount,
            PendingCount = CountPending(_plan.LastSent) + (_order?.WaitingCount ?? 0),
            IsBound = _receivers.IsBound,
            Pin = _group.Pin,
            Order = InspectOrder(),
            DeadLetters = InspectLetters(),
        };
    }

    private void RequireRunning()
    {
        if (IsStopped)
        {
            throw ProposalQueue.NotLeader(leader: null);
        }
    }

    /// <summary>Marks the consumer, and with it its channel, as in use now.</summary>
    private void KeepInUse()
    {
        (_lastUse, _busyUntil) = (Now, 0);
        Channel.NoteUse();
    }

    /// <summary>Subscribes to wake-ups for the messages that match the consumer's filter, so that other subjects and other consumers cost it nothing.</summary>
    private IDisposable? Listen(MatchCount? matches)
    {
        if (matches is not null && Channel.Stream is not null)
        {
            matches.Changed = OnNews;
            return null;
        }

        return Channel.Listen(OnNews);
    }

    private void OnSubscribed() => Executor.Post(() =>
    {
        _receivers.LookAtAddress(Now);
        Pump();
    });

    /// <summary>Called by the replica's worker when messages were stored or removed.</summary>
    private void OnNews()
    {
        if (!_isAlone)
        {
            Wake();
        }
    }

    protected override void Give(long now)
    {
        _nextAt = null;
        foreach (var sequence in _plan.Expire(now))
        {
            // A dead letter would take the job from the consumer that has its subject now.
            if (!TryLeave(sequence))
            {
                OnGivenUp(sequence);
            }
        }

        ForgetIfDue();
        if (!_plan.HasRoom || (MayBeHeldUp && now >= _tidiesAt))
        {
            _gone.EndAll();
            _tidiesAt = now + TidyPause;
        }

        if (_order is { IsFull: true })
        {
            SweepIfDue(now);
        }

        _receivers.Attend(now, _plan);
        NotePause(now);
        NoteUse(now);
        if (_group.PinEndsAt(Settings) <= now)
        {
            _group.Unpin(ConsumerEvent.PinTimedOut);
        }

        _plan.HasReceivers = _receivers.Count > 0 && _pausedUntil == 0;
        _isAlone = _receivers.Count == 0;

        // From here on either this turn sees a new message, or the thread that stored the message sees that a receiver waits.
        Interlocked.MemoryBarrier();
        try
        {
            if (_pausedUntil != 0)
            {
                _receivers.DismissHasty();
            }
            else if (_receivers.Count > 0 && !_isHeld && IsSureToLead())
            {
                Write(now);
                DismissHasty();
            }
        }
        catch (UnreadableException exception)
        {
            // The next turn reads again, since the segment may be repaired by then.
            OnFailed(exception);
        }
        finally
        {
            _receivers.Flush();
        }

        SettleIfDue(_order);
        StoreIfDue();
        SaveWaitsIfDue(now);
    }

    private void NotePause(long now)
    {
        var left = Settings.PausedUntil > 0 ? (Settings.PausedUntil - UnixNow) / TimeSpan.NanosecondsPerTick : 0;
        var until = left > 0 ? Settings.PausedUntil : 0;
        _resumesAt = left > 0 ? now + left : Never;
        if (until != _pausedUntil)
        {
            (_pausedUntil, _lastUse) = (until, now);
            Advised(Settings, until != 0 ? ConsumerEvent.Paused : ConsumerEvent.Resumed, null);
        }
    }

    private void NoteUse(long now)
    {
        if (_receivers.Count > 0)
        {
            KeepInUse();
        }
        else if (now >= AbandonedAt)
        {
            // A client that has pulled a message may work on it, and say nothing, until its ack wait ends.
            _busyUntil = Settings.Address.Length == 0 ? _plan.FindLastDeadline() : 0;
            if (now >= AbandonedAt)
            {
                Abandoned();
            }
        }
    }

    private void Write(long now)
    {
        var bytes = 0;
        while (bytes < TargetBytes && _receivers.Count > 0 && _plan.TryPeekAgain(out var again))
        {
            if (!TryWrite(again, now, ref bytes))
            {
                break;
            }
        }

        if (_order is { } order)
        {
            WriteInOrder(order, now, ref bytes);
        }
        else
        {
            while (bytes < TargetBytes && _receivers.Count > 0 && _plan.HasRoom && _nextAt is null
                && TryFindNew(out var next) && TryWrite(next, now, ref bytes))
            {
                PassOlder();
            }
        }

        if (bytes >= TargetBytes)
        {
            Executor.Post(Pump);
        }
    }

    /// <summary>Skips to the next message that the consumer wants; false if there is none, or if it is not reserved yet.</summary>
    private bool TryFindNew(out ulong sequence)
    {
        var last = Channel.LastSequence;
        if (!_selection.TryFindNext(_plan.LastSent, last, out sequence))
        {
            // With an index no search has to be repeated, so skipping the messages that do not match is not worth a log entry.
            Pass(HasIndex ? 0 : last);
            _searchedTo = last;
            return false;
        }

        Pass(sequence - 1);
        return !(Progress?.Reserved < sequence);
    }

    private bool HasToWait(in Record record, long now)
    {
        if (IsWithAnother(record.Sequence))
        {
            _nextAt = now + HandOverPause;
            _receivers.DismissHasty();
        }
        else if (_pace is { } pace && pace.DueAt(StoredAt(record), SizeOf(record)) is var due && due > now)
        {
            _nextAt = due;
        }

        return _nextAt is not null;
    }

    /// <summary>Reads a message; false if it is gone, was sent again for another consumer, or is a job that another has finished.</summary>
    private bool TryRead(RecordReader reader, ulong sequence, out Record record)
    {
        record = default;
        return !Channel.IsDeleted(sequence) && !IsFinishedByAnother(sequence)
            && reader.TryRead(sequence, out record) && (record.Headers.IsEmpty || !IsWithheld(record));
    }

    private bool IsWithheld(in Record record) => Channel.HasExpired(record.Headers, record.Timestamp)
        || (MessageSchedule.IsDelayed(record) && !(_feedsCopy ??= Settings.FeedsCopy()))
        || DeadLetterHeaders.IsResentForAnother(record, Settings.Name);

    /// <summary>Gives a message to the next receiver that has room; false if there is no such receiver, or if the pace holds it back.</summary>
    private bool TryWrite(ulong sequence, long now, ref int bytes)
    {
        if (TryLeave(sequence))
        {
            return true;
        }

        if (!TryRead(_reader, sequence, out var record))
        {
            Pass(sequence);
            End(sequence);
            return true;
        }

        return !HasToWait(record, now) && TryWrite(record, _plan.DeliveriesOf(sequence), _order?.WaitingCount ?? 0, now, ref bytes);
    }

    /// <summary>Delivers a message that is already read, with its count of deliveries and the number of other messages that wait for their keys.</summary>
    private bool TryWrite(in Record record, uint deliveries, ulong waiting, long now, ref int bytes)
    {
        var sequence = record.Sequence;
        var numbers = new DeliveryNumbers(deliveries, _plan.Deliveries + 1, CountPending(Math.Max(sequence, _plan.LastSent)) + waiting);
        if (!_receivers.TryGive(record, numbers, _plan.PendingCount, now))
        {
            // A priority policy may pass over requests that have room. Those that do not want to wait get nothing now.
            _receivers.DismissHasty();
            return false;
        }

        // The clock is read once in a turn, not for each message.
        _lastDeliveryTime = bytes > 0 ? _lastDeliveryTime : UnixNow;
        bytes += SizeOf(record);
        _pace?.OnSent(StoredAt(record), SizeOf(record), now);
        if (_plan.Send(sequence, now, deliveries))
        {
            Progress?.Acknowledge(new SequenceRange(sequence, sequence));
        }
        else if (_order is not null && Progress is not null)
        {
            _plan.NoteSentLater(sequence);
        }

        return true;
    }

    /// <summary>
    /// Handles an ack which shows that an earlier leader sent all messages up to <c>last</c>. They count as sent, so that the log can record their acks.
    /// Unacknowledged ones are redelivered.
    /// </summary>
    private void Inherit(ulong last)
    {
        while (_selection.TryFindNext(_plan.LastSent, last, out var sequence))
        {
            Pass(sequence - 1);
            if (_order is null)
            {
                _plan.Inherit(sequence);
            }
            else
            {
                _order.Inherit(new SequenceRange(sequence, sequence));
                _plan.PassTo(sequence);
            }
        }

        Pass(last);
    }

    private DeliveryPace? PaceOf(ConsumerSettings settings) => settings is { BytesPerSecond: <= 0, IsPaced: false } ? null : new DeliveryPace(
        settings.IsPaced, settings.BytesPerSecond, Channel.Stream is { MaxMessageBytes: > 0 and var largest } ? largest : DefaultBurstBytes, Now);

    /// <summary>The message's timestamp for pacing; null for a redelivery and after the replay, where messages keep no distance.</summary>
    private long? StoredAt(in Record message) => message.Sequence > _plan.LastSent && message.Sequence <= _replaysTo ? message.Timestamp : null;

    /// <summary>Size of a message, including subject, headers and a fixed overhead.</summary>
    private static int SizeOf(in Record message) => message.Subject.Length + message.Headers.Length + message.Payload.Length + 64;

    private void Note(in ConsumerAck ack, long time)
    {
        if (ack.Meaning is AckMeaning.Done or AckMeaning.Ended)
        {
            _lastAckTime = time;
        }

        if (ack.Meaning == AckMeaning.Done && Settings is { SampledAcks: > 0, Acks: ConsumerAcks.Explicit }
            && _plan.FindDelivery(ack.Sequence, Now) is { } delivery)
        {
            _samples += Math.Min(Settings.SampledAcks, 100);
            if (_samples >= 100)
            {
                _samples -= 100;
                Sampled(delivery);
            }
        }
    }

    /// <summary>Reports a range as acknowledged, except for the messages in it that were given up.</summary>
    private void Acknowledge(SequenceRange range)
    {
        foreach (var sequence in range.First < range.Last && _plan.Failed.GivenUp.Count > 0 ? _plan.Failed.GivenUp : [])
        {
            if (sequence >= range.First && sequence <= range.Last)
            {
                Progress?.Acknowledge(range with { Last = sequence - 1 });
                range = range with { First = sequence + 1 };
            }
        }

        Progress?.Acknowledge(range);
    }

    /// <summary>Treats a message as acknowledged: it is no longer pending, and is not delivered again.</summary>
    private void End(ulong sequence)
    {
        _plan.End(sequence);
        _order?.Finish(sequence);
        Progress?.Acknowledge(new SequenceRange(sequence, sequence));
        if (Jobs is { } jobs && jobs.MayHave(sequence))
        {
            jobs.Finish(Settings.Name, sequence);
        }
    }

    /// <summary>Skips the messages up to this sequence, which the consumer does not want.</summary>
    private void Pass(ulong sequence)
    {
        if (sequence > _plan.LastSent)
        {
            Progress?.Acknowledge(new SequenceRange(_plan.LastSent + 1, sequence));
            _plan.PassTo(sequence);
        }
    }

    /// <summary>
    /// Skips to <c>NewestUntil</c> once every newest-per-subject message is sent. From there the consumer gets all messages of whatever filter it has by then.
    /// </summary>
    private void PassOlder()
    {
        var after = _plan.LastSent;
        if (after < NewestUntil && _selection.CountNewest(ref after) == 0)
        {
            Pass(after);
        }
    }

    /// <summary>Counts the messages after a sequence that the consumer has yet to get. The count must be exact: clients wait for the last message.</summary>
    private ulong CountPending(ulong after)
    {
        var newest = _selection.CountNewest(ref after);
        after = Math.Max(after, Channel.FirstSequence - 1);
        return (ulong)newest + (_matches?.CountAfter(after) ?? Channel.CountBetween(after, Channel.LastSequence));
    }

    /// <summary>Counts the messages that a pull could get, new or again; null if only the next turn can tell.</summary>
    private ulong? CountAvailable() =>
        _isHeld || _order is not null || _plan.NextDeadline <= Now ? null : CountPending(_plan.LastSent) + (ulong)_plan.DueCount;

    /// <summary>Ends no-wait pulls when no message is left.</summary>
    private void DismissHasty()
    {
        if (_receivers.HasHasty() && !_plan.TryPeekAgain(out _) && !HasHeldToSend
            && (_order is { IsFull: true } || !_selection.TryFindNext(_plan.LastSent, Channel.LastSequence, out _)))
        {
            _receivers.DismissHasty();
        }
    }
}

/// <summary>Where a consumer begins.</summary>
/// <param name="After">The consumer starts after this sequence.</param>
/// <param name="State">The consumer's state in the log; null for a new consumer.</param>
/// <param name="Newest">The newest message of each subject, delivered first; null if the consumer does not start that way.</param>
/// <param name="Matches">The messages that match the consumer's filter; null for all.</param>
internal sealed record ConsumerStartState(ulong After, SubscriptionSnapshot? State, NewestMessages? Newest, MatchCount? Matches)
{
    /// <inheritdoc cref="ConsumerDelivery.PassedTo"/>
    public ulong PassedTo { get; init; }

    /// <summary>The last message that the consumer has given up and forgotten; 0 for none.</summary>
    public ulong ForgottenTo { get; init; }
}
