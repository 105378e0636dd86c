using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;

namespace Bayou.Grains.LiveMigration;

/// <summary>A stream here and on the old server; either may be missing. Pure.</summary>
/// <param name="Name">The name, with the account.</param>
/// <param name="Here">The settings here.</param>
/// <param name="There">The stream on the old server; null if it is not there, or does not answer.</param>
internal sealed record StreamPair(string Name, StreamSettings? Here, OldStream? There)
{
    /// <summary>The figures of the stream here.</summary>
    public StreamStats? Stats { get; init; }

    /// <summary>Why nothing is known of the old server's stream, or why it cannot be created here.</summary>
    public string? Problem { get; init; }

    /// <summary>A message in which the two differ although their figures agree; null if none was found.</summary>
    public string? Difference { get; init; }

    public MirrorStage Stage => Here is { Phase: StreamPhase.Migrating } ? MirrorStage.Copying
        : Here is not null && Here.Created == There?.Created ? MirrorStage.Finished
        : MirrorStage.None;

    /// <summary>The reason why the stream cannot be finished, however long one waits; null for none.</summary>
    public string? Obstacle => Problem ?? (Stage, There) switch
    {
        (MirrorStage.None, _) => Here is null ? "it is not copied yet" : "a stream of this name was here before, and is left alone",
        (MirrorStage.Copying, null) => "the other server has no such stream: delete it here",
        (MirrorStage.Copying, { Created: var created }) when created != Here!.Created => "it was created again on the other server, and is not copied yet",
        (MirrorStage.Copying, _) => Stats?.Origins.FirstOrDefault()?.Trouble,
        _ => null,
    };

    /// <summary>Whether the copy has every message and removal. It never lacks one below its last sequence, so it suffices that it has no more.</summary>
    public bool IsEqual => Judge(There) is LoadVerdict.Equal or LoadVerdict.Fewer;

    /// <summary>Compares the copy with a look at the old server's stream; null if either is missing.</summary>
    public LoadVerdict? Judge(OldStream? old) =>
        Stats is null || old is null ? null : LoadCount.Of(Stats).Judge(new LoadCount(old.State.Messages, old.State.Last));

    public MirroredStream Describe() => new()
    {
        Name = Name,
        Stage = Stage,
        LastSeq = Stats?.LastSequence ?? 0,
        Messages = (ulong)(Stats?.Messages ?? 0),
        SourceLastSeq = There?.State.Last,
        SourceMessages = There?.State.Messages,
        Lag = Stage == MirrorStage.Copying && There is { State.Last: var last } ? last - Math.Min(last, Stats?.LastSequence ?? 0) : null,
        Problem = Obstacle,
    };
}
