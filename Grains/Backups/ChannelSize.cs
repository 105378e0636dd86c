using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Backups;

/// <summary>The bytes of a channel or stream of a new store, as the limits of its account and its server count them.</summary>
public readonly record struct ChannelSize(string Account, bool IsStream, bool IsInMemory, long Bytes)
{
    internal static ChannelSize Of(string channel, StreamSettings? stream, ulong bytes) =>
        new(ChannelKey.Parse(channel).Account, stream is not null, stream?.IsInMemory() == true, long.CreateSaturating(bytes));
}
