using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Dead letters. The log first learns that a message is given up, then its letter is stored, and only then does it count as acknowledged. Where its key is to
/// wait, it is parked instead. A new leader goes on from either step.
/// </summary>
internal sealed partial class ConsumerDelivery
{
    /// <summary>Most letters of one try. A consumer with a policy can owe many more, and must not send them all every few seconds.</summary>
    private const int MaxLettersPerTry = 4096;

    /// <summary>Most refused letters that a consumer with a policy remembers where acks remove nothing. The stream keeps their originals anyway.</summary>
    private const int MaxOwedToPolicy = 10_000;

    /// <summary>The reasons that clients gave for terminated messages. They are in no log.</summary>
    private Dictionary<ulong, string>? _reasons;

    /// <summary>The last work on letters. Storing and sending again take turns, or a message that is sent again could end for its earlier letter.</summary>
    private Task _letterWork = Task.CompletedTask;

    /// <summary>Ends the pause after a refusal, which must not hold up the letters of other messages.</summary>
    private TaskCompletionSource? _newLetter;
    private bool _hasNewLetters = true;
    private bool _isStoring;
    private string? _refusal;

    /// <summary>The next try begins behind this message, so that refused letters hold up no later ones.</summary>
    private ulong _triedTo;
    private long _skippedLetters;

    /// <summary>Reaches the consumer's stream for dead letters.</summary>
    public ConsumerDeadLetters? Letters { get; init; }

    /// <summary>Whether <see cref="Interfaces.FormatLevels.ResentLetters"/> is in force.</summary>
    public Func<bool> SavesLetterRevivals { get; init; } = static () => false;

    /// <summary>Called in the delivery's turns when deleting a letter fails for another reason than a change of leader.</summary>
    public Action<Exception, ResentLetter> LetterNotDeleted { get; init; } = static (_, _) => { };

    /// <summary>Called in the delivery's turns with a message whose dead letter is refused, whenever the reason changes.</summary>
    public Action<ConsumerSettings, ulong, string> LetterRefused { get; init; } = static (_, _, _) => { };

    /// <summary>Called in the delivery's turns with the first message that gets no letter because too many are refused.</summary>
    public Action<ConsumerSettings, ulong> LetterSkipped { get; init; } = static (_, _) => { };

    private bool HasDeadLetters => Settings.DeadLetters.Length > 0;

    /// <summary>Whether a given-up message keeps its key at least until its letter is stored. A policy's letters do that only with <c>wait</c>.</summary>
    private bool KeysWaitForLetters => HasDeadLetters && (Settings.KeyWaits || Settings.DeadLettersChoice != LetterChoice.Policy);

    private IEnumerable<ulong> Unstored => _plan.Failed.GivenUp.Where(sequence => !(Settings.KeyWaits && _plan.Failed.IsParked(sequence)));

    /// <summary>Why new settings must be refused: keys wait for letters that a change of their stream would put out of reach. Null if none do.</summary>
    public Task<string?> FindStrandedKeysAsync(ConsumerSettings changed) => Executor.RunAsync(() => Task.FromResult(
        changed.KeyWaits && HasDeadLetters && changed.DeadLetters != Settings.DeadLetters && _plan.Failed.GivenUp.Any(IsWaitedFor)
            && Letters!.HasStream(Settings)
            ? $"keys wait for dead letters in the stream {Settings.DeadLetters}; send those again or drop them before another stream is named"
            : null));

    /// <summary>
    /// Before settings name another stream for letters: has the log say which letters of waiting keys that stream lacks, since a leader that finds the new
    /// settings looks for none. False if the stream cannot be searched now.
    /// </summary>
    public Task<bool> TryOweLettersAsync(ConsumerSettings changed) => Executor.RunAsync(async () =>
    {
        if (changed is not { KeyWaits: true, DeadLetters.Length: > 0 } || changed.DeadLetters == Settings.DeadLetters
            || !_plan.Failed.GivenUp.Any(_plan.Failed.IsParked))
        {
            return true;
        }

        var round = SettleAfterAsync(_letterWork);
        _letterWork = round;
        var isSettled = await round;
        _hasNewLetters = true;
        await RequireReportAsync();
        return isSettled;

        async Task<bool> SettleAfterAsync(Task previous)
        {
            await Task.WhenAny(previous);
            RequireRunning();
            return await SettleParkedAsync(_plan, changed);
        }
    });

    /// <summary>Ends the original of a dead letter if its key waits, so that the key goes on. Completes when that is in the log.</summary>
    public Task<bool> UnparkAsync(ulong sequence, long timestamp) => Executor.RunAsync(async () =>
    {
        await Task.WhenAny(_letterWork);
        RequireRunning();

        // A letter can be stored although its answer was lost. The next try would count as a duplicate, and park a message that has no letter.
        var isWaitedFor = Settings.KeyWaits ? _plan.Failed.IsGivenUp(sequence) : _plan.Failed.IsParked(sequence);
        if (isWaitedFor && (!TryRead(_reader, sequence, out var original) || original.Timestamp == timestamp))
        {
            End(sequence);
            Pump();
        }
        else if (_plan.IsUnacknowledged(sequence) && !_plan.Failed.IsGivenUp(sequence))
        {
            await RenewLetterIdAsync(sequence);
        }

        await RequireReportAsync();

        // The letter is deleted next, and without it a key that is blocked again after a power cut would stay so.
        await Channel.SyncAsync();
        return true;
    });

    /// <summary>
    /// The first message of a stream of interest whose letter is owed or waited for, and that a new filter leaves out; 0 for none. A leader of an earlier
    /// release would not keep it.
    /// </summary>
    private async Task<ulong> FindLetterAtRiskAsync(SubjectFilter? filter)
    {
        if (!HasDeadLetters || Channel.Stream?.Retention != StreamRetention.Interest || !_plan.Failed.GivenUp.Any(IsLeftOut))
        {
            return 0;
        }

        await Task.WhenAny(_letterWork);
        RequireRunning();
        return _plan.Failed.GivenUp.FirstOrDefault(IsLeftOut);

        bool IsLeftOut(ulong sequence) => IsBeside(filter, sequence) && !IsBesideFilter(sequence);
    }

    private bool IsWaitedFor(ulong sequence) => _plan.Failed.IsParked(sequence) && !Channel.IsDeleted(sequence);

    /// <summary>Delivers the original of a dead letter again, with a new count of deliveries. False if it is gone, or about to go.</summary>
    private async Task<bool> ReviveAsync(ulong sequence, long timestamp)
    {
        await RequireReportAsync();
        RequireRunning();
        if (!TryRead(_reader, sequence, out var original) || original.Timestamp != timestamp)
        {
            return false;
        }

        var key = _keys?.HashOf(original) ?? 0;
        if (!_plan.Failed.IsGivenUp(sequence))
        {
            if (sequence > _plan.LastSent || _plan.IsUnacknowledged(sequence) || _order?.IsInherited(sequence) == true || _order?.IsHeld(sequence, key) == true)
            {
                await RenewLetterIdAsync(sequence);
                await RequireReportAsync();
                return true;
            }

            if (Channel.RemovesAcknowledged)
            {
                return false;
            }
        }

        await ProposeRevivalAsync(sequence);
        RequireRunning();
        var hasItsKey = KeysWaitForLetters && _plan.Failed.IsGivenUp(sequence);
        _plan.Failed.Forget(sequence);
        if (_order is null || hasItsKey)
        {
            _plan.Queue(sequence, deliveries: 0);
        }
        else
        {
            _order.Hold(sequence, key);
        }

        Pump();

        // The revival alone would show a new leader a message that has had a delivery.
        await RequireReportAsync();
        return true;
    }

    /// <summary>
    /// For a message that needs no delivery, but whose letter is deleted next: a new letter must not count as a duplicate of that one. The log forgets its
    /// count and delay, until the next report tells them again.
    /// </summary>
    private async Task RenewLetterIdAsync(ulong sequence)
    {
        await ProposeRevivalAsync(sequence);
        _plan.Failed.Renew(sequence);
    }

    private async Task RequireReportAsync()
    {
        if (!await Progress!.ReportAsync())
        {
            throw ProposalQueue.NotLeader(leader: null);
        }
    }

    private async Task ProposeRevivalsAsync(List<ulong> sequences)
    {
        const int AtOnce = 256;
        foreach (var some in sequences.Chunk(AtOnce))
        {
            await Task.WhenAll(some.Select(ProposeRevivalAsync));
        }
    }

    private Task ProposeRevivalAsync(ulong sequence) => ProposeRevivalAsync(_number!.Value, sequence);

    private Task ProposeRevivalAsync(ulong number, ulong sequence) => Channel.ProposeAsync(new ChannelCommand
    {
        ReviveMessage = new ReviveMessage { Subscription = number, Sequence = sequence, SavesLetterRevivals = SavesLetterRevivals() },
    });

    /// <summary>Gives a message up that its client has terminated.</summary>
    private void Terminate(in ConsumerAck ack)
    {
        if (_plan.Terminate(ack.Sequence) && !TryLeave(ack.Sequence))
        {
            NoteNewLetter(ack.Sequence);
            if (ack.Reason is { } reason)
            {
                (_reasons ??= [])[ack.Sequence] = reason;
            }
        }
    }

    private void OnGivenUp(ulong sequence)
    {
        GivenUp(sequence, _plan.Failed.CountOf(sequence));
        NoteNewLetter(sequence);
    }

    private void NoteNewLetter(ulong sequence)
    {
        _hasNewLetters = true;
        if (!KeysWaitForLetters)
        {
            _order?.Finish(sequence);
        }

        // With many refused letters, a try for each new one would keep the server busy.
        if (!_plan.Failed.HoldsBack)
        {
            _newLetter?.TrySetResult();
        }
    }

    private void StoreIfDue()
    {
        DeleteLettersIfDue();
        if (_hasNewLetters && HasDeadLetters && !_isStoring && !_isHeld && IsSureToLead())
        {
            _ = StoreAllAsync();
        }
    }

    /// <summary>Begins short, for a change of leader, and ends long, since a full stream may refuse letters for hours.</summary>
    private Backoff LetterPauses() => new(CallTimes.Of(Time).JobPause / 20, CallTimes.Of(Time).JobPause * 5);

    /// <summary>Stores the letters that are due. If some are refused, the next try comes after a growing pause. Deliveries continue meanwhile.</summary>
    private async Task StoreAllAsync()
    {
        (_isStoring, _hasNewLetters) = (true, false);
        try
        {
            var backoff = LetterPauses();
            while (!IsStopped && Unstored.Any())
            {
                _newLetter = new TaskCompletionSource();
                var round = StoreAfterAsync(_letterWork);
                _letterWork = round;
                if (!await round)
                {
                    await _newLetter.Task.EndsWithinAsync(backoff.Next(), Time);

                    // A new letter ends the pause in the middle of another turn.
                    await Task.Yield();
                }
            }
        }
        catch (Exception exception)
        {
            // No caller awaits this task, so its failure is reported here.
            _hasNewLetters = true;
            OnFailed(exception);
        }

        (_isStoring, _refusal, _reasons, _triedTo) = (false, null, null, 0);
    }

    /// <summary>One try for the next letters; false if a pause is to follow.</summary>
    private async Task<bool> StoreAfterAsync(Task previous)
    {
        await Task.WhenAny(previous);
        var (plan, due) = (_plan, Unstored.SkipWhile(sequence => sequence <= _triedTo).Take(MaxLettersPerTry).ToList());
        var triedTo = due.Count == MaxLettersPerTry ? due[^1] : 0;
        if (IsStopped || !await Progress!.ReportAsync() || IsStopped || !IsSureToLead())
        {
            return false;
        }

        var failed = plan.Failed;
        if (due.Exists(failed.IsParked))
        {
            return await SettleParkedAsync(plan, Settings);
        }

        // A letter would take a job from the consumer that has its subject now, or from a worker of the one that had it.
        due.RemoveAll(TryLeaveGivenUp);
        var areSomeInHand = due.RemoveAll(IsWithAnother) > 0;
        var outcome = await Letters!.StoreAsync(Settings, [.. due.Where(failed.IsGivenUp).Select(sequence =>
            new DeadLetter(sequence, failed.DeliveriesOf(sequence), failed.IsTerminated(sequence), _reasons?.GetValueOrDefault(sequence)))]);
        if (IsStopped || plan != _plan)
        {
            return false;
        }

        // A message that is given up again loses its earlier letter once it has a new one.
        outcome.Stored.ForEach(FinishResent);
        outcome.Stored.ForEach(ParkOrEnd);
        outcome.Gone.ForEach(ParkOrEnd);
        var hasKeptLetters = await KeepEarlierLettersAsync(plan, outcome.LackRoom);
        if (hasKeptLetters || IsStopped || plan != _plan)
        {
            // The next try tells which letters are still refused.
            Wake();
            return hasKeptLetters;
        }

        NoteRefusal(Settings, outcome);
        var goesOn = (outcome.Refused == 0 && !areSomeInHand) || (outcome.Refusal is not null && await TrySkipLettersAsync(due));
        _triedTo = goesOn ? 0 : triedTo;
        Wake();
        return goesOn;
    }

    /// <summary>
    /// Looks for the letters of the parked messages, since a limit or a purge may have taken them while their keys waited. A message without one is owed a
    /// new one, and only the others may end. False if a pause is to follow.
    /// </summary>
    private async Task<bool> SettleParkedAsync(ConsumerPlan plan, ConsumerSettings settings)
    {
        var failed = plan.Failed;
        var parked = failed.GivenUp.Where(failed.IsParked).ToList();
        var found = await Letters!.SearchAsync(settings, parked);
        if (IsStopped || plan != _plan || _isHeld)
        {
            return false;
        }

        NoteRefusal(settings, found);
        List<ulong> settled = [.. found.Stored, .. found.Gone];
        settled.ForEach(ParkOrEnd);
        Wake();
        if (found.Refused > 0)
        {
            return false;
        }

        // The new letters need other ids, or their stream could take them for repetitions of those that are gone.
        var missing = parked.Except(settled).Where(failed.IsParked).ToList();
        try
        {
            await ProposeRevivalsAsync(missing);
        }
        catch (ReplicaUnavailableException)
        {
            // The log may have forgotten some of their counts.
            missing.ForEach(failed.Renew);
            return false;
        }

        missing.FindAll(failed.IsParked).ForEach(failed.Unpark);
        return true;
    }

    /// <summary>
    /// Lets the earlier letter of a message that was sent again stand for a new one that has no room; false if there is none. If it were deleted instead,
    /// another letter could take its room.
    /// </summary>
    private async Task<bool> KeepEarlierLettersAsync(ConsumerPlan plan, List<ulong> sequences)
    {
        var hasKept = false;
        foreach (var sequence in sequences)
        {
            if (_resent?.GetValueOrDefault(sequence) is not { Stage: ResentStage.Sent } earlier)
            {
                continue;
            }

            var origin = await Letters!.TryReadAsync(Settings, earlier);
            if (IsStopped || plan != _plan)
            {
                return false;
            }

            // A letter lets only the key of its own original go on, so a copy must not wait for it.
            if (origin is not null && (!Settings.KeyWaits || origin.Sequence == sequence) && _resent.GetValueOrDefault(sequence) is { Stage: ResentStage.Sent })
            {
                Forget(earlier);
                ParkOrEnd(sequence);
                hasKept = true;
            }
        }

        return hasKept;
    }

    /// <summary>For a message that has its letter, or is gone.</summary>
    private void ParkOrEnd(ulong sequence)
    {
        if (!_plan.Failed.IsGivenUp(sequence))
        {
            return;
        }

        _reasons?.Remove(sequence);
        if (Settings.KeyWaits && !Channel.IsDeleted(sequence))
        {
            _plan.Failed.Park(sequence);
        }
        else
        {
            End(sequence);
        }
    }

    private void NoteRefusal(ConsumerSettings settings, LetterOutcome outcome)
    {
        if (outcome.Refusal is { } refusal && refusal != _refusal)
        {
            _refusal = refusal;
            LetterRefused(settings, outcome.Refused, refusal);
        }
    }

    /// <summary>Forgets messages whose letters were just refused, as if there were no policy, while too many are owed. False if it forgets none.</summary>
    private async Task<bool> TrySkipLettersAsync(List<ulong> tried)
    {
        var excess = _plan.Failed.GivenUp.Count - MaxOwedToPolicy;
        if (excess <= 0 || KeysWaitForLetters)
        {
            return false;
        }

        var skipped = await TryForgetAsync([.. tried.Where(_plan.Failed.IsGivenUp).Take(excess)]);
        foreach (var sequence in skipped)
        {
            _reasons?.Remove(sequence);
            if (_skippedLetters++ == 0)
            {
                LetterSkipped(Settings, sequence);
            }
        }

        return skipped.Count > 0;
    }

    private DeadLetterStats? InspectLetters() => HasDeadLetters
        ? new DeadLetterStats(Unstored.Count(), _refusal ?? Letters?.FindWrongKind(Settings))
        {
            ResentLetters = InspectResent(),
            SkippedCount = _skippedLetters,
        }
        : null;
}
