using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Shared.Loading;

/// <summary>The state that a backup has of a stream beside its messages.</summary>
/// <param name="LastSequence">New messages follow this one, whether or not it is still there.</param>
/// <param name="LastTimestamp">The time of that message, in Unix nanoseconds.</param>
public sealed record LoadEnd(ulong LastSequence, long LastTimestamp)
{
    /// <summary>The number of messages that the backup claims to have; fewer are noted, and not refused. Null if it names none.</summary>
    public long? Messages { get; init; }

    /// <summary>The stream's positions in the streams that it copies.</summary>
    public SourceOffset[] Sources { get; init; } = [];

    /// <summary>The cluster that was backed up; empty if the backup does not say.</summary>
    public Guid Cluster { get; init; }

    /// <summary>The consumers, each with the position at which it goes on: see <see cref="Resume"/>.</summary>
    public IEnumerable<ConsumerSettings> Consumers { get; init; } = [];

    public MirroredDurable[] Durables { get; init; } = [];

    /// <summary>The settings that create a saved consumer with its progress. Where that is missing or cannot be used, it begins after a sequence.</summary>
    public static ConsumerSettings Resume(ConsumerSettings saved, ulong after, ulong deliveries, byte[]? progress) =>
        saved with { Start = ConsumerStart.Sequence, StartAfter = after, StartDeliveries = deliveries, StartProgress = progress, TakesOver = string.Empty };
}
