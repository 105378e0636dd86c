namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// The replicas in this process, for monitoring. Asks no other server, and so answers without a majority too. A gateway has no such service. Any thread.
/// </summary>
public interface IServerReplicas
{
    /// <summary>Raised when this server begins to lead a stream or, with null, the metadata. Handlers must neither block nor throw.</summary>
    event Action<StreamSettings?>? Led;

    /// <summary>The name by which the other servers know this one.</summary>
    string Name { get; }

    /// <summary>Whether publishes are refused because the disk is nearly full.</summary>
    bool IsShortOfSpace { get; }

    /// <summary>Free bytes on the disk of the store; null for a database.</summary>
    long? FreeBytes { get; }

    /// <summary>Whether this server has the metadata, and its vote in them if it is to have one.</summary>
    bool HasCurrentMetadata { get; }

    /// <summary>Whether, at some time since its start, this server had no replica left that it could still copy from a leader.</summary>
    bool HasCaughtUp { get; }

    /// <summary>The streams and channels that have a replica here, sorted by name.</summary>
    Task<IReadOnlyList<StreamReplica>> ListAsync();

    /// <summary>
    /// The figures of many streams, as their grains would give them, but without a call and an activation for each. Null for a stream that is not led here.
    /// Unlike the other members, this needs a majority.
    /// </summary>
    Task<StreamStats?[]> InspectAsync(IReadOnlyList<StreamSettings> streams);

    /// <summary>The streams whose replicas here cannot serve, each with the reason.</summary>
    IReadOnlyList<(StreamSettings Stream, ReplicaTrouble Trouble)> FindTroubles();

    /// <summary>The group of a channel or, with null, of the metadata; null if it has no replica here.</summary>
    Task<GroupStats?> DescribeAsync(string? channel);

    /// <summary>The names of a channel's lasting consumers; none if it has no replica here.</summary>
    Task<IReadOnlyList<string>> ListConsumersAsync(string channel);
}

/// <summary>A stream as one of its replicas has it.</summary>
public sealed record StreamReplica(StreamSettings Stream, StreamStats Stats, bool IsLeading);

/// <summary>Reasons why a replica cannot serve.</summary>
public enum ReplicaTrouble
{
    NoQuorum,

    /// <summary>A fault has stopped the replica here, or so many others that there is no leader.</summary>
    Stopped,

    Damaged,

    /// <summary>The replica is still being copied, or has no vote yet.</summary>
    Behind,

    /// <summary>The replica stays behind, since the limit of its server leaves no room for the stream.</summary>
    NoRoom,
}

/// <summary>A Raft group as one of its replicas sees it. Only the leader knows the lags.</summary>
/// <param name="Number">The group's number; 0 for the metadata.</param>
/// <param name="Leader">The server that leads; null if none is known.</param>
/// <param name="Followers">The other servers that have a replica, or are to get one.</param>
[GenerateSerializer, Immutable, Alias("Bayou.GroupFigures")]
public sealed record GroupStats([property: Id(0)] ulong Number, [property: Id(1)] string? Leader, [property: Id(2)] FollowerStats[] Followers)
{
    /// <summary>For how long the leader has led; null from a follower.</summary>
    [Id(3)] public TimeSpan? Reign { get; init; }

    /// <summary>The little that an older server tells.</summary>
    public static GroupStats Of(string leader, Dictionary<string, bool> followers) =>
        new(0, leader, [.. followers.OrderBy(static follower => follower.Key, StringComparer.Ordinal)
            .Select(static follower => new FollowerStats(follower.Key, follower.Value, Lag: 0, Silence: null))]);
}

/// <summary>A follower of a group.</summary>
/// <param name="Name">The name of its server.</param>
/// <param name="IsAlive">Whether that server is heard.</param>
/// <param name="Lag">Committed entries that it lacks; at least 1 while it has no vote, since the group could not continue there.</param>
/// <param name="Silence">Time since its server was last heard; null if it never was.</param>
[GenerateSerializer, Immutable, Alias("Bayou.FollowerFigures")]
public sealed record FollowerStats(
    [property: Id(0)] string Name, [property: Id(1)] bool IsAlive, [property: Id(2)] ulong Lag, [property: Id(3)] TimeSpan? Silence);
