namespace Bayou.Grains.Interfaces.Streams;

/// <summary>The streams of the cluster. Any silo answers. <c>timeLeft</c> means the same as for <see cref="IStreamGrain"/>.</summary>
[Alias("Bayou.IStreamsGrain")]
public interface IStreamsGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Creates a stream with its channel, or only the channel if core messages are not to be stored. An existing stream of that name is returned in the answer,
    /// and stays unchanged.
    /// </summary>
    [Alias("Create")]
    Task<StreamChange> CreateAsync(StreamSettings stream, TimeSpan? timeLeft = null);

    /// <summary>
    /// Says whether enough servers suit the replicas of a stream, and changes no stream. For one that <paramref name="isNew"/>, also whether its name and
    /// subjects are free and its account may have one more. It puts the format level for tags and zones into force, unless it
    /// <paramref name="isDryRun"/>, which then leaves them unchecked. Silos before 0.5.0 know no dry run.
    /// </summary>
    [Alias("Check")]
    Task<StreamChange> CheckAsync(StreamSettings stream, bool isNew = false, bool isDryRun = false);

    /// <summary>
    /// Whether the limits of a stream's servers leave room for its size limit. For a new stream, whether enough servers with room run. Changes nothing.
    /// Silos before 0.5.0 do not know it.
    /// </summary>
    [Alias("HasRoom")]
    Task<bool> HasRoomAsync(StreamSettings stream);

    /// <summary>
    /// Changes the settings of the stream of this name. A stream that a loader is filling is changed only by that <paramref name="loader"/>, which names the
    /// group that it has created, or 0 if it does not know it.
    /// </summary>
    [Alias("Update")]
    Task<StreamChange> UpdateAsync(StreamSettings stream, ulong? loader = null, TimeSpan? timeLeft = null);

    /// <summary>Deletes a stream with all that it holds. With a group other than 0, only if the stream has that group.</summary>
    [Alias("Delete")]
    Task<StreamChange> DeleteAsync(string name, ulong group = 0, TimeSpan? timeLeft = null);

    /// <summary>The current settings of a stream, which may be a NATS Streaming channel; null if there is none.</summary>
    [Alias("Find")]
    Task<StreamSettings?> FindAsync(string name, bool withGroup = false);

    /// <summary>All streams, including NATS Streaming channels, sorted by name.</summary>
    [Alias("List")]
    Task<StreamSettings[]> ListAsync();

    /// <summary>
    /// Long poll for changes to the streams that store core messages. Answered when there is news for the caller, or after a short wait. The caller passes the
    /// version and the number of streams that it knows; a count of -1 if it knows nothing yet. <paramref name="wantedLevel"/> is a format level to put into
    /// force first, if all servers know it. A caller that <paramref name="takesRemoved"/> may be told of deletions without the full list.
    /// </summary>
    [Alias("Watch")]
    Task<CatalogUpdate> WatchAsync(ulong version, int count, int wantedLevel = 0, bool takesRemoved = false);

    /// <summary>Puts a format level into force. Returns null once it is, or the reason why it cannot be, which names the server to upgrade.</summary>
    [Alias("RequireLevel")]
    Task<string?> RequireLevelAsync(int level);

    /// <summary>
    /// Moves the leadership of a channel, or with null that of the metadata, to the named server or to any other. Returns null once it has moved, or the reason
    /// why it has not.
    /// </summary>
    [Alias("StepDown")]
    Task<string?> StepDownAsync(string? channel, string? successor);

    /// <summary>The same to any server that has these tags.</summary>
    [Alias("StepDownTo")]
    Task<string?> StepDownToAsync(string? channel, string[] tags);

    /// <summary>The names of the cluster's servers.</summary>
    [Alias("ListServers")]
    Task<string[]> ListServersAsync();

    /// <summary>Begins to move a server's replica of a stream to another server. The old replica stays until the new one has everything.</summary>
    [Alias("MoveReplica")]
    Task<StreamChange> MoveReplicaAsync(string name, string server, TimeSpan? timeLeft = null);

    /// <summary>The same to a server that has these tags too. Without a server it is a replica on one that lacks them.</summary>
    [Alias("MoveReplicaTo")]
    Task<StreamChange> MoveReplicaToAsync(string name, string? server, string[] tags, TimeSpan? timeLeft = null);

    /// <summary>Takes back the moves of a stream whose new replicas have no vote yet. The answer has the stream's tags if its servers lack them now.</summary>
    [Alias("CancelMove")]
    Task<StreamChange> CancelMoveAsync(string name, TimeSpan? timeLeft = null);

    /// <summary>Begins to move everything away from a server, which then leaves the cluster. Returns null, or the reason why it cannot.</summary>
    [Alias("RemoveServer")]
    Task<string?> RemoveServerAsync(string server, TimeSpan? timeLeft = null);
}

/// <summary>Result of a change of a stream.</summary>
/// <param name="Outcome">Whether the change was made, or why not.</param>
/// <param name="Stream">The stream's current settings; for a refusal, those of the conflicting stream.</param>
/// <param name="Reason">More about a refusal, for the client's log.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamChange")]
public sealed record StreamChange(
    [property: Id(0)] StreamOutcome Outcome, [property: Id(1)] StreamSettings? Stream = null, [property: Id(2)] string Reason = "")
{
    /// <summary>The tags of a placement that left too few servers.</summary>
    [Id(3)] public string[]? UnmetTags { get; init; }

    /// <summary>In the answer to a creation, the group of <see cref="Stream"/>; 0 if that is gone already, and from an older server.</summary>
    [Id(4)] public ulong Group { get; init; }
}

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

    /// <summary>The limit on the number of channels is reached.</summary>
    TooMany,

    /// <summary>Not possible now: the cluster has no majority, or has a server that does not support streams.</summary>
    Unavailable,

    /// <summary>Too few servers may have a replica of the stream.</summary>
    NoServers,

    /// <summary>The server has no replica of the stream.</summary>
    NoReplicaThere,

    /// <summary>Two replicas of the stream would share a zone.</summary>
    NoZones,

    /// <summary>No replica of the stream is on its way to another server.</summary>
    NoMove,

    /// <summary>The stream moves to another cluster, or has changed since the caller read it.</summary>
    Changed,

    /// <summary>Another stream has this name in other upper and lower case.</summary>
    CaseClash,
}

/// <summary>Changes among the streams.</summary>
/// <param name="Version">The version up to which the caller is now informed.</param>
/// <param name="Changed">Streams that are new or have changed settings.</param>
/// <param name="IsComplete">Whether the list holds all streams, so that any others have been deleted.</param>
/// <param name="Count">Total number of streams. A caller that knows another number has missed a deletion, and asks for the full list.</param>
/// <param name="ServerCount">Number of servers that can hold replicas; 0 from an older server, which does not report it.</param>
/// <param name="Level">The format level in force; 0 from an older server.</param>
/// <param name="Removed">The streams that were deleted last, as many as the caller has too many.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamNews")]
public sealed record CatalogUpdate(
    [property: Id(0)] ulong Version, [property: Id(1)] StreamSettings[] Changed, [property: Id(2)] bool IsComplete, [property: Id(3)] int Count,
    [property: Id(4)] int ServerCount = 0, [property: Id(5)] int Level = 0, [property: Id(6)] StreamVersion[]? Removed = null)
{
    /// <summary>The lowest format level that a server of the cluster is known to stop at; 0 from an older server.</summary>
    [Id(7)] public int KnownLevel { get; init; }
}

/// <summary>A stream with the settings of one version.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamVersion")]
public sealed record StreamVersion([property: Id(0)] string Name, [property: Id(1)] ulong Version);
