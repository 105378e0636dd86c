using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Interfaces;

/// <summary>Finds the grain of a channel. Its key is the channel's name.</summary>
public static class ChannelGrains
{
    /// <summary>
    /// Prefix for names that consist only of blanks, which Orleans rejects as keys. The same character ends an account name in a key, but never begins a key,
    /// so keys cannot clash.
    /// </summary>
    private const char BlankMark = '/';

    public static IChannelGrain GetChannel(this IGrainFactory grains, string name) => grains.GetGrain<IChannelGrain>(KeyOf(name));

    /// <summary>The channel's grain, through its stream interface.</summary>
    public static IStreamGrain GetStream(this IGrainFactory grains, string channel) => grains.GetGrain<IStreamGrain>(KeyOf(channel));

    /// <summary>The channel whose grain has this key.</summary>
    public static ChannelName NameOf(string key) => new(key.TrimStart(BlankMark) is var name && string.IsNullOrWhiteSpace(name) ? name : key);

    private static string KeyOf(string name) => string.IsNullOrWhiteSpace(name) ? BlankMark + name : name;
}
