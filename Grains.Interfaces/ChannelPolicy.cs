using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Interfaces;

/// <summary>Settings of a channel that NATS Streaming did not have, and clients cannot ask for (<c>bayou { channels { } }</c>).</summary>
public sealed record ChannelPolicy
{
    /// <summary>Default for the number of messages that may wait behind others of their keys.</summary>
    public const int DefaultMaxHeld = 2_000_000;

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
    /// How long the id that a publisher gave a message is remembered, so that a repeated publish is acknowledged but not stored again
    /// (<c>deduplication_window</c>). Whole seconds, at most <see cref="LongestDeduplicationWindow"/>. Default zero: no deduplication, as in NATS Streaming.
    /// </summary>
    public TimeSpan DeduplicationWindow { get; init; }

    /// <summary>
    /// How old a message must be to be delivered (<c>delivery_delay</c>), at most <see cref="LongestDeliveryDelay"/>. Default zero: it is delivered at once.
    /// </summary>
    public TimeSpan DeliveryDelay { get; init; }

    /// <summary>
    /// How long to wait for a message's ack before its first redelivery, its second and so on; the last value applies to all further ones
    /// (<c>redelivery_waits</c>). A subscriber's own ack wait applies if it is longer. Default none: always the ack wait.
    /// </summary>
    public IReadOnlyList<TimeSpan> RedeliveryWaits { get; init; } = [];

    /// <summary>
    /// Whether the longest-standing member of a queue group gets all messages (<c>single_active</c>). The next member takes over when it leaves or stops
    /// answering heartbeats. Messages are thus processed in order, with the other members on standby. Default false.
    /// </summary>
    public bool IsSingleActive { get; init; }

    /// <summary>
    /// The setting of the <c>MessageKey</c> whose messages a queue group gets one at a time (<c>order_by</c>). Default none.
    /// </summary>
    public string? OrderBy { get; init; }

    /// <summary>Most messages of a queue group that wait behind others of their keys (<c>max_held</c>).</summary>
    public int MaxHeld { get; init; } = DefaultMaxHeld;

    /// <summary>
    /// How often an unacknowledged message is delivered to a subscription before it counts as acknowledged (<c>max_deliveries</c>). Default 0: for ever.
    /// </summary>
    public int MaxDeliveries { get; init; }

    /// <summary>
    /// The channel that gets a copy of each message that was delivered <see cref="MaxDeliveries"/> times without an ack (<c>dead_letters</c>). Default none.
    /// </summary>
    public ChannelName? DeadLetters { get; init; }

    /// <summary>
    /// Whether the channel's log has to record how often a message was delivered without an ack: true if a setting depends on that count, or clients are told
    /// it.
    /// </summary>
    public bool CountsDeliveries { get => field || MaxDeliveries > 0 || RedeliveryWaits.Count > 1; init; }

    /// <summary>How long to wait for the ack of a message after the given number of redeliveries.</summary>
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
    /// <summary>Until a limit removes them, as in NATS Streaming.</summary>
    Limits,

    /// <summary>Until every subscription has acknowledged them.</summary>
    Acknowledged,
}
