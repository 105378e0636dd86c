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

    internal bool IsQueueGroup => Request.QueueGroup.Length > 0;

    internal AckInbox AckInbox => AckInbox.OfWildcard(Request.AckSecret);

    /// <summary>
    /// Cluster-wide key of a durable or a durable queue group; null for other subscriptions. It is unambiguous: client ids and patterns have no slash, and a
    /// group's durable name has no colon.
    /// </summary>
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
