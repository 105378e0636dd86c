using Bayou.Grains.Channels.Log;
using Google.Protobuf;

namespace Bayou.Grains.Channels;

/// <summary>
/// Ends a channel that clients have not used for as long as <c>max_inactivity</c> says. Streams have no such limit: <see cref="Limits"/> are their own.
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

    /// <summary>As the leader, from time to time: proposes the end, if it is time for it.</summary>
    private void ProposeEnd()
    {
        if (UntilUnused != TimeSpan.Zero)
        {
            return;
        }

        // Whether it is so is decided when the entry is applied. If not, another period begins.
        NoteUse();
        if (!HasReceivers())
        {
            _replica.Propose(new ChannelCommand { End = new End { LastSequence = _machine.LastSequence, NextNumber = _machine.NextNumber } }.ToByteArray());
        }
    }
}
