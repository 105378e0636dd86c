using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Interfaces;

/// <summary>The grain of a channel has the channel's name for its key.</summary>
public static class ChannelGrains
{
    /// <summary>
    /// Stands before names of nothing but blanks, which Orleans takes for no key at all. The same mark ends the name of an account in a key,
    /// but never begins one, so no key is mistaken for another.
    /// </summary>
    private const char BlankMark = '/';

    public static IChannelGrain GetChannel(this IGrainFactory grains, string name) => grains.GetGrain<IChannelGrain>(KeyOf(name));

    /// <summary>The same grain, for those who know the channel as a stream.</summary>
    public static IStreamGrain GetStream(this IGrainFactory grains, string channel) => grains.GetGrain<IStreamGrain>(KeyOf(channel));

    /// <summary>The channel whose grain has this key.</summary>
    public static ChannelName NameOf(string key) => new(key.TrimStart(BlankMark) is var name && string.IsNullOrWhiteSpace(name) ? name : key);

    private static string KeyOf(string name) => string.IsNullOrWhiteSpace(name) ? BlankMark + name : name;
}
