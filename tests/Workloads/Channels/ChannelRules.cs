using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Channels;

/// <summary>The delivery rules and the limit of one channel.</summary>
internal sealed record ChannelRules
{
    public bool Deduplicates { get; private init; }

    public TimeSpan Delay { get; private init; }

    /// <summary>Whether messages go once all subscriptions have acknowledged them.</summary>
    public bool IsWorkQueue { get; private init; }

    /// <summary>A value of <c>order_by</c>; null for no order.</summary>
    public string? OrderBy { get; private init; }

    /// <summary>Deliveries before a message becomes a dead letter; 0 for no limit.</summary>
    public int MaxDeliveries { get; private init; }

    /// <summary>0 for no limit.</summary>
    public int MaxMessages { get; private init; }

    /// <summary>Whether any subscription may come and go, and get what its start position says.</summary>
    public bool IsOpen => !IsWorkQueue && OrderBy is null && MaxDeliveries == 0;

    private bool HasSingleActive { get; init; }

    private bool HasGrowingWaits { get; init; }

    public static ChannelRules Draw(Random random, bool isOpen)
    {
        var rules = new ChannelRules
        {
            Deduplicates = random.Chance(0.5),
            Delay = random.Chance(0.2) ? TimeSpan.FromSeconds(random.Pick(1, 3, 8)) : TimeSpan.Zero,
            HasSingleActive = random.Chance(0.25),
            HasGrowingWaits = random.Chance(0.25),
            MaxMessages = random.Chance(0.15) ? random.Pick(1, 10, 30) : 0,
        };
        return isOpen ? rules : rules with
        {
            IsWorkQueue = random.Chance(0.4),
            OrderBy = random.Pick(null, null, "subject", "json:key", "json:key"),
            MaxDeliveries = random.Pick(0, 1, 2, 3),
        };
    }

    /// <summary>Adds the rules of a channel to the settings of its site.</summary>
    public void WriteTo(JsonObject settings, string channel, string letters)
    {
        var policy = settings.Block("bayou").Block("channels").Block(channel);
        Set(Deduplicates, "deduplication_window", "1h");
        Set(Delay > TimeSpan.Zero, "delivery_delay", $"{Delay.Seconds}s");
        Set(IsWorkQueue, "retention", "acknowledged");
        Set(HasSingleActive, "single_active", true);
        Set(HasGrowingWaits, "redelivery_waits", new JsonArray("1s", "2s", "4s"));
        Set(OrderBy is not null, "order_by", OrderBy);
        Set(OrderBy is not null && HasGrowingWaits, "max_held", 3);
        Set(MaxDeliveries > 0, "max_deliveries", MaxDeliveries);
        Set(MaxDeliveries > 0, "dead_letters", letters);
        if (MaxMessages > 0)
        {
            settings.Block("streaming").Block("store_limits").Block("channels").Block(channel)["max_msgs"] = MaxMessages;
        }

        void Set(bool isSet, string key, JsonNode? value)
        {
            if (isSet)
            {
                policy[key] = value;
            }
        }
    }
}
