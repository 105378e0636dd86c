using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Routing;

/// <summary>The part of a leaf connection that the dispatcher and the announcement of interest read, whichever end is the hub.</summary>
internal abstract class LeafPeer : PacedPeer, IPublisher
{
    private protected LeafPeer(ConnectionId id, PacedTransport line, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : base(ConnectionKind.Leaf, id, line, outbound, router, statistics)
    {
        Router = router;
        SuperClusterReplies = new SuperClusterReplies(this);
    }

    /// <summary>The router of the connection's account.</summary>
    public SubjectRouter Router { get; }

    /// <summary>Subjects that may pass, in each direction.</summary>
    public required LeafRules Subjects { get; init; }

    /// <summary>
    /// The queue group in which a server of a cluster announces streams, API and imports to its hub; null on other connections. Every server of the cluster
    /// has these subscriptions, and may get the same message from the hub. Only the one that the hub has picked for the group gives it to them. So a message
    /// is stored once even while two servers believe that it is their turn.
    /// </summary>
    public byte[]? ServiceGroup { get; init; }

    /// <summary>Whether this connection ends if the same two sides also have one in the opposite roles. Both choose alike, so the other stays.</summary>
    public bool GivesWay { get; init; }

    public SuperClusterReplies SuperClusterReplies { get; }

    public bool IsDropped { get; protected set; }

    public virtual IPublishRights? StreamingRights => null;

    public bool MayName(ReadOnlySpan<byte> storedSubject) => SubjectRules.IsValid(storedSubject) && Subjects.MayReceive(storedSubject);
}

/// <summary>
/// Subjects that reveal a loop. A server announces one of its own on each leaf connection, and finds a loop when that comes back. That of a closed
/// connection shows none: a region that is cut off from the former hub may still have it.
/// </summary>
internal static class LoopMarks
{
    public const string Prefix = "$LDS.";

    public static bool IsMark(ReadOnlySpan<byte> subject) => subject.StartsWith("$LDS."u8);
}
