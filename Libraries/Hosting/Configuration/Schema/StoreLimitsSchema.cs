using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>
/// <c>store_limits { }</c> and, inside it, <c>channels { name { } }</c>. A global limit may not be negative; in an
/// override 0 or less lifts the limit and a missing key inherits it.
/// </summary>
internal static class StoreLimitsSchema
{
    private static readonly OptionSchema<ChannelLimitsOverride> Channel = new(
        Option.Int32<ChannelLimitsOverride>("max_subs", (l, value) => l with { MaxSubscriptions = Math.Max(value, 0) }).Or(SubscriptionAliases)
            .Means("Subscriptions of the channel, members of queue groups and offline durables included."),
        Option.Integer<ChannelLimitsOverride>("max_msgs", (l, value) => l with { MaxMessages = Math.Max(value, 0) }).Or(MessageAliases)
            .Means("Messages in the channel; the oldest are removed."),
        Option.Integer<ChannelLimitsOverride>("max_bytes", (l, value) => l with { MaxBytes = Math.Max(value, 0) }).Or(ByteAliases)
            .Means("Bytes in the channel; the oldest messages are removed, the last one stays."),
        Option.Duration<ChannelLimitsOverride>("max_age", (l, value) => l with { MaxAge = NotNegative(value) }).Or(AgeAliases)
            .Means("Age at which a message is removed."),
        Option.Duration<ChannelLimitsOverride>("max_inactivity", (l, value) => l with { MaxInactivity = NotNegative(value) }).Or(InactivityAliases)
            .Means("Time after which the channel is deleted if nobody publishes to it or reads from it."));

    public static readonly OptionSchema<ServerOptions> Root = new(
        Option.Int32<ServerOptions>("max_channels", (o, value) => o with { Streaming = o.Streaming with { MaxChannels = value } })
            .Or("mc", "maxchannels").Within(0, int.MaxValue)
            .Means("Channels at a time in each account; 0 is no limit, for every key of this block.", "100"),
        Limit<int>("max_subs", Option.Int32, (l, value) => l with { MaxSubscriptions = value }).Or(SubscriptionAliases).Within(0, int.MaxValue)
            .Means("Subscriptions of a channel, members of queue groups and offline durables included.", "1000"),
        Limit<long>("max_msgs", Option.Integer, (l, value) => l with { MaxMessages = value }).Or(MessageAliases).Within(0, long.MaxValue)
            .Means("Messages in a channel; the oldest are removed.", "1000000"),
        Limit<long>("max_bytes", Option.Integer, (l, value) => l with { MaxBytes = value }).Or(ByteAliases).Within(0, long.MaxValue)
            .Means("Bytes in a channel; the oldest messages are removed, the last one stays.", "1024000000"),
        Limit<TimeSpan>("max_age", Option.Duration, (l, value) => l with { MaxAge = value }).Or(AgeAliases)
            .Means("Age at which a message is removed, the last one too.", "0s"),
        Limit<TimeSpan>("max_inactivity", Option.Duration, (l, value) => l with { MaxInactivity = value }).Or(InactivityAliases)
            .Means("Time after which a channel that nobody publishes to or reads from is deleted with its offline durables. Its next use begins it "
                + "anew, at sequence 1. Time does not count while the server is down. JetStream streams have no such limit.", "0s"),
        Option.Block<ServerOptions>("channels", Channel, ReadChannels)
            .Or("channels_limits", "channelslimits", "per_channel", "per_channel_limits")
            .Means("Limits by channel name or pattern (`foo.*`, `foo.>`), a block each. A missing key has the value of the narrowest wider "
                + "pattern, then the global one; 0 lifts a limit."));

    private static string[] SubscriptionAliases => ["msu", "max_subscriptions", "maxsubscriptions"];

    private static string[] MessageAliases => ["mm", "maxmsgs", "max_count", "maxcount"];

    private static string[] ByteAliases => ["mb", "maxbytes"];

    private static string[] AgeAliases => ["ma", "maxage"];

    private static string[] InactivityAliases => ["mi", "maxinactivity"];

    private static ServerOptions ReadChannels(ServerOptions options, ConfigEntry entry, SchemaReader reader) => options with
    {
        Streaming =
            options.Streaming with
            {
                ChannelLimits = reader.ReadNamed(Channel, entry, "channels", options.Streaming.ChannelLimits,
                new ChannelLimitsOverride())
            },
    };

    private static TimeSpan NotNegative(TimeSpan value) => value < TimeSpan.Zero ? TimeSpan.Zero : value;

    private static ConfigOption<ServerOptions> Limit<TValue>(
        string name,
        Func<string, Func<ServerOptions, TValue, ServerOptions>, ConfigOption<ServerOptions>> make,
        Func<ChannelLimits, TValue, ChannelLimits> set) =>
        make(name, (o, value) => o with { Streaming = o.Streaming with { Limits = set(o.Streaming.Limits, value) } });
}
