namespace Bayou.Grains.Consumers;

/// <summary>
/// When a consumer may be sent its next message: as far behind the last one as it was published, or no faster than so many bytes a second, and after a pause a
/// burst at once. Pure: times are arguments, in ticks of 100 ns, but for those of messages, in Unix nanoseconds.
/// </summary>
/// <param name="isOriginal">Whether the pauses of the publishers are kept.</param>
/// <param name="bytesPerSecond">0 for no limit.</param>
/// <param name="burstBytes">A larger message waits for all of it.</param>
/// <param name="now">When it begins.</param>
internal sealed class DeliveryPace(bool isOriginal, long bytesPerSecond, long burstBytes, long now)
{
    private (long Stored, long Sent)? _last;
    private double _room = burstBytes;
    private long _at = now;

    /// <summary>When a message may go. One that goes out again is <paramref name="stored"/> at no time.</summary>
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
