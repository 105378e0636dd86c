using System.Text.Json.Serialization;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>All that is stored of a session, as JSON. Servers of later versions read it, so the names stay. Times are in Unix milliseconds.</summary>
internal sealed record SessionRecord
{
    /// <summary>The <see cref="Expiry"/> of a session that never ends.</summary>
    public const uint Forever = uint.MaxValue;

    public required string ClientId { get; init; }

    /// <summary>The id of the server that has the client's connection; null while the client is away.</summary>
    public string? Server { get; init; }

    /// <summary>A random number for the last connection or its will, for as long as that may still store retained messages; otherwise 0.</summary>
    public long Epoch { get; init; }

    /// <summary>Seconds that the session outlives a connection.</summary>
    public uint Expiry { get; init; }

    /// <summary>When the last connection ended.</summary>
    public long Left { get; init; }

    /// <summary>Whether a sweeper has ended the last connection for <c>max_waiting</c>. The server that has it tells its client so.</summary>
    public bool WasOverLimit { get; init; }

    /// <summary>The will, until it is stored or withdrawn.</summary>
    [JsonIgnore]
    public WillRecord? Will { get; init; }

    /// <summary>The stored form of a <see cref="Will"/> that has not been published.</summary>
    [JsonPropertyName("will")]
    public WillRecord? UnpublishedWill { get => Will is { Owed: null, IsTaken: false } ? Will : null; init => Will = value ?? Will; }

    /// <summary>The stored form of one that is taken or owed. Release 0.4.0 passes it over, and would publish it again if it had the other name.</summary>
    public WillRecord? OwedWill { get => UnpublishedWill is null ? Will : null; init => Will = value ?? Will; }

    public SubscriptionRecord[] Subscriptions { get; init => field = value ?? []; } = [];

    /// <summary>Set only in the stream, and on the way there. <see cref="SessionStore"/> hands out records with all their subscriptions.</summary>
    public FilterList? List { get; init; }

    /// <summary>The creation time of the log to which all sequences belong.</summary>
    public long Log { get; init; }

    /// <summary>Every message of the log up to this sequence is done with, or in <see cref="Sent"/>.</summary>
    public ulong Position { get; init; }

    /// <summary>Deliveries that the client has not completed, the oldest first.</summary>
    public DeliveryRecord[] Sent { get; init => field = value ?? []; } = [];

    /// <summary>The packet id of the newest delivery.</summary>
    public ushort LastId { get; init; }

    /// <summary>
    /// The packet ids of the client's messages of QoS 2 that it has not released. Each has the id under which it is being stored, or 0 once it is stored.
    /// </summary>
    public Dictionary<ushort, long>? Received { get; init; }

    /// <summary>The client's messages of QoS 2 that it has not released, or that were refused, by their packet ids.</summary>
    public Dictionary<ushort, AttemptRecord>? Attempts { get; init; }

    /// <summary>The patterns that every connection of the session was denied; null for none. Their messages are not kept for it.</summary>
    public string[]? Denied { get; init; }

    /// <summary>The part of the log that is kept only because a permission may come back; null for none.</summary>
    public HiddenRange? Hidden { get; init; }

    /// <summary>The ranges that connections have read beyond <see cref="Position"/>, where a new denial holds that; null for nothing.</summary>
    public PassRecord[]? Passes { get; init; }

    /// <summary>The newest sequence that one of the <see cref="Passes"/> has skipped; 0 without any.</summary>
    public ulong LastSkipped { get; init; }

    /// <summary>The messages beyond <see cref="Position"/> that the client has got by subscriptions which have ended since; null for none.</summary>
    public ServedRecord[]? Served { get; init; }

    /// <summary>Set if this is the record of a shared subscription, whose filter is then the <see cref="ClientId"/>.</summary>
    public ShareRecord? Share { get; init; }

    /// <summary>When the will of a client that is away is published; null if there is none, a server has taken it, or the client is connected.</summary>
    [JsonIgnore]
    public long? WillDue => Server is null && Will is { IsTaken: false } ? Left + (1000L * Math.Min(Will.Delay, Expiry)) : null;

    /// <summary>When the session ends; null while the client is connected, and for one that never does.</summary>
    [JsonIgnore]
    public long? End => Server is null && Expiry != Forever ? Left + (1000L * Expiry) : null;

    /// <summary>Binds the session to a log. If that is not the log that it has read, it starts at the first message.</summary>
    public SessionRecord In(long log) => Log == log ? this : this with
    {
        Log = log,
        Position = 0,
        Sent = [],
        Hidden = null,
        Passes = null,
        Served = null,
        Share = Share?.UpTo(0),
        Subscriptions = Array.ConvertAll(Subscriptions, static one => one with { Since = 0, ServedAfter = null, ParentAfter = 0, RetainedUntil = null }),
    };

    /// <summary>The session once messages of the log were dropped for it. Unfinished retained reads can no longer leave later values to the log.</summary>
    public SessionRecord AfterDrop() =>
        this with { Subscriptions = Array.ConvertAll(Subscriptions, static one => one.RetainedUntil is null ? one : one with { RetainedUntil = null }) };

    /// <summary>The session once its connection has ended.</summary>
    public SessionRecord Leave(long now) => Expiry == 0
        ? new SessionRecord { ClientId = ClientId, Will = Will, Epoch = Epoch }
        : this with { Server = null, Left = now };
}

/// <summary>A part of the log in which each message of a session is either done with, or kept from its client by a permission.</summary>
/// <param name="After">The sequence before the oldest message that may be kept.</param>
/// <param name="Until">The sequence before the oldest message that the client may have and has not completed.</param>
internal sealed record HiddenRange(ulong After, ulong Until);

/// <summary>A subscription that has ended, and has served the messages of a pass after its <see cref="SubscriptionRecord.Since"/>.</summary>
internal sealed record ServedRecord(SubscriptionRecord Subscription, PassRecord Pass);

/// <summary>A subscription, with the options that were granted.</summary>
internal sealed record SubscriptionRecord
{
    public required string Filter { get; init; }

    public byte Qos { get; init; }

    /// <summary>
    /// Whether this subscription of QoS 0 has replaced one that read the log. It keeps reading the log, so that the change loses and repeats nothing.
    /// </summary>
    public bool IsDowngraded { get; init; }

    /// <summary>Whether it takes the messages that were published with QoS 1 or 2 from the log.</summary>
    [JsonIgnore]
    public bool ReadsLog => Qos > 0 || IsDowngraded;

    public bool NoLocal { get; init; }

    public bool RetainAsPublished { get; init; }

    /// <summary>The number that deliveries carry; 0 for none.</summary>
    public int Identifier { get; init; }

    /// <summary>For a filter that ends with <c>#</c>, whether a connection was allowed the level above. Only then can a denial of that be a mistake.</summary>
    public bool HasHadParent { get; init; }

    /// <summary>The end of the log when the subscription began.</summary>
    public ulong Since { get; init; }

    /// <summary>The first <see cref="Since"/>, if that has moved on beside a hidden subscription. The client has got the messages between the two.</summary>
    public ulong? ServedAfter { get; init; }

    /// <summary>How far earlier connections had read when it gained the level above. It has served no message of that level up to there.</summary>
    public ulong ParentAfter { get; init; }

    /// <summary>The sequence after which retained messages are still to be sent; null if none are.</summary>
    public ulong? RetainedAfter { get; init; }

    /// <summary>While some are, their end when the subscription began; null if that is not known. Later ones of QoS 1 and 2 come from the log.</summary>
    public ulong? RetainedUntil { get; init; }
}

/// <summary>A message that was sent with QoS 1 or 2.</summary>
/// <param name="Id">Its packet id.</param>
/// <param name="Sequence">Its place in the log or, if <paramref name="IsRetained"/>, among the retained messages.</param>
/// <param name="Qos">The QoS of the delivery.</param>
/// <param name="IsRetained">Whether it was sent because a subscription began.</param>
/// <param name="IsReleased">Whether the client has it, so that only PUBREL is sent again.</param>
internal readonly record struct DeliveryRecord(ushort Id, ulong Sequence, byte Qos, bool IsRetained = false, bool IsReleased = false)
{
    /// <summary>The first of its subscription identifiers; 0 if it had none.</summary>
    public int Identifier { get; init; }

    /// <summary>Whether a message of the log was sent with the retain flag. The subscription that asked for this may have ended before a repetition.</summary>
    public bool ShowsRetain { get; init; }

    /// <summary>For a retained message the checksum of its subject, by which its successor is found; otherwise 0. The subject itself may be long.</summary>
    public uint Topic { get; init; }

    /// <summary>Whether it was never sent: a denial has withheld it, or it is a copy that waits for the window.</summary>
    public bool IsUnsent { get; init; }
}

/// <summary>A client's message of QoS 2 that some streams may have stored, and that may come again.</summary>
/// <param name="Id">The id under which they have stored it.</param>
/// <param name="Checksum">The checksum of its subject and payload, which tells it from another message with the same packet id.</param>
internal readonly record struct AttemptRecord(long Id, uint Checksum);

/// <summary>A will, ready to be published.</summary>
/// <param name="Subject">Its subject.</param>
/// <param name="Headers">Its headers, which have its QoS and say whether it is retained.</param>
/// <param name="Payload">Its payload.</param>
/// <param name="Delay">Seconds for which the client may come back before it is published.</param>
internal sealed record WillRecord(string Subject, byte[] Headers, byte[] Payload, uint Delay)
{
    /// <summary>Set once it has been published, while a store has not taken its copy.</summary>
    public OwedCopies? Owed { get; init; }

    /// <summary>Whether a server is publishing it. If that server fails, a sweeper takes it again.</summary>
    public bool IsTaken { get; init; }

    /// <summary>When a server first took it; 0 until then.</summary>
    public long TakenAt { get; init; }

    /// <summary>A random number by which the log recognises a repetition; 0 until it is taken.</summary>
    public long Id { get; init; }

    public WillRecord Take(long now) =>
        Id == 0 ? this with { IsTaken = true, TakenAt = now, Id = Chance.Random.NextInt64(1, long.MaxValue) } : this with { IsTaken = true };
}

/// <summary>The copies of a will that are yet to be stored.</summary>
/// <param name="ToLog">Whether the log lacks it.</param>
/// <param name="ToRetain">Whether the retained messages lack it.</param>
/// <param name="Retained">For a retained will, the sequence of its topic's value at that time; 0 for none. A later value makes the will outdated.</param>
/// <param name="Since">When the will was published.</param>
internal sealed record OwedCopies(bool ToLog, bool ToRetain, ulong Retained, long Since);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(SessionRecord))]
internal sealed partial class SessionJson : JsonSerializerContext;
