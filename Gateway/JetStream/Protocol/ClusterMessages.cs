using System.Globalization;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>The leader and followers of a stream or a consumer.</summary>
internal sealed record ClusterInfo
{
    public string? Name { get; init; }

    /// <summary>The group's number, as <c>bayou cluster groups</c> shows it.</summary>
    public string? RaftGroup { get; init; }

    public string? Leader { get; init; }

    public DateTimeOffset? LeaderSince { get; init; }

    public IReadOnlyList<PeerInfo>? Replicas { get; init; }

    public static ClusterInfo Of(GroupStats group, string? cluster, DateTimeOffset now) => new()
    {
        Name = cluster,
        RaftGroup = group.Number > 0 ? group.Number.ToString(CultureInfo.InvariantCulture) : null,
        Leader = Optional.Of(group.Leader),
        LeaderSince = now - group.Reign,
        Replicas = PeerInfo.Of(group),
    };
}

internal sealed record PeerInfo
{
    public required string Name { get; init; }

    /// <summary>Whether the follower is alive and has caught up with the leader.</summary>
    public bool Current { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Offline { get; init; }

    /// <summary>Time since the last contact with the follower.</summary>
    public TimeSpan Active { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong Lag { get; init; }

    /// <summary>The id that nats-servers have in their clusters: a hash of the name.</summary>
    public string Peer => SubjectNames.Hash(Name);

    /// <summary>The followers of a group; null if it has none.</summary>
    public static IReadOnlyList<PeerInfo>? Of(GroupStats group) => Optional.Of(Array.ConvertAll(group.Followers, static follower => new PeerInfo
    {
        Name = follower.Name,
        Current = follower is { IsAlive: true, Lag: 0 },
        Offline = !follower.IsAlive,
        Active = follower.Silence ?? TimeSpan.Zero,
        Lag = follower.Lag,
    }));
}

/// <summary>The group of the metadata. As with nats-server, only its leader lists the followers.</summary>
internal sealed record MetaClusterInfo(string? Name, string? Leader, IReadOnlyList<PeerInfo>? Replicas, int ClusterSize)
{
    public string? Peer => Leader is null ? null : SubjectNames.Hash(Leader);

    // Requests are not queued, so none is ever pending.
    public int Pending { get; }

    public int PendingRequests { get; }

    public int PendingInfos { get; }
}

/// <summary><c>LEADER.STEPDOWN</c> of a stream, a consumer or the metadata.</summary>
internal sealed record StepDownRequest
{
    public Placement? Placement { get; init; }

    /// <summary>Answers a request.</summary>
    /// <param name="body">The request.</param>
    /// <param name="group">The group as it is; null if that is not known here.</param>
    /// <param name="cluster">The name of the cluster.</param>
    /// <param name="stepDown">Moves the leadership to the preferred server, or to any with the tags; returns the reason if it cannot.</param>
    public static async Task<object> HandleAsync(ReadOnlyMemory<byte> body, GroupStats? group, string? cluster, Func<Placement, Task<string?>> stepDown)
    {
        if (RequestBodies.Check<StepDownRequest>(body) is { } error)
        {
            return error;
        }

        var placement = ApiJson.Read<StepDownRequest>(body.Span).Placement ?? new();
        var reason = placement switch
        {
            _ when (placement.Cluster ?? cluster) != cluster => "no replacement peer connected",
            { Preferred: { } name } when name == group?.Leader => $"preferred server \"{name}\" is already leader",
            { Preferred: { } name } when group?.Followers.All(follower => follower.Name != name) == true => $"preferred server \"{name}\" not known",
            _ => await stepDown(placement),
        };
        return reason is null ? new Done() : ApiErrors.ClusterNoPeers with { Description = reason };
    }
}

/// <summary>A request that names a server: to remove it from a stream or from the cluster, or to move a stream away from it.</summary>
internal sealed record PeerRequest
{
    public string? Peer { get; init => field = Optional.Of(value); }

    public string? PeerId { get; init => field = Optional.Of(value); }

    public string? Server { get; init => field = Optional.Of(value); }

    public IReadOnlyList<string>? Tags { get; init => field = Optional.Of(value); }

    /// <summary>With a server, the cluster that has it. Without one, the cluster to which a stream is to move, which is Bayou's own meaning.</summary>
    public string? Cluster { get; init => field = Optional.Of(value); }

    /// <summary>Cancels the move of a stream that is given to another cluster. Bayou's own.</summary>
    public bool Force { get; init; }

    [JsonIgnore]
    public string? Named => PeerId ?? Peer ?? Server;

    /// <summary>Finds the server by its name or by its peer id; null if it is none of these.</summary>
    public string? FindAmong(IEnumerable<string> servers) => servers.FirstOrDefault(server => server == Named || SubjectNames.Hash(server) == Named);
}

/// <summary>The answer to <c>ACCOUNT.PURGE</c>.</summary>
internal sealed record AccountPurged(bool Initiated = true);
