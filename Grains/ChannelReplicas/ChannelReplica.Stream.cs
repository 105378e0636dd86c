using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Subjects;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// A channel that is a stream. Its leader must know the messages of each subject, and reads them from the log when it begins to lead. Requests that need the
/// subjects wait until then; most publishes wait only for the ids of the duplicate window.
/// </summary>
public sealed partial class ChannelReplica
{
    /// <summary>Most proposals that wait for the stream to be read; further ones are refused, and their senders retry.</summary>
    private const int MaxHeld = 4096;

    /// <summary>How soon to retry a failed read of the stream.</summary>
    private static readonly TimeSpan ReadPause = TimeSpan.FromSeconds(1);

    /// <summary>Proposals that came before the stream was read.</summary>
    private readonly List<Proposal> _held = [];

    /// <summary>Tracks the messages that match the consumers' filters.</summary>
    private MatchCounts? _matches;

    /// <summary>State of the stream when this silo ceased to lead it, or the group went to sleep; for as long as nothing was applied since.</summary>
    private StreamTail? _known;

    private Task _removal = Task.CompletedTask;
    private bool _isRemoving;
    private bool _holdsPublish;
    private volatile StreamSettings? _stream;
    private volatile ChannelLimits _streamLimits = new();

    /// <summary>Settings of JetStream clients for the channel; null for a channel of NATS Streaming. Any thread.</summary>
    internal StreamSettings? Stream => _stream;

    /// <inheritdoc cref="StreamSettings.IsBeingRestored"/>
    internal bool IsBeingRestored => _stream is { IsBeingRestored: true };

    /// <summary>On the channel's worker: the streams that mirror or source this one.</summary>
    internal StreamCopier[] Copiers
    {
        get;
        set
        {
            field = value;
            if (_tail?.Stream?.Interest is { } interest)
            {
                interest.Copiers = value;
                RemoveDone();
            }
        }
    } = [];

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
        var (isNew, hasArrived) = (_stream is null, _stream is { IsArriving: true } && !stream.IsArriving);
        _stream = stream;
        _asksForSpeed = stream.AsksForSpeed();
        if (isNew)
        {
            _log.Files?.KeepIndexes(segment => Index(stream, segment));
        }

        if (_tail is { } tail)
        {
            tail.Limits = _streamLimits;
            if (tail.Stream is { } known)
            {
                known.Settings = stream;
                KeepByInterest(known);
                RemoveDone();
            }
            else if (tail.Early is { } early)
            {
                early.Settings = stream;
            }
            else if (isNew)
            {
                ReadStream(stream, tail);
            }

            ReleaseIfDue();
        }

        if (hasArrived && IsLeading)
        {
            _replica.Post(new WorkerAction(_ => EndMirrorIfPromoted()));
            Resume();
        }
    }

    /// <summary>As the leader: holds a proposal back until enough of the stream is read, or refuses it for a move. False if it may be proposed now.</summary>
    internal bool Holds(Proposal proposal)
    {
        if (RefusesWhileStill(proposal))
        {
            return true;
        }

        if (!IsReading && !(AwaitsGap && proposal is PublishProposal))
        {
            return false;
        }

        // No publish overtakes one that waits.
        if (proposal is PublishProposal publish && !_holdsPublish && !AwaitsGap)
        {
            if (_tail is { IsMirror: false, Early: { } early } && early.CanAdmit(publish.Header))
            {
                return false;
            }

            _holdsPublish = true;
        }

        if (_held.Count >= MaxHeld)
        {
            proposal.Fail(new ReplicaUnavailableException("The stream is being read.") { Reason = ReplicaUnavailability.Unknown });
        }
        else
        {
            _held.Add(proposal);
        }

        return true;
    }

    /// <summary>On the channel's worker: reads a stream without waking it; null unless this silo is sure to lead it and has nothing to finish first.</summary>
    internal T? ReadSettled<T>(Func<ChannelStateMachine, StreamTail, T> read)
        where T : class =>
        HoldsLease && !IsEnded && !IsStillMirror && _removal.IsCompletedSuccessfully && (_tail?.Stream ?? _known) is { } stream ? read(_machine, stream) : null;

    /// <summary>On the channel's worker: reads a stream that never had a message and has no other replica, without an election; null for any other.</summary>
    internal T? ReadBlank<T>(Func<ChannelStateMachine, T> read)
        where T : class =>
        _replica is { IsAlone: true, IsAwake: false, HasUnapplied: false, IsDamaged: false } && _replica.Membership.Voters.Contains(_replica.Id.Value)
            && _machine is { LastSequence: 0, IsEnded: false } && _stream is { } stream && !StreamCopiers.Copies(stream)
            ? read(_machine)
            : null;

    /// <summary>Whether this silo leads a stream that it has not read yet.</summary>
    private bool IsReading => _stream is not null && _tail is { Stream: null };

    /// <summary>As the leader: the state of the stream's subjects.</summary>
    internal StreamTail StreamTail => _tail!.Stream!;

    /// <summary>As the leader: the log entry for the messages just removed from the stream; null for none.</summary>
    internal byte[]? TakeRemoved() => _tail!.TakeRemoved() is { } removed ? new Channels.Log.ChannelCommand { Remove = removed }.ToByteArray() : null;

    /// <summary>Queries the state of a stream that this silo leads, once the stream has been read. Call without holding a lock.</summary>
    /// <exception cref="ReplicaUnavailableException">Another silo leads the channel, or no leader is known.</exception>
    internal Task<T> QueryStreamAsync<T>(Func<StreamTail, T> read)
    {
        var query = new StreamQuery<T>(_replica, this, read);
        _replica.Enqueue(query);
        _replica.Run();
        return query.Answer;
    }

    /// <inheritdoc/>
    async ValueTask<StoredMessage?> IChannelPort.TryReadAsync(MessageQuery query)
    {
        try
        {
            if (IsLeading && !HoldsLease)
            {
                await ConfirmLeadingAsync();
            }

            // Another silo that led meanwhile could have a newer message than what is found here.
            if (HoldsLease && !IsEnded && !IsStill && await MessageLookup.FindAsync(this, query) is var found && HoldsLease)
            {
                return query.Shorten(found);
            }
        }
        catch (ReplicaUnavailableException)
        {
            // The caller falls back on the channel's grain, which finds the current leader.
        }

        return null;
    }

    /// <summary>Removes messages from the stream by calling <paramref name="remove"/>, and returns the count that it reports.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal Task<ulong> RemoveAsync(Func<StreamTail, ulong> remove, ulong next = 0, bool isRoutine = false)
    {
        var proposal = new RemovalProposal(_replica, this, remove, next) { IsRoutine = isRoutine };
        _replica.Post(proposal);
        return proposal.Applied;
    }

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

    /// <summary>Completes when the running removal is applied: one log entry of messages that acks or lowered limits made due. Any thread.</summary>
    internal async Task WhenRemovedAsync() => await await _replica.QueryAsync(() => _removal);

    /// <summary>Tracks the messages that match a filter, until the result is released.</summary>
    internal Task<MatchCount> CountMatchesAsync(SubjectFilter filter) => QueryStreamAsync(stream =>
    {
        var count = new MatchCount(filter, released => _replica.Post(new WorkerAction(_ => _matches?.Remove(released))));
        foreach (var (sequence, _) in stream.Subjects.MatchingMessages(filter, ulong.MaxValue))
        {
            count.Add(sequence);
        }

        stream.Matches = _matches ??= new MatchCounts(Subjects);
        _matches.Add(count);
        return count;
    });

    private void ReadStream(StreamSettings stream, LeaderTail tail)
    {
        if (_known is { } known)
        {
            _replica.Post(new WorkerAction(worker => OnStreamRead(worker, tail, known)));
            return;
        }

        var (first, last) = (_machine.FirstSequence, tail.NextSequence - 1);
        if (stream.FirstSequence > 1 && last == 0)
        {
            _replica.Propose(new Channels.Log.ChannelCommand { StartAt = new Channels.Log.StartAt { FirstSequence = stream.FirstSequence } }.ToByteArray());
            tail.StartAt(stream.FirstSequence);
        }

        _services.Scheduler.RunLong(async () =>
        {
            // Answers to publishers and consumers also depend on the settings, so they wait for the settings as they wait for the stream to be read.
            await _services.SettingsKnown.Task;
            await Encryption.Settled;
            var hasIds = false;
            while (_tail == tail)
            {
                try
                {
                    // A channel that becomes a stream may have messages under way.
                    if (last > LastSequence && !await ReachesAsync(last, ReadPause))
                    {
                        continue;
                    }

                    if (!hasIds)
                    {
                        var early = await StreamTail.ReadIdsAsync(stream, _log, last, NowNanoseconds, _services.Scheduler);
                        _replica.Post(new WorkerAction(worker => OnIdsRead(worker, tail, early)));
                        hasIds = true;
                    }

                    _log.ForgetDeleted();
                    var read = StreamTail.ReadSubjects(
                        stream, _log, first, last, _removed.Contains, (sequence, size) => _log.CountDeleted(sequence, sequence, size));
                    _replica.Post(new WorkerAction(worker => OnStreamRead(worker, tail, read)));
                    return;
                }
                catch (UnreadableException)
                {
                    // A damaged log is being repaired, and an unreachable store comes back, so try again.
                    await Task.Delay(ReadPause, _services.Time);
                }
                catch (Exception exception) when (IsFault(exception))
                {
                    _replica.Fail(exception);
                    return;
                }
            }
        });
    }

    private void OnIdsRead(ReplicaWorker worker, LeaderTail tail, StreamTail early)
    {
        if (_tail == tail)
        {
            early.Settings = _stream!;
            tail.Early = early;
            AdmitHeld(worker);
        }
    }

    private void OnRemoved(Channels.Log.Remove removed)
    {
        if (_tail is not null)
        {
            CountRemoved(removed);
        }

        _log.TrimTo(_machine.FirstSequence, removed.Remains?.KeptFrom ?? 0);
        TellRemoved(removed);
        _matches?.OnRemoved(removed);
    }

    private void OnStreamRead(ReplicaWorker worker, LeaderTail tail, StreamTail read)
    {
        if (_tail != tail)
        {
            return;
        }

        read.Settings = _stream!;
        read.Republish = OnRepublishing;
        tail.Begin(read);
        LeaveOutUnsynced(tail);
        KeepByInterest(read);
        RemoveDone();

        // Before the requests that waited, so that they do not see what fell due while there was no leader.
        RunTimers();
        AdmitHeld(worker);
    }

    private void AdmitHeld(ReplicaWorker worker)
    {
        var held = _held.ToArray();
        _held.Clear();
        _holdsPublish = false;
        foreach (var proposal in held)
        {
            _replica.Admit(proposal);
        }

        worker.Touch(_replica);
    }

    /// <summary>As the leader: starts or stops looking for messages that no consumer or copying stream needs, as the retention setting says.</summary>
    private void KeepByInterest(StreamTail stream)
    {
        if (stream.Settings.Retention == StreamRetention.Limits)
        {
            stream.KeepAll();
        }
        else if (stream.Interest is null)
        {
            stream.Interest = new InterestRetention(_machine, stream, _log.OpenReader()) { Copiers = Copiers };
        }
    }

    /// <summary>As the leader: tells interest retention that consumers have progressed, or were created, changed or removed.</summary>
    private void OnConsumerCommand(Channels.Log.ChannelCommand command)
    {
        if (_tail?.Stream?.Interest is not { } interest)
        {
            return;
        }

        if (command.Progress is { } progress)
        {
            interest.OnProgress(progress);
        }
        else if ((command.CreateSubscription?.Number ?? command.ChangeConsumer?.Subscription ?? command.ResetConsumer?.Subscription
            ?? command.RemoveSubscription?.Subscription) is > 0 and var number)
        {
            interest.OnConsumerChanged(number);
        }
        else
        {
            // A volatile consumer, whose number is not in its entry.
            interest.OnConsumersChanged();
        }

        RemoveDone();
    }

    /// <summary>
    /// Notes how far a copying stream is. Where that stream names single messages as stored, completes when they are removed: it does not name them again.
    /// </summary>
    internal Task NoteCopiedAsync(ExcerptRequest request)
    {
        NoteUse();
        if (_stream is not { Retention: not StreamRetention.Limits })
        {
            return Task.CompletedTask;
        }

        if (request.Report is { Stored.Length: > 0 })
        {
            return RemoveAsync(stream =>
            {
                stream.Interest?.OnCopied(request);
                return stream.Interest?.RemoveDone() ?? 0;
            });
        }

        _replica.Post(new WorkerAction(_ =>
        {
            _tail?.Stream?.Interest?.OnCopied(request);
            RemoveDone();
        }));
        return Task.CompletedTask;
    }

    /// <summary>As the leader: whether messages may be no longer needed, or over the limit of their subject, and no removal is under way.</summary>
    private bool MustRemove => _tail?.Stream is { MayHaveExcess: true } or { Interest.IsDue: true } && !_isRemoving && !IsResting;

    /// <summary>As the leader: starts removing messages that are no longer needed or over their subject's limit, one proposal at a time.</summary>
    private void RemoveDone()
    {
        if (MustRemove)
        {
            _isRemoving = true;
            _removal = RemoveDoneAsync();
        }
    }

    private async Task RemoveDoneAsync()
    {
        var isTaken = true;
        try
        {
            // By the time the callback runs, this silo may have lost and regained leadership, and have another tail.
            await RemoveAsync(static stream => stream.RemoveExcess() + (stream.Interest?.RemoveDone() ?? 0), isRoutine: true);
        }
        catch (ReplicaUnavailableException)
        {
            // The current leader finds these messages by itself. If that is this silo, it looks again a little later.
            isTaken = false;
        }

        _replica.Post(new WorkerAction(_ =>
        {
            _isRemoving = false;
            if (isTaken)
            {
                RemoveDone();
            }
        }));
    }

    private void AbandonHeld()
    {
        foreach (var proposal in _held)
        {
            proposal.Fail(ProposalQueue.NotLeader(leader: null));
        }

        _held.Clear();
        _holdsPublish = false;
    }
}

/// <summary>Result of a batch, of which some records may not be stored.</summary>
internal sealed record StoredBatch(ulong FirstSequence, ReadOnlyMemory<byte> Verdicts);
