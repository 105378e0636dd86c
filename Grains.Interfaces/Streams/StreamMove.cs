namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// A stream's move to another cluster, as either home records it. The new home copies the stream while clients work. Then the old home holds it still, and
/// the new one takes the rest. One entry in the old home's metadata gives the stream away; until then that home may open it again, and afterwards only the
/// new one may.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamMove")]
public sealed record StreamMove
{
    /// <summary>Tells this move from others of the stream. Begins with the id that the old home got when it was founded.</summary>
    [Id(0)] public required string Id { get; init; }

    /// <summary>The other cluster.</summary>
    [Id(1)] public required string Cluster { get; init; }

    /// <summary>The new home stays at the first stage.</summary>
    [Id(2)] public MoveStage Stage { get; init; }

    /// <summary>How often the stream was held. Each hold may last longer than the one before.</summary>
    [Id(3)] public int HoldCount { get; init; }

    /// <summary>The hold in which the stream was given away: the version that its settings had then.</summary>
    [Id(4)] public ulong Hold { get; init; }

    /// <summary>The <see cref="StreamSettings.Config"/> for the new home.</summary>
    [Id(5)] public byte[] Config { get; init; } = [];

    /// <summary>The <see cref="StreamSettings.Tags"/> for the new home.</summary>
    [Id(6)] public string[] Tags { get; init; } = [];
}

/// <summary>The stages of a move at the old home. The numbers are stored.</summary>
public enum MoveStage
{
    /// <summary>Clients work, and the new home copies.</summary>
    Copying = 0,

    /// <summary>Neither messages nor consumers change. The stream goes back to copying if the new home takes too long.</summary>
    Held,

    /// <summary>The new home has everything, and may have opened the stream.</summary>
    Given,
}

/// <summary>The new home's last report on a move.</summary>
/// <param name="Copied">The sequence up to which it has the messages.</param>
/// <param name="Trouble">Why the move stands; null if it does not.</param>
[GenerateSerializer, Immutable, Alias("Bayou.MoveProgress")]
public sealed record MoveProgress([property: Id(0)] ulong Copied, [property: Id(1)] string? Trouble);

/// <summary>Moves streams between clusters. Any silo answers.</summary>
[Alias("Bayou.IMovesGrain")]
public interface IMovesGrain : IGrainWithIntegerKey
{
    /// <summary>Begins to move a stream, unless it has changed since it was read or the other cluster refuses it.</summary>
    [Alias("Begin")]
    Task<StreamChange> BeginAsync(string name, ulong version, StreamMove move);

    /// <summary>Ends a move, so that the stream stays. One that is given away is taken back only by <paramref name="force"/>.</summary>
    [Alias("Cancel")]
    Task<StreamChange> CancelAsync(string name, bool force);

    /// <summary>Answers a call of the other home of a move.</summary>
    [Alias("Answer")]
    Task<byte[]> AnswerAsync(string cluster, byte[] request);
}

/// <summary>The gateway in this process as the way to the other home of a move.</summary>
public interface IOtherHomes
{
    /// <summary>Calls <see cref="IMovesGrain.AnswerAsync"/> in another cluster; null if there is no answer.</summary>
    Task<byte[]?> CallAsync(string cluster, byte[] request);

    /// <summary>Applies the rules for a client's new stream to one that is to move here. Returns the reason if they refuse it.</summary>
    Task<string?> CheckAsync(StreamSettings stream);

    /// <summary>Why a stream of this cluster cannot move now; null if it can.</summary>
    string? FindObstacle(string stream);

    /// <summary>Completes when the clusters in reach know of a change of this cluster's streams.</summary>
    Task AnnounceAsync();
}
