namespace Bayou.Grains.Interfaces.Administration;

/// <summary>The clients of all servers and gateways.</summary>
/// <param name="Connections">In no particular order.</param>
/// <param name="Unconnected">
/// Sessions of NATS Streaming without a connection here. Their clients have gone without closing them, or are connected to a nats-server.
/// </param>
/// <param name="UnansweredCount">Servers and gateways that did not answer in time.</param>
public sealed record ClientCensus(IReadOnlyList<ConnectedClient> Connections, IReadOnlyList<string> Unconnected, int UnansweredCount);

/// <summary>Selects the clients that read a consumer.</summary>
/// <param name="Account">The account of the consumer's stream.</param>
/// <param name="Consumer">Stream and consumer, with a dot between them.</param>
/// <param name="Address">The subject that messages are pushed to; null for a pull consumer.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ReaderQuestion")]
public sealed record ReaderQuestion([property: Id(0)] string Account, [property: Id(1)] string Consumer, [property: Id(2)] string? Address);

/// <summary>The connection of a client.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConnectedClient")]
public sealed record ConnectedClient
{
    /// <summary>The id of the server's process, within which <see cref="Cid"/> is unique.</summary>
    [Id(0)] public required string ServerId { get; init; }

    [Id(1)] public required string Server { get; init; }

    /// <summary>The connection's id; 0 for a session of NATS Streaming without a connection.</summary>
    [Id(2)] public required ulong Cid { get; init; }

    [Id(3)] public string? Name { get; init; }

    [Id(4)] public string? User { get; init; }

    [Id(5)] public string? Account { get; init; }

    [Id(6)] public string? Lang { get; init; }

    [Id(7)] public string? Version { get; init; }

    [Id(8)] public string? Address { get; init; }

    [Id(9)] public long UptimeSeconds { get; init; }

    /// <summary>Bytes that wait to be written to the client.</summary>
    [Id(10)] public long PendingBytes { get; init; }

    [Id(11)] public int Subscriptions { get; init; }

    /// <summary>Messages from the client.</summary>
    [Id(12)] public long InMsgs { get; init; }

    [Id(13)] public long OutMsgs { get; init; }

    /// <summary>The client ids of its NATS Streaming sessions.</summary>
    [Id(14)] public IReadOnlyList<string> Sessions { get; init; } = [];

    /// <summary>Time since its last pull request to the consumer that was asked about; null for a subscriber.</summary>
    [Id(15)] public long? PulledSecondsAgo { get; init; }
}
