using System.Collections.Concurrent;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Replication;
using Bayou.Storage;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// The leader's removal of messages that no consumer or copying stream needs any more, or that are over the limit of their subject. One proposal at a time.
/// </summary>
internal sealed class StreamRemovals(ChannelReplica channel, IChannelLog log, ReplicaServices services)
{
    private readonly ConcurrentDictionary<string, string[]> _volatile = new(StringComparer.Ordinal);
    private Task _removal = Task.CompletedTask;
    private bool _isRemoving;

    /// <summary>On the channel's worker: the streams that mirror or source this one.</summary>
    public StreamCopier[] Copiers
    {
        get;
        set
        {
            field = value;
            if (channel.Tail?.Stream?.Interest is { } interest)
            {
                interest.Copiers = value;
                RemoveDone();
            }
        }
    } = [];

    /// <summary>On the worker: whether the last removal is applied.</summary>
    public bool IsIdle => _removal.IsCompletedSuccessfully;

    /// <summary>As the leader: whether messages may be no longer needed, or over the limit of their subject, and no removal is under way.</summary>
    public bool MustRemove => channel.Tail?.Stream is { MayHaveExcess: true } or { Interest.IsDue: true } && !_isRemoving && !channel.Hold.IsResting;

    /// <summary>Completes when the running removal is applied: one log entry of messages that acks or lowered limits made due. Any thread.</summary>
    public async Task WhenRemovedAsync() => await await channel.Replica.QueryAsync(() => _removal);

    /// <summary>
    /// As the leader: removes the messages that an operator deleted while the stream was only a channel. They are still in its index, where they would be
    /// counted, and a limit would keep them in place of real ones.
    /// </summary>
    public void RemoveDeleted()
    {
        if (channel.Tail is not { Stream: { HasRemovedDeleted: false } stream } tail || (channel.Machine.Deleted.IsEmpty && tail.Deleting is [])
            || channel.Machine.IsEnded || channel.Hold.IsResting || services.Level.InForce < FormatLevels.RemovedTwice)
        {
            return;
        }

        stream.RemoveDeleted(channel.Machine.Deleted.Ranges.Concat(tail.Deleting.Select(static sequence => new SequenceRange(sequence, sequence))));
        if (channel.TakeRemoved() is { } entry)
        {
            // It is proposed at once, so that no trim comes first.
            channel.Replica.Propose(entry);
            NoteRemoval(WhenProposedIsAppliedAsync());
        }
    }

    /// <summary>As the leader: starts or stops looking for messages that no consumer or copying stream needs, as the retention setting says.</summary>
    public void KeepByInterest(StreamTail stream)
    {
        if (stream.Settings.Retention == StreamRetention.Limits)
        {
            stream.KeepAll();
        }
        else if (stream.Interest is null)
        {
            stream.Interest = new InterestRetention(channel.Machine, stream, log.OpenReader())
            {
                VolatileFilters = _volatile.Select(static consumer => consumer.Value),
                Copiers = Copiers,
            };
        }
    }

    /// <summary>Notes the filters of a volatile consumer, or with null its end. The stream may get interest retention while it runs. Any thread.</summary>
    public void NoteVolatile(string name, string[]? filters)
    {
        if (filters is not null)
        {
            _volatile[name] = filters;
        }
        else if (!_volatile.TryRemove(name, out _))
        {
            return;
        }

        if (channel.Stream is { Retention: not StreamRetention.Limits })
        {
            channel.Replica.Post(new WorkerAction(_ =>
            {
                channel.Tail?.Stream?.Interest?.OnConsumersChanged();
                RemoveDone();
            }));
        }
    }

    /// <summary>As the leader: tells interest retention that consumers have progressed, or were created, changed or removed.</summary>
    public void OnConsumerCommand(ChannelCommand command)
    {
        if (channel.Tail?.Stream?.Interest is not { } interest)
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
    public Task NoteCopiedAsync(ExcerptRequest request)
    {
        channel.NoteUse();
        if (channel.Stream is not { Retention: not StreamRetention.Limits })
        {
            return Task.CompletedTask;
        }

        if (request.Report is { Stored.Length: > 0 })
        {
            return RemoveCopiedAsync(request);
        }

        channel.Replica.Post(new WorkerAction(_ =>
        {
            channel.Tail?.Stream?.Interest?.OnCopied(request);
            RemoveDone();
        }));
        return Task.CompletedTask;
    }

    /// <summary>As the leader: starts removing messages that are no longer needed or over their subject's limit, one proposal at a time.</summary>
    public void RemoveDone()
    {
        if (MustRemove)
        {
            _isRemoving = true;
            NoteRemoval(RemoveDoneAsync());
        }
    }

    private void NoteRemoval(Task removal) => _removal = _removal.IsCompleted ? removal : Task.WhenAll(_removal, removal);

    private async Task RemoveDoneAsync()
    {
        var isTaken = true;
        try
        {
            // By the time the callback runs, this silo may have lost and regained leadership, and have another tail.
            await channel.RemoveAsync(static stream => stream.RemoveExcess() + (stream.Interest?.RemoveDone() ?? 0), isRoutine: true);
        }
        catch (ReplicaUnavailableException)
        {
            // The current leader finds these messages by itself. If that is this silo, it looks again a little later.
            isTaken = false;
        }

        channel.Replica.Post(new WorkerAction(_ =>
        {
            _isRemoving = false;
            if (isTaken)
            {
                RemoveDone();
            }
        }));
    }

    private async Task WhenProposedIsAppliedAsync()
    {
        try
        {
            await channel.Timers.RunAsync();
        }
        catch (ReplicaUnavailableException)
        {
            // The next leader removes these messages by itself.
        }
    }

    private async Task RemoveCopiedAsync(ExcerptRequest request)
    {
        await channel.RemoveAsync(stream =>
        {
            stream.Interest?.OnCopied(request);
            return stream.Interest?.RemoveDone() ?? 0;
        });

        // An earlier report may have begun the removal of the same messages.
        await WhenRemovedAsync();
    }
}
