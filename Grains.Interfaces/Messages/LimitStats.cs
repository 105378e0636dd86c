namespace Bayou.Grains.Interfaces.Messages;

/// <summary>The limits in force: of the server, of any channel, and of the channels and wildcards that have some of their own.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.LimitFigures")]
public sealed record LimitStats(
    [property: Id(0)] int MaxChannels,
    [property: Id(1)] ChannelLimits Global,
    [property: Id(2)] IReadOnlyList<NamedLimits> Channels);

/// <summary>The limits of one channel name or wildcard.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.NamedLimits")]
public sealed record NamedLimits([property: Id(0)] string Name, [property: Id(1)] ChannelLimits Limits);
