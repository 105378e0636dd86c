using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Routing;

/// <summary>The part of a leaf connection that the dispatcher and the announcement of interest read, whichever end is the hub.</summary>
internal abstract class LeafPeer : Peer
{
    private long _droppedCount;

    private protected LeafPeer(ConnectionId id, PacedTransport line, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : base(ConnectionKind.Leaf, id, line, outbound, router, statistics)
    {
        (Line, Router, FeedsPeers) = (line, router, true);
        SuperClusterReplies = new SuperClusterReplies(this);
    }

    public PacedTransport Line { get; }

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

    /// <summary>Bytes that may wait for the line. Further messages are dropped, and the connection stays.</summary>
    public required long MaxPendingBytes { get; init; }

    /// <summary>The largest message that the other server takes. It would close the connection for a larger one.</summary>
    public int MaxPayloadBytes { get; set; } = int.MaxValue;

    public SuperClusterReplies SuperClusterReplies { get; }

    /// <summary>Messages that were not sent, because the line was full or they were too large.</summary>
    public long DroppedCount => Interlocked.Read(ref _droppedCount);

    /// <summary>Whether a message can be queued; counts it as dropped if not.</summary>
    public bool Admits(in PublishedMessage message)
    {
        if (PendingBytes <= MaxPendingBytes && message.Headers.Length + message.Payload.Length <= MaxPayloadBytes)
        {
            return true;
        }

        Interlocked.Increment(ref _droppedCount);
        return false;
    }

    /// <summary>Whether publishers must not wait for this connection, which is filling up and too slow to catch up soon.</summary>
    public bool IsLeftBehind => PendingBytes > MaxPendingBytes / 2 && Line.IsSlow;

    internal sealed override void Ping() => _ = RoundTrips.AskAsync();

    private protected sealed override void EndInterest()
    {
        Subscriptions.Clear();
        RoundTrips.End();
    }
}

/// <summary>
/// Subjects that reveal a loop. Each server announces one of its own for each account on its leaf connections, and finds a loop when that comes back.
/// </summary>
internal static class LoopMarks
{
    public const string Prefix = "$LDS.";

    public static bool IsMark(ReadOnlySpan<byte> subject) => subject.StartsWith("$LDS."u8);
}
