using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Proposes what the <see cref="StreamTimers"/> of a stream find due, one turn at a time.</summary>
internal sealed class TimerTurns(ChannelReplica channel, ReplicaServices services)
{
    /// <summary>A removal takes a tick and a commit. A message that is overdue by more than this was due while the stream had no leader.</summary>
    private static readonly TimeSpan ExpiryGrace = TimeSpan.FromSeconds(1);

    /// <summary>The longest sleep of a leader that waits for a time of day, since the clock may be set meanwhile.</summary>
    private static readonly TimeSpan LongestSleep = TimeSpan.FromMinutes(10);

    /// <summary>On the worker: whether a turn is proposed and not applied yet.</summary>
    public bool IsUnderWay { get; private set; }

    public TimeSpan? UntilDue => channel.Tail!.Stream?.Timers.NextDue is < DueOrder.Never and var due
        ? TimeSpan.FromTicks(Math.Clamp((due - channel.NowNanoseconds) / TimeSpan.NanosecondsPerTick, 0, LongestSleep.Ticks))
        : null;

    /// <summary>Whether a message's life is long over, so that it is hidden from readers while a new leader catches up with the removals. Any thread.</summary>
    public bool HasExpired(ReadOnlySpan<byte> headers, long timestamp) => IsOverdue(headers, timestamp, ExpiryGrace);

    /// <summary>Whether a message's life has been over for some time. Any thread.</summary>
    public bool IsOverdue(ReadOnlySpan<byte> headers, long timestamp, TimeSpan time) => channel.Stream is { AllowsTtl: true, IsSealed: false }
        && MessageTtl.EndOf(headers, timestamp) is { } end && UnixTime.Add(end, time) < channel.NowNanoseconds && services.IsClockTrusted;

    /// <summary>Removes what is due without waiting for the next tick; completes when that is applied. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel.</exception>
    public Task RunAsync()
    {
        PostTurn();
        return channel.Replica.ProposeAsync(ReadOnlyMemory<byte>.Empty, channel.MaySkipSync, mayStayInDoubt: true);
    }

    /// <summary>Removes the messages whose TTL has run out since the leader's last tick, so that figures do not count them. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel.</exception>
    public async Task ExpireAsync()
    {
        if (channel.Stream is { AllowsTtl: true }
            && await channel.QueryStreamAsync(stream => services.IsClockTrusted && (IsUnderWay || stream.Timers.NextDue <= channel.NowNanoseconds)))
        {
            await RunAsync();
        }
    }

    /// <summary>As the leader: starts a turn of the stream's timers if something is due.</summary>
    public void RunIfDue()
    {
        if (channel.Tail?.Stream?.Timers is not { } timers || IsUnderWay || channel.Hold.IsResting)
        {
            return;
        }

        timers.Sweep();
        if (timers.NextDue <= channel.NowNanoseconds && services.IsClockTrusted && !channel.Machine.IsEnded)
        {
            IsUnderWay = true;
            channel.Replica.Admit(new TimerTurn(this, channel));
        }
    }

    /// <summary>Returns how many markers and copies the commands store.</summary>
    private int PrepareTurn(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        var now = channel.NowNanoseconds;
        var hasRoom = !channel.Tail!.IsMirror && !services.Store.IsNearlyFull && channel.Room.Fits(0) && channel.Quota?.TryTake(1) != false;
        if (channel.Tail.Stream?.Timers is { } timers && !channel.Hold.IsResting && timers.NextDue <= now
            && timers.Run(now, hasRoom) is { IsEmpty: false } batch)
        {
            _ = RecordBatch.TryRead(batch, out var built);
            var count = built.Count;
            channel.Prepare(batch, term, now, commands, isOwn: true);
            return count;
        }

        if (channel.TakeRemoved() is { } removed)
        {
            commands.Add(removed);
        }

        return 0;
    }

    /// <summary>Ends a turn. After one that went well the next follows at once; after a failure the next tick tries again.</summary>
    private void EndTurn(bool goesOn)
    {
        IsUnderWay = false;
        if (goesOn)
        {
            PostTurn();
        }
    }

    private void PostTurn() => channel.Replica.Post(new WorkerAction(worker =>
    {
        RunIfDue();
        worker.Touch(channel.Replica);
    }));

    /// <summary>One turn of the timers. The messages are chosen when it is proposed, since only then is it known which entries precede it.</summary>
    private sealed class TimerTurn(TimerTurns turns, ChannelReplica channel) : Proposal(channel.Replica)
    {
        private int _messages;

        /// <summary>Publishes would wait behind a synced turn. A turn that a power cut loses is due again.</summary>
        public override int? UnsyncedMessages => channel.MaySkipSync ? _messages : null;

        public override bool MayStayInDoubt => true;

        public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
        {
            _messages = turns.PrepareTurn(term, commands);
            if (commands.Count == 0)
            {
                turns.EndTurn(goesOn: true);
            }

            return commands.Count > 0;
        }

        public override void Complete(object? result) => turns.EndTurn(goesOn: true);

        public override void Fail(ReplicaUnavailableException reason) => turns.EndTurn(goesOn: false);
    }
}
