using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Administration;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Ends a channel that clients have not used for as long as <c>max_inactivity</c> says. Streams have their own <see cref="Limits"/>, without this one.
/// </summary>
public sealed partial class ChannelReplica
{
    private readonly InactivityClock _inactivity;

    /// <summary>As the leader: whether a consumer has a receiver for its messages now. The log knows only the subscribers of NATS Streaming.</summary>
    internal Func<bool> HasReceivers { get; set; } = static () => false;

    /// <summary>Called, on the leader's worker, when the channel has ended because of inactivity.</summary>
    internal Action<ChannelReplica, ChannelStateMachine> Unused { get; set; } = static (_, _) => { };

    /// <summary>Restarts the inactivity period, as when a client has asked for messages or acknowledged some. Any thread.</summary>
    internal void NoteUse() => _inactivity.Restart(_services.Now);

    private TimeSpan? UntilUnused => _inactivity.UntilDue(_machine, Limits.MaxInactivity, _services.Now);

    /// <summary>As the leader, from time to time: proposes to end the channel if its inactivity period is over.</summary>
    private void ProposeEnd()
    {
        if (UntilUnused != TimeSpan.Zero)
        {
            return;
        }

        // Whether the channel is really unused is decided when the entry is applied. If it is in use, a new period begins.
        NoteUse();
        if (!HasReceivers())
        {
            _replica.Propose(new ChannelCommand { End = new End { LastSequence = _machine.LastSequence, NextNumber = _machine.NextNumber } }.ToByteArray());
        }
    }
}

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
