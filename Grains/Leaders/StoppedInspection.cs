using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Leaders;

/// <summary>The consumers of a stream that has stopped, as its log has them: no delivery runs that could be asked. A backup needs their positions.</summary>
internal static class StoppedInspection
{
    /// <summary>Describes all consumers in the order of their names, or only the named one. On the channel's worker.</summary>
    public static ConsumerStats[] ConsumersOf(ChannelStateMachine machine, string? name, bool withProgress = false) =>
    [
        .. machine.Consumers
            .Where(consumer => consumer.Consumer is { IsVolatile: false } && (name is null || consumer.DurableName == name))
            .OrderBy(static consumer => consumer.DurableName, StringComparer.Ordinal)
            .Select(consumer => Describe(consumer, machine) with { Progress = withProgress ? SavedProgress.Write(consumer) : null }),
    ];

    /// <summary>Without the stream's subjects, the count of waiting messages includes those that a filter would leave out.</summary>
    private static ConsumerStats Describe(SubscriptionState consumer, ChannelStateMachine machine)
    {
        var settings = ConsumerCodec.ToSettings(consumer.Consumer!, consumer.DurableName);
        var plan = new ConsumerPlan(settings, SubscriptionSnapshot.Of(consumer), consumer.LastSent, now: 1);
        return new ConsumerStats
        {
            Settings = settings,
            DeliveryCount = plan.Deliveries,
            LastDelivered = plan.LastSent,
            AckFloorCount = plan.AckFloor.Deliveries,
            AckFloor = plan.FloorBeforeLetters,
            LastDeliveryTime = consumer.Activity?.LastDelivery ?? 0,
            LastAckTime = consumer.Activity?.LastAck ?? 0,
            ShownFloor = plan.ShownFloor,
            FirstGivenUp = plan.Failed.GivenUp.FirstOrDefault(),
            AckPendingCount = plan.PendingCount,
            RedeliveredCount = plan.RedeliveredCount,
            PendingCount = machine.CountMessages(plan.LastSent + 1, machine.LastSequence),
        };
    }
}
