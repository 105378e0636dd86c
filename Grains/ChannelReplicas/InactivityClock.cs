using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Counts how long a channel has been without a message and without a subscriber. Every replica counts for itself, so that an idle channel gets a leader
/// to end it. A start or a new leader gives a whole period to clients that come back. Pure: the time, in ticks of 100 ns, is an argument.
/// </summary>
internal sealed class InactivityClock(long now)
{
    private long _since = now;

    /// <summary>Restarts the period: the channel is in use, or was until just now. Any thread.</summary>
    public void Restart(long now) => Volatile.Write(ref _since, now);

    /// <summary>How long until the channel has gone unused for a period; null if nothing is counted.</summary>
    public TimeSpan? UntilDue(ChannelStateMachine machine, TimeSpan period, long now)
    {
        if (period <= TimeSpan.Zero || machine.HasActiveSubscription || machine.Mirror == MirrorStage.Copying)
        {
            return null;
        }

        var rest = period.Ticks - (now - Volatile.Read(ref _since));
        return rest > 0 ? TimeSpan.FromTicks(rest) : TimeSpan.Zero;
    }
}
