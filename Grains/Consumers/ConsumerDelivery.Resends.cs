using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Headers;
using Bayou.Replication;
using Bayou.Storage;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Dead letters that are sent again. A limit of the stream may drop the message before a client has it, so its letter stays until the message is acknowledged
/// or has a new letter. The log says which letter belongs to which message. If such a note is lost, the letter stays and can be sent once more.
/// </summary>
internal sealed partial class ConsumerDelivery
{
    /// <summary>Most letters that are sent again and not finished, unless the consumer allows more pending messages.</summary>
    private const int MaxResent = 10_000;

    /// <summary>The letters by the sequences of their messages. Null until there is one, as is <see cref="_finishedLetters"/>.</summary>
    private Dictionary<ulong, ResentLetter>? _resent;

    /// <summary>The letters that are to be deleted.</summary>
    private Queue<ResentLetter>? _finishedLetters;

    /// <summary>Acks that came while a letter was being sent again. A quick client can acknowledge the message before its letter is noted here.</summary>
    private HashSet<ulong>? _earlyAcks;
    private bool _isDeleting;

    /// <summary>
    /// Delivers the message of a dead letter again: the original with a new count of deliveries, or else a copy. One call at a time; after a failure the
    /// delivery must be stopped.
    /// </summary>
    /// <param name="letter">The letter.</param>
    /// <param name="origin">Its headers.</param>
    /// <param name="deletesLetter">Whether this consumer is to delete the letter when the message is finished.</param>
    public Task<ConsumerChange> ResendAsync(StoredMessage letter, DeadLetterHeaders origin, bool deletesLetter) => Executor.RunAsync(() =>
    {
        var work = ResendAfterAsync(_letterWork, letter, origin, deletesLetter);
        _letterWork = work;
        return work;
    });

    private static ConsumerChange RefuseResend(string reason) => new(ConsumerOutcome.Unavailable, Reason: reason);

    /// <summary>Whether no limit or header can remove a message before its consumer has finished it.</summary>
    private static bool KeepsMessages(StreamSettings? stream) =>
        stream is { MaxAge.Ticks: <= 0, AllowsTtl: false, AllowsRollup: false } and ({ DiscardsNew: true } or { MaxMessages: <= 0, MaxBytes: <= 0 })
            and ({ MaxMessagesPerSubject: <= 0 } or { DiscardsNewPerSubject: true });

    private async Task<ConsumerChange> ResendAfterAsync(Task previous, StoredMessage letter, DeadLetterHeaders origin, bool deletesLetter)
    {
        await Task.WhenAny(previous);
        RequireRunning();
        var known = _resent?.Values.FirstOrDefault(one => (one.Letter, one.Timestamp, one.Stream) == (letter.Sequence, letter.Timestamp, Settings.DeadLetters));
        if (known is not null && !ForgetIfLost(known))
        {
            return new ConsumerChange(ConsumerOutcome.Done) { DeletesLetter = true };
        }

        if (_resent?.GetValueOrDefault(origin.Sequence) is { Stage: ResentStage.Finished })
        {
            return RefuseResend("an earlier letter of its message is still being deleted, so try again");
        }

        if (deletesLetter && _resent?.Count >= Math.Max(MaxResent, Settings.MaxPending))
        {
            return RefuseResend($"{_resent.Count} letters that were sent again wait for their acks");
        }

        if (IsOfWorkQueue && IsBesideFilter(origin.Sequence))
        {
            return RefuseResend("its job is still in the queue, and the consumer's filter no longer matches its subject");
        }

        if (WillPassOver(origin))
        {
            return RefuseResend("its original is still in the stream, and the consumer's filter or deliver policy leaves it out");
        }

        var acks = _earlyAcks = [];
        var (sequence, refusal) = (origin.Sequence, (string?)null);
        if (!await ReviveAsync(origin.Sequence, origin.Timestamp))
        {
            (sequence, refusal) = await Letters!.ResendAsync(Settings, letter, IsUnfinished);
        }

        _earlyAcks = null;
        if (refusal is not null)
        {
            return RefuseResend(refusal);
        }

        // A message can have two letters after a long outage. One of them is enough to keep it safe.
        if (!deletesLetter || _resent?.ContainsKey(sequence) == true)
        {
            return new ConsumerChange(ConsumerOutcome.Done);
        }

        RequireRunning();
        if (_refusal is not null && KeepsMessages(Channel.Stream))
        {
            // Other letters wait for this one's room, and its message may wait for them. The stream keeps that message, so the letter need not.
            await Channel.SyncAsync();
            return new ConsumerChange(ConsumerOutcome.Done);
        }

        var resent = new ResentLetter { Sequence = sequence, Stream = Settings.DeadLetters, Letter = letter.Sequence, Timestamp = letter.Timestamp };
        (_resent ??= [])[sequence] = resent;
        var logged = ProposeAsync(resent);
        if (acks.Contains(sequence))
        {
            FinishResent(sequence);
        }

        await logged;
        return new ConsumerChange(ConsumerOutcome.Done) { DeletesLetter = true };
    }

    /// <summary>Whether the original of a letter lies ahead of the consumer, which was made again or reset since, and will not be delivered.</summary>
    private bool WillPassOver(DeadLetterHeaders origin) =>
        origin.Sequence > _plan.LastSent && origin.Sequence <= Channel.LastSequence
        && TryRead(_reader, origin.Sequence, out var original) && original.Timestamp == origin.Timestamp
        && !_selection.TryFindNext(origin.Sequence - 1, origin.Sequence, out _);

    private void ResumeResent(SubscriptionSnapshot? state)
    {
        foreach (var letter in state?.Resent ?? [])
        {
            (_resent ??= [])[letter.Sequence] = letter;
            if (letter.Stage == ResentStage.Finished)
            {
                (_finishedLetters ??= []).Enqueue(letter);
            }
        }
    }

    /// <summary>Whether the stream has a message that this consumer has yet to get, or to finish.</summary>
    private bool IsUnfinished(ulong sequence)
    {
        if (Channel.IsDeleted(sequence) || _plan.Failed.IsParked(sequence))
        {
            return false;
        }

        try
        {
            return sequence > _plan.LastSent ? _selection.TryFindNext(sequence - 1, sequence, out _)
                : _plan.IsUnacknowledged(sequence)
                    || (_order is { } order && (order.IsInherited(sequence) || (_keys!.FindHash(sequence) is { } key && order.IsHeld(sequence, key))));
        }
        catch (UnreadableException)
        {
            // The segment is being repaired, so the message is still there.
            return true;
        }
    }

    /// <summary>Called before the ack is applied, so that the log learns of it before a work queue removes the message.</summary>
    private void NoteAckForLetter(in ConsumerAck ack)
    {
        if ((_resent is not null || _earlyAcks is not null) && ack.Sequence <= _plan.LastSent
            && (ack.Meaning == AckMeaning.Done || (ack.Meaning == AckMeaning.Ended && !HasDeadLetters)))
        {
            _earlyAcks?.Add(ack.Sequence);
            FinishResent(ack.Sequence);
        }
    }

    /// <summary>Has the letter of a message deleted, if the message was sent again.</summary>
    private void FinishResent(ulong sequence)
    {
        if (_resent?.GetValueOrDefault(sequence) is { Stage: ResentStage.Sent } sent)
        {
            (_finishedLetters ??= []).Enqueue(_resent[sequence] = Advance(sent, ResentStage.Finished));
            DeleteLettersIfDue();
        }
    }

    /// <summary>Forgets a letter whose message was removed or passed over, so that it is an ordinary letter again; false for any other.</summary>
    private bool ForgetIfLost(ResentLetter letter)
    {
        var isLost = letter.Stage == ResentStage.Sent && !IsUnfinished(letter.Sequence);
        if (isLost)
        {
            Forget(letter);
        }

        return isLost;
    }

    private void Forget(ResentLetter letter)
    {
        _resent!.Remove(letter.Sequence);
        Advance(letter, ResentStage.Forgotten);
    }

    /// <summary>The sequences of the letters that this consumer is going to delete; null for none.</summary>
    private ulong[]? InspectResent()
    {
        if (_resent is null || IsStopped)
        {
            return null;
        }

        _resent.Values.ToList().ForEach(letter => ForgetIfLost(letter));
        return _resent.Count == 0 ? null : [.. _resent.Values.Where(letter => letter.Stream == Settings.DeadLetters).Select(static letter => letter.Letter)];
    }

    /// <summary>Proposes the next stage of a letter, and returns the letter in that stage.</summary>
    private ResentLetter Advance(ResentLetter letter, ResentStage stage)
    {
        var next = new ResentLetter(letter) { Stage = stage };
        _ = LogAsync();
        return next;

        async Task LogAsync()
        {
            try
            {
                await ProposeAsync(next);
            }
            catch (ReplicaUnavailableException)
            {
                // The next leader goes on from the earlier stage. At worst the letter stays.
            }
            catch (Exception exception)
            {
                OnFailed(exception);
            }
        }
    }

    private Task ProposeAsync(ResentLetter letter) =>
        Channel.ProposeAsync(new ChannelCommand { NoteResent = new NoteResent { Subscription = _number!.Value, Letter = letter } });

    private void DeleteLettersIfDue()
    {
        if (_finishedLetters is { Count: > 0 } && !_isDeleting)
        {
            _ = DeleteLettersAsync(_finishedLetters);
        }
    }

    private async Task DeleteLettersAsync(Queue<ResentLetter> finished)
    {
        _isDeleting = true;
        var backoff = LetterPauses();
        while (!IsStopped && finished.TryPeek(out var letter))
        {
            if (!await TryDeleteAsync(letter))
            {
                await Task.Delay(backoff.Next(), Time);
            }
            else if (!IsStopped)
            {
                Forget(finished.Dequeue());
                backoff.Reset();
            }
        }

        _isDeleting = false;
    }

    private async Task<bool> TryDeleteAsync(ResentLetter letter)
    {
        try
        {
            return await Letters!.TryDeleteAsync(Settings, letter);
        }
        catch (Exception exception)
        {
            // The trouble is that of another stream, and must not stop this one.
            if (!exception.IsPassing())
            {
                LetterNotDeleted(exception, letter);
            }

            return false;
        }
    }
}
