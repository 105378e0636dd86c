namespace Bayou.Grains.Interfaces.Streams;

/// <summary>The streams of the cluster. Any silo answers.</summary>
[Alias("Bayou.IStreamsGrain")]
public interface IStreamsGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Creates a stream with its channel, or the channel alone if core messages are not to be stored. Where there is one of that name already, it is named in
    /// the answer and stays as it is.
    /// </summary>
    [Alias("Create")]
    Task<StreamChange> CreateAsync(StreamSettings stream);

    /// <summary>Has the stream of this name go on with other settings.</summary>
    [Alias("Update")]
    Task<StreamChange> UpdateAsync(StreamSettings stream);

    /// <summary>Deletes a stream with all that it holds.</summary>
    [Alias("Delete")]
    Task<StreamChange> DeleteAsync(string name);

    /// <summary>The stream of a name as of now, channels of NATS Streaming included; null if there is none.</summary>
    [Alias("Find")]
    Task<StreamSettings?> FindAsync(string name);

    /// <summary>All streams, channels of NATS Streaming included, by name.</summary>
    [Alias("List")]
    Task<StreamSettings[]> ListAsync();

    /// <summary>
    /// Watches the streams that store core messages. Answered when there is something that the caller does not know, or after some seconds. The caller
    /// knows all up to a version, and so many streams; -1 if it knows nothing yet. <paramref name="wantedLevel"/> is a format level that comes into force
    /// first, if all servers know it.
    /// </summary>
    [Alias("Watch")]
    Task<StreamNews> WatchAsync(ulong version, int count, int wantedLevel = 0);
}

/// <summary>Result of a change of a stream.</summary>
/// <param name="Outcome">Whether it was made, or why not.</param>
/// <param name="Stream">The stream as it is now; of a refusal the one that is in the way.</param>
/// <param name="Reason">More about a refusal, for the client's log.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamChange")]
public sealed record StreamChange(
    [property: Id(0)] StreamOutcome Outcome, [property: Id(1)] StreamSettings? Stream = null, [property: Id(2)] string Reason = "");

/// <summary>Whether a stream was changed.</summary>
public enum StreamOutcome
{
    Done = 0,

    /// <summary>No stream of this name exists.</summary>
    NotFound,

    /// <summary>Another stream of this name exists, perhaps with other settings.</summary>
    Exists,

    /// <summary>Another stream has some of the subjects.</summary>
    SubjectsTaken,

    /// <summary>The server has as many channels as it may.</summary>
    TooMany,

    /// <summary>Not now: the cluster has no majority, or a server that knows no streams.</summary>
    Unavailable,
}

/// <summary>Changes among the streams.</summary>
/// <param name="Version">The caller knows everything up to this one now.</param>
/// <param name="Changed">Streams that are new, or have other settings.</param>
/// <param name="IsComplete">These are all that there are; others are gone.</param>
/// <param name="Count">So many there are. Who knows another number has missed that some are gone, and asks for all.</param>
/// <param name="ServerCount">Servers that can have replicas; 0 from an older one, which does not say.</param>
/// <param name="Level">The format level in force; 0 from an older server.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamNews")]
public sealed record StreamNews(
    [property: Id(0)] ulong Version, [property: Id(1)] StreamSettings[] Changed, [property: Id(2)] bool IsComplete, [property: Id(3)] int Count,
    [property: Id(4)] int ServerCount = 0, [property: Id(5)] int Level = 0);
