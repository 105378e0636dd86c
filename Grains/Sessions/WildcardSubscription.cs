using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Grains.Sessions;

/// <summary>
/// A subscription to all channels that match a pattern, as its session stores it. On each channel it is an ordinary subscription, with the same inbox and the
/// same ack secret.
/// </summary>
[GenerateSerializer, Alias("Bayou.WildcardSubscription")]
public sealed record WildcardSubscription
{
    [Id(0)] public required string Pattern { get; init; }

    /// <summary>The client's subscribe request.</summary>
    [Id(1)] public required SubscribeRequest Request { get; init; }

    /// <summary>The newest group when the subscription began, or when the durable that it resumes began.</summary>
    [Id(2)] public ulong BegunAt { get; init; }

    /// <summary>Matching channels have been joined up to this group; null until the channels that existed at the start have been joined.</summary>
    [Id(3)] public ulong? JoinedTo { get; init; }

    /// <summary>The matching channels up to this group are counted in <see cref="Met"/>, which is stored before they are joined.</summary>
    [Id(4)] public ulong MetTo { get; init; }

    /// <summary>How many matching channels there have been in its time, deleted ones included. See <see cref="MetChannels"/>.</summary>
    [Id(5)] public long Met { get; init; }

    /// <summary>The end that a member of a durable queue group has asked for, until that is done; else null.</summary>
    [Id(6)] public WildcardLeaving? Leaving { get; init; }

    internal bool IsQueueGroup => Request.QueueGroup.Length > 0;

    internal AckInbox AckInbox => AckInbox.OfWildcard(Request.AckSecret);

    /// <summary>Cluster-wide key of a durable or a durable queue group; null for other subscriptions. <c>WildcardRow</c> takes it apart.</summary>
    internal string? DurableKey =>
        Request.DurableName.Length == 0 ? null
        : !IsQueueGroup ? $"{Request.Client.Value}/{Pattern}/{Request.DurableName}"
        : $"/{Pattern}/{Request.DurableName}:{Request.QueueGroup}";

    /// <summary>
    /// The request for one channel. On a channel created after the subscription began, it starts with the first message, so that none is missed.
    /// </summary>
    internal SubscribeRequest RequestFor(GroupId channel) =>
        channel.Value <= BegunAt ? Request : Request with { StartPosition = StartPosition.First };
}

/// <summary>How a wildcard subscription ends. The numbers are stored.</summary>
public enum WildcardLeaving
{
    Closes = 0,
    Unsubscribes = 1,
}
