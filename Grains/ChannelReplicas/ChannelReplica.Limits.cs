using Bayou.Grains.Streams;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Makes changed limits of a stream hold at once, instead of with the leader's next tick.</summary>
public sealed partial class ChannelReplica
{
    /// <summary>How long the answer to a change waits for removals: less than clients wait for it. What is left then goes with the next ticks.</summary>
    private static readonly TimeSpan LimitTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Completes when the messages that are over a limit, or past their time, are removed. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel.</exception>
    internal async Task EnforceLimitsAsync()
    {
        var (begun, now) = (_services.Now, NowNanoseconds);
        while (_stream is not null && _services.Now - begun < LimitTimeout.Ticks && await QueryStreamAsync(_ => IsOverLimits(now)))
        {
            _replica.Post(new WorkerAction(_ =>
            {
                if (_tail is not null && KnowsSettings && !_machine.IsEnded)
                {
                    ProposeTrims();
                    RemoveDone();
                }
            }));

            // Its entry follows the trims.
            await RunTimersAsync();
        }

        // The leader sees nothing too old once it has proposed the trim, which it may have done by itself. Readers see that only when it is applied.
        if (_stream?.MaxAge > TimeSpan.Zero)
        {
            await RunTimersAsync();
        }
    }

    /// <summary>Removes the messages whose TTL has run out since the leader's last tick, so that figures do not count them. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel.</exception>
    internal async Task ExpireAsync()
    {
        if (_stream is { AllowsTtl: true }
            && await QueryStreamAsync(stream => _services.IsClockTrusted && (_isTurnUnderWay || stream.Timers.NextDue <= NowNanoseconds)))
        {
            await RunTimersAsync();
        }
    }

    private bool IsOverLimits(long now) =>
        (_machine.MessageCount > 1 && Limits.AreExceededBy(_machine.MessageCount, _machine.Bytes)) || StreamTail.MayHaveExcess
        || (_services.IsClockTrusted && (_isTurnUnderWay || StreamTail.Timers.NextDue <= now || _tail!.UntilExpiry(now) == TimeSpan.Zero));
}
