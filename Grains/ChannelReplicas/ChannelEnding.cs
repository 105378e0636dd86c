using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Ends a channel that clients have not used for as long as <c>max_inactivity</c> says, which streams do not have, and reports any end to the metadata.
/// </summary>
internal sealed class ChannelEnding(ChannelReplica channel, ReplicaServices services)
{
    private readonly InactivityClock _inactivity = new(services.Now);
    private long _nextReport;

    /// <summary>As the leader: whether a consumer has a receiver for its messages now. The log knows only the subscribers of NATS Streaming.</summary>
    public Func<bool> HasReceivers { get; set; } = static () => false;

    /// <summary>Called, on the leader's worker, when the channel has ended because of inactivity.</summary>
    public Action<ChannelReplica, ChannelStateMachine> Unused { get; set; } = static (_, _) => { };

    /// <summary>Called, on the worker of the silo that leads, when the channel has ended, and again until the metadata says so.</summary>
    public Action<GroupId> Ended { get; set; } = static _ => { };

    public TimeSpan? UntilUnused => _inactivity.UntilDue(channel.Machine, channel.Limits.MaxInactivity, services.Now);

    /// <summary>Pause between two reports to the metadata that the channel has ended.</summary>
    private TimeSpan ReportPause => CallTimes.Of(services.Time).JobPause;

    /// <summary>Restarts the inactivity period, as when a client has asked for messages or acknowledged some. Any thread.</summary>
    public void NoteUse() => _inactivity.Restart(services.Now);

    /// <summary>As the leader, from time to time: proposes to end the channel if its inactivity period is over.</summary>
    public void ProposeIfUnused()
    {
        if (UntilUnused != TimeSpan.Zero)
        {
            return;
        }

        // Whether the channel is really unused is decided when the entry is applied. If it is in use, a new period begins.
        NoteUse();
        if (!HasReceivers())
        {
            var end = new End { LastSequence = channel.Machine.LastSequence, NextNumber = channel.Machine.NextNumber };
            channel.Replica.ProposeUnlessAway(new ChannelCommand { End = end }.ToByteArray());
        }
    }

    public void Report()
    {
        if (services.Now >= _nextReport)
        {
            _nextReport = services.Now + ReportPause.Ticks;
            Ended(channel.Group);
        }
    }
}
