using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Interfaces;

/// <summary>Settings of a channel that NATS Streaming did not have, and clients cannot ask for (<c>bayou { channels { } }</c>).</summary>
public sealed record ChannelPolicy
{
    /// <summary>Policy of NATS Streaming.</summary>
    public static readonly ChannelPolicy Default = new();

    /// <summary>Longest window that a record batch has room for, in full hours.</summary>
    public static readonly TimeSpan LongestDeduplicationWindow = TimeSpan.FromHours(18);

    /// <summary>A year.</summary>
    public static readonly TimeSpan LongestDeliveryDelay = TimeSpan.FromDays(365);

    /// <summary>
    /// How long messages stay (<c>retention</c>). Default <see cref="Retention.Limits"/>. Where acknowledged messages are removed, a subscription that starts
    /// at a later message counts as having acknowledged the earlier ones, and nothing is removed while there is no subscription.
    /// </summary>
    public Retention Retention { get; init; }

    /// <summary>
    /// For how long a message is remembered by its publisher's id, so that one that is published again is acknowledged and not stored again
    /// (<c>deduplication_window</c>). Whole seconds, at most <see cref="LongestDeduplicationWindow"/>. Default zero: not at all, as in NATS Streaming.
    /// </summary>
    public TimeSpan DeduplicationWindow { get; init; }

    /// <summary>
    /// How old a message must be to be delivered (<c>delivery_delay</c>), at most <see cref="LongestDeliveryDelay"/>. Default zero: it is delivered at once.
    /// </summary>
    public TimeSpan DeliveryDelay { get; init; }

    /// <summary>
    /// How long the ack of a message is waited for before its first redelivery, its second and so on; the last value holds for all further ones
    /// (<c>redelivery_waits</c>). A subscriber's own ack wait is kept where it is longer. Default none: always the ack wait.
    /// </summary>
    public IReadOnlyList<TimeSpan> RedeliveryWaits { get; init; } = [];

    /// <summary>
    /// Whether one member of a queue group gets everything, the one that has been there longest, and the next one when it leaves or ceases to answer
    /// heartbeats (<c>single_active</c>). So messages are worked on in order, with others standing by. Default no.
    /// </summary>
    public bool IsSingleActive { get; init; }

    /// <summary>
    /// How often a subscription is given a message that it does not acknowledge, before it counts as acknowledged (<c>max_deliveries</c>). Default 0: for ever.
    /// </summary>
    public int MaxDeliveries { get; init; }

    /// <summary>
    /// The channel that gets a copy of what a subscription was given <see cref="MaxDeliveries"/> times in vain (<c>dead_letters</c>). Default none.
    /// </summary>
    public ChannelName? DeadLetters { get; init; }

    /// <summary>
    /// Whether it matters how often a message was delivered in vain, so that the channel's log has to know. It does where something follows from it, and where
    /// clients are told.
    /// </summary>
    public bool CountsDeliveries { get => field || MaxDeliveries > 0 || RedeliveryWaits.Count > 1; init; }

    /// <summary>How long to wait for the ack of a message that was redelivered so many times.</summary>
    public TimeSpan WaitAfter(uint redeliveries, TimeSpan ackWait)
    {
        if (RedeliveryWaits.Count == 0)
        {
            return ackWait;
        }

        var wait = RedeliveryWaits[(int)Math.Min(redeliveries, (uint)RedeliveryWaits.Count - 1)];
        return wait > ackWait ? wait : ackWait;
    }
}

/// <summary>How long the messages of a channel stay, within its limits.</summary>
public enum Retention
{
    /// <summary>Until a limit takes them, as in NATS Streaming.</summary>
    Limits,

    /// <summary>Until every subscription has acknowledged them.</summary>
    Acknowledged,
}
