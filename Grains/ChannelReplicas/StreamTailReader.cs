using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Gives the new leader of a stream its <see cref="StreamTail"/>: reads the ids and subjects from the log, beside the worker, or takes the tail that this silo
/// had when it last led.
/// </summary>
internal sealed class StreamTailReader(ChannelReplica channel, IChannelLog log, ReplicaServices services)
{
    /// <summary>A shorter stream is not worth a thread, and does not wait behind long ones.</summary>
    private const ulong ManyMessages = 10_000;

    /// <summary>State of the stream when this silo ceased to lead it, or the group went to sleep; for as long as nothing was applied since.</summary>
    private StreamTail? _known;

    /// <summary>Whether this silo leads a stream that it has not read yet.</summary>
    public bool IsReading => channel.Stream is not null && channel.Tail is { Stream: null };

    /// <summary>On the worker: the leader's tail of the stream, or else the one that was kept; null if there is neither.</summary>
    public StreamTail? Current => channel.Tail?.Stream ?? _known;

    /// <summary>Keeps the tail of a leader that steps down, unless some of its proposals are still open.</summary>
    public void Keep(LeaderTail? tail) => _known = tail is { IsSettled: true } ? tail.Stream : null;

    /// <summary>Forgets the tail that was kept, because the state has changed.</summary>
    public void Forget() => _known = null;

    /// <summary>On the channel's worker: reads a stream without waking it; null unless this silo is sure to lead it and has nothing to finish first.</summary>
    public T? ReadSettled<T>(Func<ChannelStateMachine, StreamTail, T> read)
        where T : class =>
        channel.HoldsLease && !channel.IsEnded && !channel.Copying.IsStillMirror && channel.Removals.IsIdle && Current is { } stream
            ? read(channel.Machine, stream)
            : null;

    /// <summary>On the channel's worker: reads a stream that never had a message and has no other replica, without an election; null for any other.</summary>
    public T? ReadBlank<T>(Func<ChannelStateMachine, T> read)
        where T : class =>
        channel.Replica is { IsAlone: true, IsAwake: false, HasUnapplied: false, IsDamaged: false } replica
            && replica.Membership.Voters.Contains(replica.Id.Value)
            && channel.Machine is { LastSequence: 0, IsEnded: false } && channel.Stream is { } stream && !StreamCopiers.Copies(stream)
            ? read(channel.Machine)
            : null;

    public void Begin(StreamSettings stream, LeaderTail tail)
    {
        tail.RefusedRuns = new RefusedRuns(tail.Encryption, ServerStreams.IsMqttLog(stream.Name));
        if (_known is { } known)
        {
            channel.Replica.Post(new WorkerAction(worker => OnStreamRead(worker, tail, known)));
            return;
        }

        var (first, last) = (channel.Machine.FirstSequence, tail.NextSequence - 1);
        if (stream.FirstSequence > 1 && last == 0)
        {
            channel.Replica.Propose(new ChannelCommand { StartAt = new StartAt { FirstSequence = stream.FirstSequence } }.ToByteArray());
            tail.StartAt(stream.FirstSequence);
        }

        services.Scheduler.RunLong(async () =>
        {
            // Answers to publishers and consumers also depend on the settings, so they wait for the settings as they wait for the stream to be read.
            await services.SettingsKnown.Task;
            await channel.Encryption.Settled;
            var hasIds = false;
            var pauses = CallTimes.Of(services.Time).JobPauses();
            while (channel.Tail == tail)
            {
                try
                {
                    // A channel that becomes a stream may have messages under way.
                    if (last > channel.LastSequence && !await channel.ReachesAsync(last, channel.CommitTimeout / 2))
                    {
                        continue;
                    }

                    if (!hasIds)
                    {
                        var early = await StreamTail.ReadIdsAsync(stream, log, last, channel.NowNanoseconds, services.Scheduler);
                        channel.Replica.Post(new WorkerAction(worker => OnIdsRead(worker, tail, early)));
                        hasIds = true;
                    }

                    var read = last < first + ManyMessages ? Read() : await services.LeaderReads.RunAsync(() => channel.Tail == tail ? Read() : null);
                    if (read is not null)
                    {
                        channel.Replica.Post(new WorkerAction(worker => OnStreamRead(worker, tail, read)));
                    }

                    return;
                }
                catch (UnreadableException)
                {
                    // A damaged log is being repaired, and an unreachable store comes back, so try again.
                    await Task.Delay(pauses.Next(), services.Time);
                }
                catch (Exception exception) when (ChannelReplica.IsFault(exception))
                {
                    channel.Replica.Fail(exception);
                    return;
                }
            }
        });

        StreamTail Read()
        {
            log.ForgetDeleted();
            return StreamTail.ReadSubjects(
                stream, log, first, last, channel.Committed.Removed.Contains, (sequence, size) => log.CountDeleted(sequence, sequence, size));
        }
    }

    /// <summary>Makes the index of a segment, on the thread that does so for all channels; null after a fault.</summary>
    public ReadOnlyMemory<byte>[]? Index(StreamSettings stream, SegmentInfo segment)
    {
        try
        {
            return StreamTail.Index(stream, log, segment);
        }
        catch (Exception exception) when (ChannelReplica.IsFault(exception))
        {
            channel.Replica.Fail(exception);
            return null;
        }
    }

    private void OnIdsRead(ReplicaWorker worker, LeaderTail tail, StreamTail early)
    {
        if (channel.Tail == tail)
        {
            early.Settings = channel.Stream!;
            tail.Early = early;
            channel.Waiting.AdmitAll(worker);
        }
    }

    private void OnStreamRead(ReplicaWorker worker, LeaderTail tail, StreamTail read)
    {
        if (channel.Tail != tail)
        {
            return;
        }

        read.Settings = channel.Stream!;
        read.Republish = channel.OnRepublishing;
        tail.Begin(read);
        channel.Gaps.LeaveOutUnsynced(tail);
        channel.Removals.RemoveDeleted();
        channel.Removals.KeepByInterest(read);
        channel.Removals.RemoveDone();

        // Before the requests that waited, so that they do not see what fell due while there was no leader.
        channel.Timers.RunIfDue();
        channel.Waiting.AdmitAll(worker);
    }
}
