using System.Threading.Channels;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Streams;

/// <summary>Events of the streams that this silo leads, on their way to the log and to clients. Any thread; adding never blocks.</summary>
internal sealed class StreamEvents
{
    /// <summary>Events that may wait. Further ones are only counted.</summary>
    private const int MaxWaiting = 4096;

    private readonly Channel<StreamEvent> _waiting = Channel.CreateBounded<StreamEvent>(MaxWaiting);
    private long _setAsideCount;

    /// <summary>Messages that were set aside since the start.</summary>
    public long SetAsideCount => Volatile.Read(ref _setAsideCount);

    public ChannelReader<StreamEvent> Waiting => _waiting.Reader;

    public void Add(StreamEvent what, bool isAnnounced)
    {
        Interlocked.Add(ref _setAsideCount, what.Count);
        if (isAnnounced)
        {
            _waiting.Writer.TryWrite(what);
        }
    }
}
