using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Proposes what the <see cref="StreamTimers"/> of a stream find due, one turn at a time.</summary>
public sealed partial class ChannelReplica
{
    /// <summary>A removal takes a tick and a commit. A message that is overdue by more than this was due while the stream had no leader.</summary>
    private static readonly TimeSpan ExpiryGrace = TimeSpan.FromSeconds(1);

    /// <summary>The longest sleep of a leader that waits for a time of day, since the clock may be set meanwhile.</summary>
    private static readonly TimeSpan LongestSleep = TimeSpan.FromMinutes(10);

    private bool _isTurnUnderWay;

    private TimeSpan? UntilTimers => _tail!.Stream?.Timers.NextDue is < DueOrder.Never and var due
        ? TimeSpan.FromTicks(Math.Clamp((due - NowNanoseconds) / TimeSpan.NanosecondsPerTick, 0, LongestSleep.Ticks))
        : null;

    /// <summary>Whether a message's life is long over, so that it is hidden from readers while a new leader catches up with the removals. Any thread.</summary>
    internal bool HasExpired(ReadOnlySpan<byte> headers, long timestamp) => IsOverdue(headers, timestamp, ExpiryGrace);

    /// <summary>Whether a message's life has been over for some time. Any thread.</summary>
    internal bool IsOverdue(ReadOnlySpan<byte> headers, long timestamp, TimeSpan time) => _stream is { AllowsTtl: true, IsSealed: false }
        && MessageTtl.EndOf(headers, timestamp) is { } end && UnixTime.Add(end, time) < NowNanoseconds && _services.IsClockTrusted;

    /// <summary>Removes what is due without waiting for the next tick; completes when that is applied. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel.</exception>
    internal Task RunTimersAsync()
    {
        PostTimers();
        return _replica.ProposeAsync(ReadOnlyMemory<byte>.Empty, MaySkipSync);
    }

    /// <summary>
    /// Whether a batch is the delayed message of a NATS Streaming client, and would never be delivered here. Where acks remove messages it would be lost,
    /// since subscribers pass over it.
    /// </summary>
    private bool CannotDelay(in RecordBatch batch)
    {
        var offset = 0;
        return batch.TryReadAt(ref offset, 0, out var first) && MessageSchedule.IsDelayed(first) && batch.ProducerId != 0
            && (_stream is not { AllowsSchedules: true } || RemovesAcknowledged);
    }

    /// <summary>As the leader: starts a turn of the stream's timers if something is due.</summary>
    private void RunTimers()
    {
        if (_tail?.Stream?.Timers is not { } timers || _isTurnUnderWay || IsResting)
        {
            return;
        }

        timers.Sweep();
        if (timers.NextDue <= NowNanoseconds && _services.IsClockTrusted && !_machine.IsEnded)
        {
            _isTurnUnderWay = true;
            _replica.Admit(new TimerTurn(this));
        }
    }

    /// <summary>Returns how many markers and copies the commands store.</summary>
    private int PrepareTimers(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        var now = NowNanoseconds;
        var hasRoom = !_tail!.IsMirror && !_services.Store.IsNearlyFull && Quota?.TryTake(1) != false;
        if (_tail.Stream?.Timers is { } timers && !IsResting && timers.NextDue <= now && timers.Run(now, hasRoom) is { IsEmpty: false } batch)
        {
            _ = RecordBatch.TryRead(batch, out var built);
            var count = built.Count;
            Prepare(batch, term, now, commands, isOwn: true);
            return count;
        }

        if (TakeRemoved() is { } removed)
        {
            commands.Add(removed);
        }

        return 0;
    }

    /// <summary>Ends a turn. After one that went well the next follows at once; after a failure the next tick tries again.</summary>
    private void EndTimerTurn(bool goesOn)
    {
        _isTurnUnderWay = false;
        if (goesOn)
        {
            PostTimers();
        }
    }

    private void PostTimers() => _replica.Post(new WorkerAction(worker =>
    {
        RunTimers();
        worker.Touch(_replica);
    }));

    /// <summary>One turn of the timers. The messages are chosen when it is proposed, since only then is it known which entries precede it.</summary>
    private sealed class TimerTurn(ChannelReplica channel) : Proposal(channel._replica)
    {
        private int _messages;

        /// <summary>Publishes would wait behind a synced turn. One that a power cut takes is due again.</summary>
        public override int? UnsyncedMessages => channel.MaySkipSync ? _messages : null;

        public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
        {
            _messages = channel.PrepareTimers(term, commands);
            if (commands.Count == 0)
            {
                channel.EndTimerTurn(goesOn: true);
            }

            return commands.Count > 0;
        }

        public override void Complete(object? result) => channel.EndTimerTurn(goesOn: true);

        public override void Fail(ReplicaUnavailableException reason) => channel.EndTimerTurn(goesOn: false);
    }
}
