using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;

namespace Bayou.Grains.Channels;

/// <summary>Events that a stream tells its owner unasked.</summary>
public sealed partial class ChannelReplica
{
    /// <summary>Events of one stream that are announced in a minute. An advisory may itself be set aside by a stream, and that must come to an end.</summary>
    private const int MaxEventsPerMinute = 60;

    private long _eventMinute;
    private int _eventCount;

    internal StreamEvents? Events { get; init; }

    /// <summary>Counts an event, and has it logged and announced. Any thread.</summary>
    internal void Report(StreamEvent what)
    {
        var minute = _services.Now / TimeSpan.TicksPerMinute;
        if (Interlocked.Exchange(ref _eventMinute, minute) != minute)
        {
            Volatile.Write(ref _eventCount, 0);
        }

        Events?.Add(what, isAnnounced: what.Kind != StreamEventKind.SetAside || Interlocked.Increment(ref _eventCount) <= MaxEventsPerMinute);
    }
}
