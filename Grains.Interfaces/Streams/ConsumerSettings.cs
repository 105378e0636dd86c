namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// Settings of a consumer: a reader of a channel with its own position and acks. Clients pull its messages, or have them pushed to an address.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerSettings")]
public sealed record ConsumerSettings
{
    /// <summary>The name, unique in the channel.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>How messages are written to its receivers: the number of an <see cref="IReceiverProtocol"/>.</summary>
    [Id(1)] public required int Protocol { get; init; }

    /// <summary>Subjects, perhaps patterns, of the messages that it gets. Default empty: all.</summary>
    [Id(2)] public string[] Filters { get; init; } = [];

    [Id(3)] public ConsumerAcks Acks { get; init; }

    /// <summary>A message that is not acknowledged for so long is sent again.</summary>
    [Id(4)] public TimeSpan AckWait { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The same for the first delivery, the second and so on; the last value holds for all further ones. Default empty: always the ack wait.</summary>
    [Id(5)] public TimeSpan[] Backoff { get; init; } = [];

    /// <summary>Deliveries of a message; 0 for no limit.</summary>
    [Id(6)] public int MaxDeliveries { get; init; }

    /// <summary>Messages that may be without their ack; 0 for no limit.</summary>
    [Id(7)] public int MaxPending { get; init; }

    /// <summary>Where messages are pushed to; empty for a consumer that clients pull from.</summary>
    [Id(8)] public string Address { get; init; } = string.Empty;

    /// <summary>Sequence behind which the consumer begins. Decided when it is created.</summary>
    [Id(9)] public ulong StartAfter { get; init; }

    /// <summary>Where it begins, as far as that depends on what the channel holds.</summary>
    [Id(10)] public ConsumerStart Start { get; init; }

    /// <summary>For <see cref="ConsumerStart.Time"/>, in Unix nanoseconds.</summary>
    [Id(11)] public long StartTime { get; init; }

    /// <summary>Time without use after which the consumer ends; zero for never.</summary>
    [Id(12)] public TimeSpan InactiveThreshold { get; init; }

    /// <summary>
    /// Whether the consumer is kept out of the channel's log, costs no sync, and ends when another server leads the channel. For consumers that their clients
    /// make again by themselves.
    /// </summary>
    [Id(13)] public bool IsVolatile { get; init; }

    /// <summary>Requests that may wait for messages; 0 for the server's default.</summary>
    [Id(14)] public int MaxWaiting { get; init; }

    /// <summary>Unix time in nanoseconds.</summary>
    [Id(15)] public long Created { get; init; }

    /// <summary>The configuration as the client's protocol writes it; nothing here looks into it.</summary>
    [Id(16)] public byte[] Config { get; init; } = [];

    /// <summary>The name under which clients know the channel; <see cref="IReceiverProtocol"/> needs it, the channel does not.</summary>
    [Id(17)] public string Stream { get; init; } = string.Empty;

    /// <summary>A pushed message is sent only while the receiver keeps up, and with a heartbeat when there is none for so long; zero for neither.</summary>
    [Id(18)] public TimeSpan Heartbeat { get; init; }

    [Id(19)] public bool HasFlowControl { get; init; }

    /// <summary>A new one begins where a durable of NATS Streaming stands: <c>client/durable</c>, or <c>group/durable</c>. Empty for none.</summary>
    [Id(20)] public string TakesOver { get; init; } = string.Empty;

    /// <summary>Messages come as far apart as they were published.</summary>
    [Id(21)] public bool IsPaced { get; init; }

    /// <summary>So many of a hundred acks are reported.</summary>
    [Id(22)] public int SampledAcks { get; init; }

    /// <summary>So much is sent in a second, and after a pause as much at once as one message may have; 0 for no limit.</summary>
    [Id(23)] public long BytesPerSecond { get; init; }

    /// <summary>Deliveries that one of a backup has behind it when it is created; its next one has the number that follows.</summary>
    [Id(24)] public ulong StartDeliveries { get; init; }
}

/// <summary>Meanings of an ack.</summary>
public enum ConsumerAcks
{
    /// <summary>Each message has its own.</summary>
    Explicit = 0,

    /// <summary>An ack holds for all earlier messages, too.</summary>
    All,

    /// <summary>Messages are not acknowledged: what was sent is done with.</summary>
    None,
}

/// <summary>Where a consumer begins.</summary>
public enum ConsumerStart
{
    /// <summary>Behind <see cref="ConsumerSettings.StartAfter"/>; with 0 at the first message.</summary>
    Sequence = 0,

    /// <summary>With the newest message that it gets.</summary>
    Last,

    /// <summary>With the next one that comes.</summary>
    New,

    /// <summary>With the first one that is not older than <see cref="ConsumerSettings.StartTime"/>.</summary>
    Time,

    /// <summary>With the newest of each subject, and then all that come.</summary>
    LastPerSubject,
}

/// <summary>Intentions of a client with a consumer that may exist.</summary>
public enum ConsumerIntent
{
    /// <summary>To have it, be it there or not.</summary>
    CreateOrUpdate = 0,

    /// <summary>To create one; the same one may be there already.</summary>
    Create,

    /// <summary>To change one that is there.</summary>
    Update,
}

/// <summary>Result of a change of a consumer.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerChange")]
public sealed record ConsumerChange(
    [property: Id(0)] ConsumerOutcome Outcome, [property: Id(1)] ConsumerFigures? Consumer = null, [property: Id(2)] string Reason = "");

/// <summary>Whether a consumer was created or changed.</summary>
public enum ConsumerOutcome
{
    Done = 0,

    /// <summary>No consumer of this name exists.</summary>
    NotFound,

    /// <summary>Another consumer of this name exists, or is in use where it is.</summary>
    Exists,

    /// <summary>The stream has as many consumers as it may.</summary>
    TooMany,

    /// <summary>Messages of a work queue go to one consumer, and another one wants them.</summary>
    FiltersTaken,

    /// <summary>Not now; the reason says why.</summary>
    Unavailable,
}

/// <summary>How far a consumer is. Times in Unix nanoseconds, 0 for never.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerFigures")]
public sealed record ConsumerFigures
{
    [Id(0)] public required ConsumerSettings Settings { get; init; }

    /// <summary>Deliveries so far, each as often as it was made.</summary>
    [Id(1)] public ulong DeliveryCount { get; init; }

    /// <summary>The newest message that was delivered.</summary>
    [Id(2)] public ulong LastDelivered { get; init; }

    [Id(3)] public long LastDeliveryTime { get; init; }

    /// <summary>All deliveries up to this number are acknowledged, and all messages up to this sequence.</summary>
    [Id(4)] public ulong AckFloorCount { get; init; }

    [Id(5)] public ulong AckFloor { get; init; }

    [Id(6)] public long LastAckTime { get; init; }

    /// <summary>Messages that were delivered and not acknowledged.</summary>
    [Id(7)] public int AckPendingCount { get; init; }

    /// <summary>Those of them that were delivered more than once.</summary>
    [Id(8)] public int RedeliveredCount { get; init; }

    /// <summary>Requests that wait for messages.</summary>
    [Id(9)] public int WaitingCount { get; init; }

    /// <summary>Messages that it has yet to be given.</summary>
    [Id(10)] public ulong PendingCount { get; init; }

    /// <summary>Whether a client subscribes to the consumer's address.</summary>
    [Id(11)] public bool IsBound { get; init; }

    /// <summary>The server that leads the channel, and with it the consumer.</summary>
    [Id(12)] public string Leader { get; init; } = string.Empty;

    /// <summary>The other servers that have a replica, and whether they are there.</summary>
    [Id(13)] public Dictionary<string, bool> Followers { get; init; } = [];

    /// <inheritdoc cref="StreamFigures.Lags"/>
    [Id(14)] public Dictionary<string, ulong> Lags { get; init; } = [];

    /// <summary>The first message that reached its last delivery and stays for want of an ack; 0 for none.</summary>
    [Id(15)] public ulong FirstGivenUp { get; init; }

    /// <summary>The first delivery is not acknowledged yet, so <see cref="AckFloor"/> only says where the consumer begins.</summary>
    [Id(16)] public bool IsBeforeFirstAck { get; init; }
}

/// <summary>A client's request for messages. Sizes and times of 0 mean no limit.</summary>
/// <param name="Inbox">Where it wants them.</param>
/// <param name="Batch">So many at most.</param>
/// <param name="MaxBytes">So many bytes at most.</param>
/// <param name="Expires">It waits for them so long.</param>
/// <param name="HasToWait">False: it is answered with what is there now.</param>
/// <param name="Heartbeat">How often it is told that it is still waiting.</param>
[GenerateSerializer, Immutable, Alias("Bayou.PullOrder")]
public sealed record PullOrder(
    [property: Id(0)] string Inbox,
    [property: Id(1)] int Batch,
    [property: Id(2)] long MaxBytes,
    [property: Id(3)] TimeSpan Expires,
    [property: Id(4)] bool HasToWait,
    [property: Id(5)] TimeSpan Heartbeat);

/// <summary>Answer of a client to a message that it was given.</summary>
/// <param name="Sequence">Which one.</param>
/// <param name="Meaning">What it says.</param>
/// <param name="Delay">For <see cref="AckMeaning.Again"/>: not before that.</param>
/// <param name="Deliveries">How often the message had been sent then, as its client was told.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerAck")]
public readonly record struct ConsumerAck(
    [property: Id(0)] ulong Sequence,
    [property: Id(1)] AckMeaning Meaning = AckMeaning.Done,
    [property: Id(2)] TimeSpan Delay = default,
    [property: Id(3)] ulong Deliveries = 0);

/// <summary>Answers to a message.</summary>
public enum AckMeaning
{
    /// <summary>The message is done with.</summary>
    Done = 0,

    /// <summary>The message is wanted again.</summary>
    Again,

    /// <summary>The client is still working on the message: the ack wait restarts.</summary>
    Progress,

    /// <summary>The message is not wanted again, and was not done.</summary>
    Ended,
}
