using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// The background work of a channel's leader, which no client request triggers. A channel with such work elects a leader after a start and after losing one;
/// any other sleeps until its next request. Pure: the time, in Unix nanoseconds, is an argument.
/// </summary>
internal static class ChannelDuties
{
    /// <summary>Whether a channel in this state has such work.</summary>
    public static bool AreOwed(ChannelStateMachine machine, StreamSettings? stream, ChannelLimits limits, Retention retention, long now) =>
        limits.MaxInactivity > TimeSpan.Zero
        || machine.IsEnded
        || machine.HasActiveSubscription
        || machine.Mirror == MirrorStage.Copying
        || machine.Hold != 0
        || stream?.Move is not null
        || !machine.Erasing.IsEmpty
        || StreamCopiers.Copies(stream)
        || (machine.MessageCount > 0 && MayRemove(machine, stream, limits, retention))
        || machine.Consumers.Any(consumer => IsOwed(consumer, machine.LastSequence, now));

    /// <summary>Whether a consumer is owed something although its client sends nothing.</summary>
    public static bool IsOwed(SubscriptionState state, ulong lastSequence, long now) => state.Consumer is { } consumer
        && (consumer.InactiveThreshold > 0
            || consumer.PausedUntil > now
            || HasUnfinished(state)
            || (consumer.Address.Length > 0 && (consumer.IsVolatile || consumer.Heartbeat > 0 || state.FirstUnacknowledged <= lastSequence)));

    /// <summary>Whether a consumer's delivery must run on every leader: it is owed something, will be with the next message, or has delays to save.</summary>
    public static bool RunsUnasked(SubscriptionState state) =>
        state.Consumer is { Address.Length: > 0 } or { InactiveThreshold: > 0 } or { PausedUntil: > 0 } || HasUnfinished(state)
        || state.Waits?.Values.Any(static wait => !wait.IsSaved) == true;

    /// <summary>An ack wait runs, the end of the last one is announced, and a dead letter is stored or deleted, whether or not a client pulls.</summary>
    private static bool HasUnfinished(SubscriptionState state) =>
        state is { Pending.IsEmpty: false } or { Consumer.DeadLetters.Length: > 0, Failed.Count: > 0 }
        || state.Resent.Any(static letter => letter.Stage == ResentStage.Finished);

    /// <summary>Whether messages may expire by time, or a lost leader may have left messages that are over a limit or acknowledged.</summary>
    private static bool MayRemove(ChannelStateMachine machine, StreamSettings? stream, ChannelLimits limits, Retention retention) =>
        limits.MaxAge > TimeSpan.Zero
        || stream is { AllowsTtl: true } or { AllowsSchedules: true }
        || (machine.MessageCount > 1 && limits.AreExceededBy(machine.MessageCount, machine.Bytes))
        || (retention == Retention.Acknowledged && machine.FirstUnacknowledged > machine.FirstSequence)
        || (stream is { Retention: not StreamRetention.Limits } && machine.Consumers.Any(consumer => HasAcknowledgedHeld(consumer, machine)));

    /// <summary>Whether a consumer is past a message that is still there, and does not wait for its ack.</summary>
    private static bool HasAcknowledgedHeld(SubscriptionState consumer, ChannelStateMachine machine) =>
        machine.CountMessages(machine.FirstSequence, consumer.LastSent) > consumer.Pending.Count;
}
