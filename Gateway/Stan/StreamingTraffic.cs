namespace Bayou.Gateway.Stan;

/// <summary>Messages that went into channels and out of them through this gateway, as NATS Streaming counts them. Any thread.</summary>
public sealed class StreamingTraffic
{
    private long _published;
    private long _publishedBytes;
    private long _delivered;
    private long _deliveredBytes;

    /// <summary>Well-formed, permitted publishes that arrived for this server, including those refused later.</summary>
    public long PublishedCount => Interlocked.Read(ref _published);

    /// <summary>Size of these publishes in bytes, as the client wrote them.</summary>
    public long PublishedBytes => Interlocked.Read(ref _publishedBytes);

    /// <summary>Messages sent to subscribers, each as often as it was sent.</summary>
    public long DeliveredCount => Interlocked.Read(ref _delivered);

    /// <summary>Size of these messages in bytes, as they were sent.</summary>
    public long DeliveredBytes => Interlocked.Read(ref _deliveredBytes);

    internal void OnPublished(int count, long bytes)
    {
        Interlocked.Add(ref _published, count);
        Interlocked.Add(ref _publishedBytes, bytes);
    }

    internal void OnDelivered(int count, long bytes)
    {
        Interlocked.Add(ref _delivered, count);
        Interlocked.Add(ref _deliveredBytes, bytes);
    }
}
