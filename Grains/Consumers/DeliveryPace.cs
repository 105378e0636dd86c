namespace Bayou.Grains.Consumers;

/// <summary>
/// Decides when a consumer may get its next message: with the gaps at which messages were published, or at a limited byte rate that allows a burst after a
/// pause. Pure: times are arguments, in ticks of 100 ns; message timestamps are in Unix nanoseconds.
/// </summary>
/// <param name="isOriginal">Whether to replay the gaps between the publishes.</param>
/// <param name="bytesPerSecond">0 for no limit.</param>
/// <param name="burstBytes">Size of a burst. A larger message waits for a full burst.</param>
/// <param name="now">The start time.</param>
internal sealed class DeliveryPace(bool isOriginal, long bytesPerSecond, long burstBytes, long now)
{
    private (long Stored, long Sent)? _last;
    private double _room = burstBytes;
    private long _at = now;

    /// <summary>When a message may be sent. <paramref name="stored"/> is its timestamp, or null for a redelivery.</summary>
    public long DueAt(long? stored, int size) => Math.Max(
        isOriginal && stored is { } time && _last is { } last ? last.Sent + ((time - last.Stored) / 100) : 0,
        bytesPerSecond > 0 ? _at + (long)Math.Ceiling(Math.Max(0, Math.Min(size, burstBytes) - _room) * TimeSpan.TicksPerSecond / bytesPerSecond) : 0);

    public void OnSent(long? stored, int size, long now)
    {
        _last = stored is { } time ? (time, now) : _last;
        _room = Math.Min(burstBytes, _room + ((now - _at) * (double)bytesPerSecond / TimeSpan.TicksPerSecond)) - size;
        _at = now;
    }
}
