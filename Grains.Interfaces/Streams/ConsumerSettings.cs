namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// Settings of a consumer: a reader of a channel with its own position and acks. Clients pull its messages, or have them pushed to an address.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerSettings")]
public sealed record ConsumerSettings
{
    /// <summary>The <see cref="OrderBy"/> of a consumer whose order was switched off. It may still have messages that were held.</summary>
    public const string NoLongerOrdered = "off";

    /// <summary>The ack wait of a consumer that names none, as in nats-server.</summary>
    public static readonly TimeSpan DefaultAckWait = TimeSpan.FromSeconds(30);

    /// <summary>The name, unique in the channel.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>How messages are written to its receivers: the number of an <see cref="IReceiverProtocol"/>.</summary>
    [Id(1)] public required int Protocol { get; init; }

    /// <summary>Subjects or patterns of the messages that the consumer gets. Default empty: all.</summary>
    [Id(2)] public string[] Filters { get; init; } = [];

    [Id(3)] public ConsumerAcks Acks { get; init; }

    /// <summary>How long to wait for an ack before a message is sent again.</summary>
    [Id(4)] public TimeSpan AckWait { get; init; } = DefaultAckWait;

    /// <summary>
    /// The ack wait for the first delivery, the second and so on; the last value applies to all further ones. Default empty: always the ack wait.
    /// </summary>
    [Id(5)] public TimeSpan[] Backoff { get; init; } = [];

    /// <summary>Maximum number of deliveries of a message; 0 for no limit.</summary>
    [Id(6)] public int MaxDeliveries { get; init; }

    /// <summary>Maximum number of unacknowledged messages; 0 for no limit.</summary>
    [Id(7)] public int MaxPending { get; init; }

    /// <summary>Where messages are pushed to; empty for a consumer that clients pull from.</summary>
    [Id(8)] public string Address { get; init; } = string.Empty;

    /// <summary>Sequence after which the consumer begins. Decided when it is created.</summary>
    [Id(9)] public ulong StartAfter { get; init; }

    /// <summary>Where the consumer begins, as far as that depends on the channel's contents.</summary>
    [Id(10)] public ConsumerStart Start { get; init; }

    /// <summary>For <see cref="ConsumerStart.Time"/>, in Unix nanoseconds.</summary>
    [Id(11)] public long StartTime { get; init; }

    /// <summary>Time without use after which the consumer ends; zero for never.</summary>
    [Id(12)] public TimeSpan InactiveThreshold { get; init; }

    /// <summary>
    /// Whether the consumer's position is kept out of the channel's log, so that it costs no sync and is lost when the leader changes. For consumers that
    /// clients recreate by themselves. A stream's push consumer that lasts or has much to read is still logged, without its position, so that the next leader
    /// can prompt its client to recreate it. Ignored under interest or work queue retention.
    /// </summary>
    [Id(13)] public bool IsVolatile { get; init; }

    /// <summary>Maximum number of waiting pull requests; 0 for the server's default.</summary>
    [Id(14)] public int MaxWaiting { get; init; }

    /// <summary>Creation time in Unix nanoseconds.</summary>
    [Id(15)] public long Created { get; init; }

    /// <summary>The configuration as the client's protocol encodes it; opaque to the grains.</summary>
    [Id(16)] public byte[] Config { get; init; } = [];

    /// <summary>The name under which clients know the channel; <see cref="IReceiverProtocol"/> needs it, the channel does not.</summary>
    [Id(17)] public string Stream { get; init; } = string.Empty;

    /// <summary>Idle time after which a push consumer sends its receiver a heartbeat; zero for no heartbeats.</summary>
    [Id(18)] public TimeSpan Heartbeat { get; init; }

    [Id(19)] public bool HasFlowControl { get; init; }

    /// <summary>The NATS Streaming durable at whose position a new consumer begins: <c>client/durable</c>, or <c>group/durable</c>. Empty for none.</summary>
    [Id(20)] public string TakesOver { get; init; } = string.Empty;

    /// <summary>Whether messages are delivered at the pace at which they were published.</summary>
    [Id(21)] public bool IsPaced { get; init; }

    /// <summary>Percentage of acks that are reported.</summary>
    [Id(22)] public int SampledAcks { get; init; }

    /// <summary>Delivery rate limit; 0 for none. After a pause, a burst of up to the maximum message size is allowed.</summary>
    [Id(23)] public long BytesPerSecond { get; init; }

    /// <summary>Delivery count with which a consumer restored from a backup begins; its next delivery has the following number.</summary>
    [Id(24)] public ulong StartDeliveries { get; init; }

    /// <summary>
    /// The <see cref="ConsumerStats.Progress"/> with which a restored consumer begins, or nats-server's file of its progress; null for none. Older leaders
    /// ignore it, and begin at <see cref="StartAfter"/>.
    /// </summary>
    [Id(40)] public byte[]? StartProgress { get; init; }

    /// <summary>
    /// The <see cref="Config"/> from which a pause or an update was made; null for any. If the consumer has another by now, the outcome is
    /// <see cref="ConsumerOutcome.Exists"/>. Older leaders ignore it.
    /// </summary>
    [Id(41)] public byte[]? Replaces { get; init; }

    /// <summary>Time until which the consumer delivers nothing, in Unix nanoseconds; 0 for no pause.</summary>
    [Id(25)] public long PausedUntil { get; init; }

    /// <summary>Which of the waiting pull requests gets the next message.</summary>
    [Id(26)] public PullPriority Priority { get; init; }

    /// <summary>Time without a pull request after which a pinned client loses its pin.</summary>
    [Id(27)] public TimeSpan PinTimeout { get; init; }

    // Orleans runs no initializer, so a text that a released server does not send would be null.

    /// <summary>The setting of the <c>MessageKey</c> whose messages are delivered one at a time; empty for none.</summary>
    [Id(28)] public string OrderBy { get => field ?? string.Empty; init; }

    /// <summary>Most messages that wait behind others of their keys; 0 for the default.</summary>
    [Id(29)] public int MaxHeld { get; init; }

    /// <summary>The stream of the same account that gets the messages which are given up; empty for none.</summary>
    [Id(30)] public string DeadLetters { get => field ?? string.Empty; init; }

    /// <summary>Whether a key waits after a dead letter, until that is sent again or dropped.</summary>
    [Id(31)] public bool KeyWaits { get; init; }

    /// <summary>How the consumer came by <see cref="DeadLetters"/>.</summary>
    [Id(32)] public LetterChoice DeadLettersChoice { get; init; }

    /// <summary>Whether a mirror or source of another domain, account or server reads through it. Parses the configuration.</summary>
    public bool FeedsCopy() => JsonSettings.Says(Config, "direct"u8, "true"u8) || JsonSettings.Says(Config, "sourcing"u8, "true"u8)
        || JsonSettings.Says(Config, "ack_policy"u8, "\"flow_control\""u8);
}

/// <summary>The ways in which a consumer gets its stream for dead letters. An update that keeps the stream never goes back to a lower value.</summary>
public enum LetterChoice
{
    /// <summary>The consumer has no such stream, or got it from a server that did not check the right to name it.</summary>
    Unchecked = 0,

    /// <summary>A client has named it, and had the right to.</summary>
    Client,

    /// <summary>The operator's policy has named it. The client has not asked for letters, so refused ones must not stop its consumer.</summary>
    Policy,
}

/// <summary>Priority policies of a consumer that clients pull from.</summary>
public enum PullPriority
{
    /// <summary>All requests take turns.</summary>
    None = 0,

    /// <summary>A request may ask to be served only while many messages are pending.</summary>
    Overflow,

    /// <summary>One client gets all messages, until it stops pulling.</summary>
    PinnedClient,

    /// <summary>The requests with the lowest number are served first.</summary>
    Prioritized,
}

/// <summary>Ack policies of a consumer.</summary>
public enum ConsumerAcks
{
    /// <summary>Each message needs its own ack.</summary>
    Explicit = 0,

    /// <summary>An ack holds for all earlier messages, too.</summary>
    All,

    /// <summary>Messages need no ack: a message is done once it is sent.</summary>
    None,
}

/// <summary>Where a consumer begins.</summary>
public enum ConsumerStart
{
    /// <summary>After <see cref="ConsumerSettings.StartAfter"/>; with 0, at the first message.</summary>
    Sequence = 0,

    /// <summary>At the newest message that matches the consumer's filters.</summary>
    Last,

    /// <summary>At the next message that is published.</summary>
    New,

    /// <summary>At the first message that is not older than <see cref="ConsumerSettings.StartTime"/>.</summary>
    Time,

    /// <summary>With the newest message of each subject, followed by all new messages.</summary>
    LastPerSubject,
}

/// <summary>Whether a client wants to create a consumer, to update one, or either.</summary>
public enum ConsumerIntent
{
    /// <summary>Creates the consumer, or updates it if it exists.</summary>
    CreateOrUpdate = 0,

    /// <summary>Creates the consumer; an identical one may already exist.</summary>
    Create,

    /// <summary>Updates an existing consumer.</summary>
    Update,
}

/// <summary>Result of a change of a consumer.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerChange")]
public sealed record ConsumerChange(
    [property: Id(0)] ConsumerOutcome Outcome, [property: Id(1)] ConsumerStats? Consumer = null, [property: Id(2)] string Reason = "")
{
    /// <summary>For a dead letter that was sent again: the consumer deletes it when its message is finished, so the caller must not.</summary>
    [Id(3)] public bool DeletesLetter { get; init; }

    /// <summary>
    /// In the copy of a live migration: the consumer has the deliveries and pending messages of <see cref="ConsumerSettings.StartProgress"/>. An older leader
    /// never says so.
    /// </summary>
    [Id(4)] public bool HasProgress { get; init; }
}

/// <summary>Whether a consumer was created or changed.</summary>
public enum ConsumerOutcome
{
    Done = 0,

    /// <summary>No consumer of this name exists.</summary>
    NotFound,

    /// <summary>A consumer of this name exists with other settings, or is in use at another address.</summary>
    Exists,

    /// <summary>The stream has reached its consumer limit.</summary>
    TooMany,

    /// <summary>In a work queue each message goes to one consumer, and another consumer's filters overlap these.</summary>
    FiltersTaken,

    /// <summary>Not possible now; the reason says why.</summary>
    Unavailable,
}

/// <summary>A consumer's position and counts. Times in Unix nanoseconds, 0 for never.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerFigures")]
public sealed record ConsumerStats
{
    [Id(0)] public required ConsumerSettings Settings { get; init; }

    /// <summary>Number of deliveries so far, including redeliveries.</summary>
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

    /// <summary>Number of unacknowledged messages that were delivered more than once.</summary>
    [Id(8)] public int RedeliveredCount { get; init; }

    /// <summary>Requests that wait for messages.</summary>
    [Id(9)] public int WaitingCount { get; init; }

    /// <summary>Number of messages not yet delivered to the consumer.</summary>
    [Id(10)] public ulong PendingCount { get; init; }

    /// <summary>Whether a client subscribes to the consumer's address.</summary>
    [Id(11)] public bool IsBound { get; init; }

    /// <summary>The server that leads the channel, and with it the consumer.</summary>
    [Id(12)] public string Leader { get; init; } = string.Empty;

    /// <summary>The other servers that have a replica, and whether each is reachable.</summary>
    [Id(13)] public Dictionary<string, bool> Followers { get; init; } = [];

    /// <inheritdoc cref="StreamStats.Group"/>
    [Id(18)] public GroupStats? Group { get; init; }

    /// <summary>The first message that reached its delivery limit and is still unacknowledged; 0 for none.</summary>
    [Id(15)] public ulong FirstGivenUp { get; init; }

    /// <summary>The ack floor for clients, which only acks and removals move; null from a leader of format level 3. Number 16 is taken.</summary>
    [Id(19)] public ConsumerPlace? ShownFloor { get; init; }

    /// <summary>The pin of the client that gets all messages; null for none.</summary>
    [Id(17)] public ConsumerPin? Pin { get; init; }

    /// <summary>The pending messages with their counts and delays, opaque, for a backup; null unless it was asked for, or if it is too large.</summary>
    [Id(30)] public byte[]? Progress { get; init; }

    /// <summary>
    /// The pending messages from before the filter was set, for a backup; null unless <see cref="Progress"/> was asked for. The filter may not select them, so
    /// a consumer that goes on at the ack floor would pass over them.
    /// </summary>
    [Id(35)] public ulong[]? EarlierPending { get; init; }

    /// <summary>Null unless the consumer is ordered by key.</summary>
    [Id(20)] public OrderStats? Order { get; init; }

    /// <summary>Null unless the consumer has dead letters.</summary>
    [Id(21)] public DeadLetterStats? DeadLetters { get; init; }
}

/// <summary>The keys of an ordered consumer.</summary>
/// <param name="BlockedCount">Keys whose message under way has failed, or has others behind it.</param>
/// <param name="HeldCount">Messages that were passed over for their keys.</param>
/// <param name="IsFull">Whether no more can be held.</param>
/// <param name="Blocked">The keys that are blocked longest.</param>
[GenerateSerializer, Immutable, Alias("Bayou.OrderFigures")]
public sealed record OrderStats(
    [property: Id(0)] int BlockedCount, [property: Id(1)] ulong HeldCount, [property: Id(2)] bool IsFull, [property: Id(3)] BlockedKey[] Blocked);

/// <summary>A key that waits for one of its messages.</summary>
/// <param name="Key">The beginning of the key.</param>
/// <param name="Sequence">The message.</param>
/// <param name="Since">Its first delivery, or the start of the present leader, in Unix nanoseconds.</param>
/// <param name="HeldCount">Messages behind it, as far as the consumer has read.</param>
/// <param name="FailedCount">Its deliveries that have failed.</param>
/// <param name="IsGivenUp">Whether it is delivered no more.</param>
[GenerateSerializer, Immutable, Alias("Bayou.BlockedKey")]
public sealed record BlockedKey(
    [property: Id(0)] string Key, [property: Id(1)] ulong Sequence, [property: Id(2)] long Since, [property: Id(3)] ulong HeldCount,
    [property: Id(4)] uint FailedCount, [property: Id(5)] bool IsGivenUp);

/// <summary>The given-up messages whose dead letters are not stored yet, and why their stream refuses them; null if it does not.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.DeadLetterFigures")]
public sealed record DeadLetterStats([property: Id(0)] int UnstoredCount, [property: Id(1)] string? Refusal)
{
    /// <summary>The sequences of the letters that were sent again, and stay until their messages are finished; null for none.</summary>
    [Id(2)] public ulong[]? ResentLetters { get; init; }

    /// <summary>Given-up messages that got no letter under the present leader, because a policy's stream had refused too many.</summary>
    [Id(3)] public long SkippedCount { get; init; }
}

/// <summary>A place in a consumer's deliveries: the number of a delivery, and the sequence of a message.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerPlace")]
public readonly record struct ConsumerPlace([property: Id(0)] ulong Deliveries, [property: Id(1)] ulong Sequence);

/// <summary>The pin of a consumer's client.</summary>
/// <param name="Id">Id that the client repeats in its pull requests.</param>
/// <param name="Group">The priority group that the client named.</param>
/// <param name="Since">When the client was pinned, in Unix nanoseconds.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerPin")]
public sealed record ConsumerPin([property: Id(0)] string Id, [property: Id(1)] string Group, [property: Id(2)] long Since);

/// <summary>A client's pull request. Sizes and times of 0 mean no limit.</summary>
/// <param name="Inbox">The inbox to send the messages to.</param>
/// <param name="Batch">Maximum number of messages.</param>
/// <param name="MaxBytes">Maximum number of bytes.</param>
/// <param name="Expires">How long the request waits for messages.</param>
/// <param name="HasToWait">False for a no-wait pull, which gets only the messages that are available now.</param>
/// <param name="Heartbeat">Interval of the heartbeats that tell the client that the request is still waiting.</param>
[GenerateSerializer, Immutable, Alias("Bayou.PullOrder")]
public sealed record PullOrder(
    [property: Id(0)] string Inbox,
    [property: Id(1)] int Batch,
    [property: Id(2)] long MaxBytes,
    [property: Id(3)] TimeSpan Expires,
    [property: Id(4)] bool HasToWait,
    [property: Id(5)] TimeSpan Heartbeat)
{
    /// <summary>The request's place in a priority group; null if it names none.</summary>
    [Id(6)] public PullRank? Rank { get; init; }
}

/// <summary>The fields of a pull request that a <see cref="PullPriority"/> looks at.</summary>
/// <param name="Group">Name of the priority group.</param>
/// <param name="PinId">The pin that the client believes to hold; empty for none.</param>
/// <param name="MinPending">Undelivered messages from which on the request is served; 0 for no such condition.</param>
/// <param name="MinAckPending">The same for unacknowledged messages. Either condition is enough.</param>
/// <param name="Priority">From 0, which is served first, to 9.</param>
[GenerateSerializer, Immutable, Alias("Bayou.PullRank")]
public sealed record PullRank(
    [property: Id(0)] string Group, [property: Id(1)] string PinId = "", [property: Id(2)] long MinPending = 0, [property: Id(3)] long MinAckPending = 0,
    [property: Id(4)] int Priority = 0);

/// <summary>A client's answer to a delivered message.</summary>
/// <param name="Sequence">The message's sequence.</param>
/// <param name="Meaning">The kind of ack.</param>
/// <param name="Delay">For <see cref="AckMeaning.Again"/>: the minimum time before the redelivery.</param>
/// <param name="Deliveries">The message's delivery count, as the client was told it.</param>
/// <param name="Reason">For <see cref="AckMeaning.Ended"/>: the reason that the client gave; null for none.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ConsumerAck")]
public readonly record struct ConsumerAck(
    [property: Id(0)] ulong Sequence,
    [property: Id(1)] AckMeaning Meaning = AckMeaning.Done,
    [property: Id(2)] TimeSpan Delay = default,
    [property: Id(3)] ulong Deliveries = 0,
    [property: Id(4)] string? Reason = null);

/// <summary>Kinds of ack.</summary>
public enum AckMeaning
{
    /// <summary>The message was processed.</summary>
    Done = 0,

    /// <summary>The client wants the message redelivered.</summary>
    Again,

    /// <summary>The client is still working on the message: the ack wait restarts.</summary>
    Progress,

    /// <summary>The message was not processed, and must not be redelivered.</summary>
    Ended,
}
