using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Events that a stream tells its owner unasked.</summary>
public sealed partial class ChannelReplica
{
    private readonly SetAsideLimit _announcements = new();

    internal StreamEvents? Events { get; init; }

    /// <summary>Counts an event, and has it logged and announced. Any thread.</summary>
    internal void Report(StreamEvent what) =>
        Events?.Add(what, isAnnounced: what.Kind != StreamEventKind.SetAside || _announcements.TryTake(new TimeSpan(_services.Now)));
}
