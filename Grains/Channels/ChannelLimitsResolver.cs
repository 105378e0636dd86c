using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Grains.Channels;

/// <summary>
/// Finds the limits of a channel: for each value its own entry, else the narrowest wildcard that gives one, else the global one. Channels of the same name have
/// the same limits in all accounts.
/// </summary>
public static class ChannelLimitsResolver
{
    public static ChannelLimits Resolve(StreamingOptions options, string channel)
    {
        var limits = options.Limits;
        var name = ChannelKey.Parse(channel).Name;
        foreach (var (_, entry) in options.ChannelLimits
            .Where(pair => Wildcards.Covers(pair.Key, name))
            .OrderBy(pair => pair.Key, PatternWidth.Order))
        {
            limits = new ChannelLimits
            {
                MaxMessages = entry.MaxMessages ?? limits.MaxMessages,
                MaxBytes = entry.MaxBytes ?? limits.MaxBytes,
                MaxAge = entry.MaxAge ?? limits.MaxAge,
                MaxSubscriptions = entry.MaxSubscriptions ?? limits.MaxSubscriptions,
                MaxInactivity = entry.MaxInactivity ?? limits.MaxInactivity,
            };
        }

        return limits;
    }

    /// <summary>Every entry with what it inherits filled in, sorted ordinally: a wildcard inherits from the wider ones.</summary>
    public static IReadOnlyList<NamedLimits> ResolveEntries(StreamingOptions options) =>
        [.. options.ChannelLimits.Keys.Order(StringComparer.Ordinal).Select(name => new NamedLimits(name, Resolve(options, name)))];
}
