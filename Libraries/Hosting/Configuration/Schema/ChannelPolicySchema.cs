using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Hosting.Configuration.Language;
using Bayou.Records;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>bayou { channels { name { } } }</c>: what NATS Streaming has no setting for, by channel name or pattern.</summary>
internal static class ChannelPolicySchema
{
    public static readonly OptionSchema<ChannelPolicy> Channel = new(
        Option.Checked<ChannelPolicy>("deduplication_window", OptionType.Duration, SetDeduplicationWindow)
            .Means("Time in which a [repeated publish](../programs/delivery.md#repeated-publishes) is acknowledged and not stored again: whole seconds, up to "
                + "18 hours.", "0s"),
        Option.Checked<ChannelPolicy>("delivery_delay", OptionType.Duration, SetDeliveryDelay)
            .Means("Time between the storing of a message and its first delivery, up to a year.", "0s"),
        Option.Checked<ChannelPolicy>("retention", OptionType.String, SetRetention)
            .Means("`acknowledged` removes messages [once every subscription has acknowledged them](../programs/delivery.md#work-queues); `limits` leaves that "
                + "to the limits.", "limits"),
        Option.Checked<ChannelPolicy>("redelivery_waits", OptionType.Strings, SetWaits)
            .Means("Ack waits before the first redelivery, the second and so on; the last one repeats. The ack wait of the subscriber holds where "
                + "it is longer."),
        Option.Boolean<ChannelPolicy>("single_active", (policy, value) => policy with { IsSingleActive = value })
            .Means("Deliver everything to the oldest member of a queue group; the next one takes over when it leaves, fails its heartbeats or "
                + "cannot be reached for an ack wait.", "false"),
        Option.Checked<ChannelPolicy>("order_by", OptionType.String, static (policy, value, entry, reader) =>
                policy with { OrderBy = ConsumerPolicySchema.ReadKey(value, entry, reader) })
            .Means("The key whose messages a queue group gets [one at a time](../programs/order-by-key.md#nats-streaming): `json:field` of the payload, or "
                + "`subject` for the whole channel."),
        Option.Int32<ChannelPolicy>("max_held", (policy, value) => policy with { MaxHeld = value }).Within(1, int.MaxValue)
            .Means("Messages of a queue group that may wait behind others of their keys.", "2000000"),
        Option.Int32<ChannelPolicy>("max_deliveries", (policy, value) => policy with { MaxDeliveries = value }).Within(0, int.MaxValue)
            .Means(
                "Deliveries of a message to a subscription or queue group before it is [given up](../programs/delivery.md#dead-letters); 0 is no limit.", "0"),
        Option.String<ChannelPolicy>("dead_letters", (policy, value) => policy with { DeadLetters = value.Length == 0 ? null : new ChannelName(value) })
            .Means("Channel that receives each message that is given up. Needs `max_deliveries`."));

    public static ServerOptions ReadChannels(ServerOptions options, ConfigEntry entry, SchemaReader reader) => options with
    {
        Streaming =
            options.Streaming with
            {
                ChannelPolicies = reader.ReadNamed(Channel, entry, "bayou.channels", options.Streaming.ChannelPolicies,
                ChannelPolicy.Default)
            },
    };

    private static ChannelPolicy SetDeduplicationWindow(ChannelPolicy policy, object value, ConfigEntry entry, SchemaReader reader)
    {
        var window = (TimeSpan)value;
        if (window < TimeSpan.Zero || window > ChannelPolicy.LongestDeduplicationWindow || window.Ticks % TimeSpan.TicksPerSecond != 0)
        {
            reader.Refuse(entry, $"a number of whole seconds, at most \"{GoDuration.Format(ChannelPolicy.LongestDeduplicationWindow)}\"");
        }

        return policy with { DeduplicationWindow = window };
    }

    private static ChannelPolicy SetDeliveryDelay(ChannelPolicy policy, object value, ConfigEntry entry, SchemaReader reader)
    {
        var delay = (TimeSpan)value;
        if (delay < TimeSpan.Zero || delay > ChannelPolicy.LongestDeliveryDelay)
        {
            reader.Refuse(entry, $"a duration of at most \"{GoDuration.Format(ChannelPolicy.LongestDeliveryDelay)}\"");
        }

        return policy with { DeliveryDelay = delay };
    }

    private static ChannelPolicy SetRetention(ChannelPolicy policy, object value, ConfigEntry entry, SchemaReader reader)
    {
        Retention? choice = ((string)value).ToLowerInvariant() switch
        {
            "limits" => Retention.Limits,
            "acknowledged" => Retention.Acknowledged,
            _ => null,
        };
        if (choice is null)
        {
            reader.Refuse(entry, "limits or acknowledged");
        }

        return policy with { Retention = choice ?? default };
    }

    private static ChannelPolicy SetWaits(ChannelPolicy policy, object value, ConfigEntry entry, SchemaReader reader)
    {
        var waits = new List<TimeSpan>();
        foreach (var text in (string[])value)
        {
            if (GoDuration.TryParse(text, out var wait) && wait > TimeSpan.Zero)
            {
                waits.Add(wait);
            }
            else
            {
                reader.AddError(entry, $"{entry.Key} must be durations above zero such as \"30s\", not \"{text}\"");
            }
        }

        return policy with { RedeliveryWaits = waits };
    }
}
