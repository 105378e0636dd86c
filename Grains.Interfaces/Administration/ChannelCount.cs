namespace Bayou.Grains.Interfaces.Administration;

/// <summary>Every channel and stream of the cluster at one moment.</summary>
/// <param name="Channels">In no particular order.</param>
/// <param name="Unanswered">Nodes that did not answer in time.</param>
public sealed record Census(IReadOnlyList<CountedChannel> Channels, IReadOnlyList<string> Unanswered);

/// <summary>A channel as the metadata know it, with its figures.</summary>
/// <param name="Channel">The channel's key.</param>
/// <param name="Stream">The name under which JetStream clients know it.</param>
/// <param name="IsStream">Whether it was created as a stream, and not as a channel of NATS Streaming.</param>
/// <param name="Subjects">The subjects that are stored.</param>
/// <param name="Replicas">Number of replicas.</param>
/// <param name="Count">Null if no server with a replica has answered.</param>
public sealed record CountedChannel(string Channel, string Stream, bool IsStream, IReadOnlyList<string> Subjects, int Replicas, ChannelCount? Count)
{
    /// <summary>The name that clients use, with the account before it.</summary>
    public string Name => IsStream ? Stream : Channel;

    public IReadOnlyList<ReaderCount> Readers => Count?.Readers ?? [];

    /// <summary>The JSON of a stream's configuration; empty for a channel.</summary>
    public ReadOnlyMemory<byte> Config { get; init; }
}

/// <summary>The figures in a channel's log.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ChannelCount")]
public sealed record ChannelCount(
    [property: Id(0)] string Channel,
    [property: Id(1)] long Messages,
    [property: Id(2)] long Bytes,
    [property: Id(3)] ulong FirstSequence,
    [property: Id(4)] ulong LastSequence,
    [property: Id(5)] ReaderCount[] Readers)
{
    /// <summary>The node that leads; null while the channel sleeps without a leader, or elects one.</summary>
    [Id(6)] public string? Leader { get; init; }

    /// <summary>Whether most servers of the channel are up.</summary>
    [Id(7)] public bool HasQuorum { get; init; }

    /// <summary>Whether faults have stopped so many replicas that the channel can have no leader.</summary>
    [Id(8)] public bool IsStopped { get; init; }
}

/// <summary>The position of a JetStream consumer, or of a subscription of NATS Streaming.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ReaderCount")]
public sealed record ReaderCount
{
    /// <summary>A reader that has had work for this long without finishing any is stalled.</summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromMinutes(1);

    /// <summary>Long enough for a slow job or the usual delays between deliveries. The alert for blocked keys has the same time.</summary>
    public static readonly TimeSpan BlockTime = TimeSpan.FromMinutes(10);

    /// <summary>The reader's number in its channel.</summary>
    [Id(0)] public required ulong Number { get; init; }

    /// <summary>The name of the consumer or durable; empty for another subscription.</summary>
    [Id(1)] public required string Name { get; init; }

    [Id(2)] public bool IsConsumer { get; init; }

    [Id(3)] public string QueueGroup { get; init; } = "";

    /// <summary>The client that created a subscription, with its account.</summary>
    [Id(4)] public string Client { get; init; } = "";

    /// <summary>Number of a subscription's clients.</summary>
    [Id(5)] public int Members { get; init; }

    [Id(6)] public string[] Filters { get; init; } = [];

    [Id(7)] public ulong LastSent { get; init; }

    /// <summary>Messages that it has not been sent yet.</summary>
    [Id(8)] public ulong Lag { get; init; }

    /// <summary>Messages that wait for its ack.</summary>
    [Id(9)] public ulong Pending { get; init; }

    /// <summary>The oldest message that waits for its ack; 0 for none.</summary>
    [Id(10)] public ulong FirstPending { get; init; }

    [Id(11)] public bool IsPaused { get; init; }

    /// <summary>For how long it has had work and finished no message, counted from the first census that saw it so.</summary>
    [Id(12)] public TimeSpan Idle { get; init; }

    /// <summary>Messages up to <see cref="LastSent"/> that are pending, are held for their keys, or wait for their dead letters.</summary>
    [Id(13)] public ulong Unfinished { get; init; }

    /// <summary>Messages that were given up, and still block their keys or wait for their dead letters. Older servers leave it out.</summary>
    [Id(14)] public ulong GivenUp { get; init; }

    /// <summary>The stream or channel that gets its dead letters, with the account before it; null for none. Older servers leave it out.</summary>
    [Id(15)] public string? DeadLetters { get; init; }

    /// <summary>For how long the key that is blocked longest has waited for one message. Older servers leave it out.</summary>
    [Id(16)] public TimeSpan BlockedFor { get; init; }

    /// <summary>Messages that it has given up without a stream for dead letters, as far as it remembers them. Older servers leave it out.</summary>
    [Id(17)] public ulong Abandoned { get; init; }

    /// <summary>Whether given-up messages are not settled, or a key has waited for <see cref="BlockTime"/>.</summary>
    public bool IsStuck => GivenUp > 0 || BlockedFor >= BlockTime;

    /// <summary>Older servers leave <see cref="Unfinished"/> out, and count all of it as pending.</summary>
    public bool HasWork => Lag + Pending + Unfinished > 0;

    public bool IsStalled => Idle >= StallTime;
}
