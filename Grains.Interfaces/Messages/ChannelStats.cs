using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces.Messages;

/// <summary>A channel as <c>/streaming/channelsz</c> shows it.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ChannelFigures")]
public sealed record ChannelStats(
    [property: Id(0)] string Name,
    [property: Id(1)] long Messages,
    [property: Id(2)] long Bytes,
    [property: Id(3)] ulong FirstSequence,
    [property: Id(4)] ulong LastSequence,
    [property: Id(5)] int SubscriptionCount,
    [property: Id(6)] IReadOnlyList<MemberView> Subscriptions)
{
    /// <summary>Whether the channel mirrors one on another server.</summary>
    [Id(7)] public MirrorStage Mirror { get; init; }
}

/// <summary>Sums over some channels.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ChannelSums")]
public readonly record struct ChannelSums([property: Id(0)] int Subscriptions, [property: Id(1)] long Messages, [property: Id(2)] long Bytes)
{
    /// <summary>Number of messages ever stored; null if a server does not count them.</summary>
    [Id(3)] public long? Stored { get; init; }

    /// <summary>Number of JetStream consumers.</summary>
    [Id(4)] public int Consumers { get; init; }
}

/// <summary>Which messages a channel holds.</summary>
/// <param name="FirstSequence">The oldest message; the last sequence plus one if the channel is empty.</param>
/// <param name="LastSequence">The newest message.</param>
/// <param name="Gaps">Sequences in between that have no message, or no longer have one; in order.</param>
/// <param name="Since">The first message stored at the requested time or later; the last sequence plus one if there is none.</param>
[GenerateSerializer, Immutable, Alias("Bayou.HeldMessages")]
public sealed record HeldMessages(
    [property: Id(0)] ulong FirstSequence,
    [property: Id(1)] ulong LastSequence,
    [property: Id(2)] IReadOnlyList<SequenceRange> Gaps,
    [property: Id(3)] ulong Since)
{
    /// <summary>The newest message, behind which a stream may have removed others that are not among the gaps; null from a leader before 0.5.0.</summary>
    [Id(4)] public ulong? Newest { get; init; }
}
