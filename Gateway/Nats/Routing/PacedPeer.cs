using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Routing;

/// <summary>
/// A peer whose connection may be long or slow. It stays connected while it shows signs of life, and loses the messages that find its connection full.
/// </summary>
public abstract class PacedPeer : Peer
{
    /// <summary>Time for the last bytes of a connection that ends.</summary>
    private static readonly TimeSpan LastWrites = TimeSpan.FromSeconds(2);

    private long _droppedCount;
    private long _reportedDrops;
    private int _largestBytes;

    private protected PacedPeer(
        ConnectionKind kind, ConnectionId id, PacedTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : base(kind, id, transport, outbound, router, statistics) => (Transport, FeedsPeers) = (transport, true);

    internal PacedTransport Transport { get; }

    /// <summary>Bytes that may wait for the connection. Further messages are dropped, and the connection stays.</summary>
    internal long MaxPendingBytes { get; init; }

    /// <summary>The largest message that the other server takes. It would close the connection for a larger one.</summary>
    internal int MaxPayloadBytes { get; set; } = int.MaxValue;

    /// <summary>The size of the largest message that was queued.</summary>
    internal int LargestBytes => Volatile.Read(ref _largestBytes);

    /// <summary>Messages that have not crossed, because the connection was full or they were too large.</summary>
    internal long DroppedCount => Interlocked.Read(ref _droppedCount);

    /// <summary>Whether publishers must not wait for this connection, which is filling up and too slow to catch up soon.</summary>
    internal bool IsLeftBehind => PendingBytes > MaxPendingBytes / 2 && Transport.IsSlow;

    /// <summary>When a byte last arrived, or the full connection took more, by the monotonic clock.</summary>
    internal TimeSpan LastSignOfLife => new[] { Statistics.LastHeard, Statistics.HeldUntil ?? default, Transport.LastProgress }.Max();

    /// <summary>Creates the transport and the queue of such a peer.</summary>
    internal static (PacedTransport Transport, OutboundQueue Outbound) Open(IConnectionTransport transport, ConnectionServices services)
    {
        var (options, time) = (services.Options, services.Time);
        var paced = new PacedTransport(transport, options.MaxPendingBytes / options.WriteDeadline.TotalSeconds, time);
        // No write has a deadline: a connection is dead when it shows no sign of life. Beyond the limit for messages there is room for interest and PINGs.
        var room = 3 * Math.Min(options.MaxPendingBytes, long.MaxValue / 4) + PacedTransport.PieceBytes;
        return (paced, new OutboundQueue(paced, new WriteDeadline(time, TimeSpan.MaxValue, static () => { }), room, time));
    }

    /// <summary>Whether a message can be queued; counts it as dropped if not.</summary>
    internal bool Admits(in PublishedMessage message)
    {
        if (PendingBytes <= MaxPendingBytes && message.Headers.Length + message.Payload.Length <= MaxPayloadBytes)
        {
            NoteSize(message);
            return true;
        }

        CountDrop();
        return false;
    }

    internal void CountDrop() => Interlocked.Increment(ref _droppedCount);

    /// <summary>Counts a message that is queued for <see cref="LargestBytes"/>.</summary>
    internal void NoteSize(in PublishedMessage message)
    {
        for (int bytes = message.Headers.Length + message.Payload.Length, known = _largestBytes; bytes > known; known = _largestBytes)
        {
            Interlocked.CompareExchange(ref _largestBytes, bytes, known);
        }
    }

    /// <summary>Returns the number of messages that were dropped since the last call. One caller at a time.</summary>
    internal long TakeDrops()
    {
        var before = _reportedDrops;
        return (_reportedDrops = DroppedCount) - before;
    }

    /// <summary>Sends a PONG, ahead of the messages that wait. On the read loop only.</summary>
    internal void AnswerPing()
    {
        if (PendingBytes <= PacedTransport.PieceBytes)
        {
            Dispatcher.Append(this, ServerWriter.Pong);
        }
        else if (Transport.OwePong())
        {
            // The bytes that wait may be the last ones, and already on their way.
            Ping();
        }
    }

    /// <summary>Sends a PING and notes its round trip. False if the connection has ended instead.</summary>
    internal async Task<bool> MeasureAsync(TimeProvider time)
    {
        var sent = time.GetTimestamp();
        await SettleAsync();
        if (IsClosed)
        {
            return false;
        }

        Statistics.RoundTripTime = time.GetElapsedTime(sent);
        return true;
    }

    /// <summary>As <see cref="Connection.EndAsync"/>, but a connection that takes no more bytes is cut.</summary>
    internal async Task EndSoonAsync(Task writing, TimeProvider time)
    {
        var ending = EndAsync(writing, LastWrites, time);
        await ending.WaitAsync(2 * LastWrites, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ending.IsCompleted)
        {
            Close(ClosedReason ?? Protocol.ClosedReason.ClientClosed);
        }

        await ending;
    }

    internal sealed override void Ping() => _ = RoundTrips.AskAsync();

    private protected sealed override void EndInterest()
    {
        Subscriptions.Clear();
        RoundTrips.End();
    }
}
