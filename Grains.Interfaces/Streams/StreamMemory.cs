namespace Bayou.Grains.Interfaces.Streams;

/// <summary>The state of a stream that its messages do not show, for a backup.</summary>
/// <param name="Sources">How far it has copied other streams.</param>
/// <param name="Schedules">The next times of the schedules that have fired.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamMemory")]
public sealed record StreamMemory([property: Id(0)] SourceOffset[] Sources, [property: Id(1)] NextFiring[] Schedules)
{
    /// <summary>The cluster whose groups the <see cref="Sources"/> name; empty from a leader of an older version.</summary>
    [Id(2)] public Guid Cluster { get; init; }
}

/// <summary>The last sequence that a stream has copied from another one.</summary>
/// <param name="Source">Key of the <see cref="StreamSource"/>.</param>
/// <param name="Sequence">The sequence there.</param>
[GenerateSerializer, Immutable, Alias("Bayou.SourcePlace")]
public sealed record SourceOffset([property: Id(0)] string Source, [property: Id(1)] ulong Sequence);

/// <summary>When the schedule at a sequence fires next, in Unix nanoseconds.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.NextFiring")]
public sealed record NextFiring([property: Id(0)] ulong Sequence, [property: Id(1)] long Time);

/// <summary>The id of a message that is gone, which its publisher may still repeat.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.GoneId")]
public sealed record GoneId([property: Id(0)] ulong Sequence, [property: Id(1)] long Timestamp, [property: Id(2)] byte[] Id);

/// <summary>Some such ids, in the order of their sequences.</summary>
/// <param name="Ids">The ids.</param>
/// <param name="Last">The next page begins after this sequence.</param>
[GenerateSerializer, Immutable, Alias("Bayou.GoneIdPage")]
public sealed record GoneIdPage([property: Id(0)] GoneId[] Ids, [property: Id(1)] ulong Last);
