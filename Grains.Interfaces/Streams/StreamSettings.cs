using System.Text;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// A stream: a channel that stores what core NATS publishes on some subjects, and that clients know under a name of its own. 0 means no limit.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamSettings")]
public sealed record StreamSettings
{
    /// <summary>The name, unique in the cluster.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>The key of the stream's channel. For a channel that NATS Streaming clients created, this is the name that they use.</summary>
    [Id(1)] public string Channel { get; init; } = string.Empty;

    /// <summary>Subjects whose messages are stored; patterns may stand for many subjects. No subject belongs to two streams.</summary>
    [Id(2)] public string[] Subjects { get; init; } = [];

    /// <summary>Whether core messages on <see cref="Subjects"/> are stored. False for a channel that NATS Streaming clients created.</summary>
    [Id(3)] public bool IsCapturing { get; init; } = true;

    [Id(4)] public long MaxMessages { get; init; }

    [Id(5)] public long MaxBytes { get; init; }

    [Id(6)] public TimeSpan MaxAge { get; init; }

    [Id(7)] public long MaxMessagesPerSubject { get; init; }

    /// <summary>Maximum size of a message, headers and payload together.</summary>
    [Id(8)] public int MaxMessageBytes { get; init; }

    [Id(9)] public int MaxConsumers { get; init; }

    /// <summary>A full stream refuses messages instead of dropping its oldest.</summary>
    [Id(10)] public bool DiscardsNew { get; init; }

    /// <summary>A subject that has reached its limit refuses messages instead of dropping its oldest.</summary>
    [Id(11)] public bool DiscardsNewPerSubject { get; init; }

    [Id(12)] public StreamRetention Retention { get; init; }

    /// <summary>How long a message id is remembered, so that a duplicate is not stored.</summary>
    [Id(13)] public TimeSpan DuplicateWindow { get; init; }

    [Id(14)] public int Replicas { get; init; }

    /// <summary>Sequence of the first message; 0 for 1.</summary>
    [Id(15)] public ulong FirstSequence { get; init; }

    /// <summary>Whether the stream neither accepts nor removes messages any more.</summary>
    [Id(16)] public bool IsSealed { get; init; }

    /// <summary>Whether a published message may replace earlier ones.</summary>
    [Id(17)] public bool AllowsRollup { get; init; }

    /// <summary>Creation time in Unix nanoseconds.</summary>
    [Id(18)] public long Created { get; init; }

    /// <summary>The configuration as the client's protocol encodes it; the grains read only its storage, its persist mode and what it denies.</summary>
    [Id(19)] public byte[] Config { get; init; } = [];

    /// <summary>Assigned by the cluster from a counter that grows with each change of any stream.</summary>
    [Id(20)] public ulong Version { get; init; }

    /// <summary>Maps the subjects under which messages are stored; null to keep the published subjects.</summary>
    [Id(21)] public SubjectMapping? Transform { get; init; }

    /// <summary>Subjects under which stored messages are republished; null for no republishing.</summary>
    [Id(22)] public StreamRepublish? Republish { get; init; }

    /// <summary>The stream that this one mirrors, keeping its sequences and times. A mirror accepts no other messages.</summary>
    [Id(23)] public StreamSource? Mirror { get; init; }

    /// <summary>Streams whose messages this stream copies in addition to its own.</summary>
    [Id(24)] public StreamSource[] Sources { get; init; } = [];

    /// <summary>Whether messages expire by their <c>MessageTtl</c>.</summary>
    [Id(25)] public bool AllowsTtl { get; init; }

    /// <summary>Life of the marker that replaces a subject's last message when that expires; zero for no markers.</summary>
    [Id(26)] public TimeSpan MarkerTtl { get; init; }

    /// <summary>Whether the stream publishes copies of messages that have a <c>MessageSchedule</c>.</summary>
    [Id(27)] public bool AllowsSchedules { get; init; }

    /// <summary>Whether each message is an increment, and is stored as the new total of its subject.</summary>
    [Id(28)] public bool IsCounter { get; init; }

    /// <summary>Whether the stream was a mirror, and has been promoted to take publishes.</summary>
    [Id(29)] public bool IsPromoted { get; init; }

    /// <summary>Tags that a server must have to get a replica or, with a leading <c>!</c>, must not have; null for none.</summary>
    [Id(30)] public string[]? Tags { get; init; }

    /// <summary>Whether new batches of messages are compressed.</summary>
    [Id(31)] public bool IsCompressed { get; init; }

    /// <summary>How often the stream has moved to another cluster. Of two clusters that list it, the one with the higher number is its home.</summary>
    [Id(32)] public int Generation { get; init; }

    /// <summary>Whether the stream is the copy of one that moves here from another cluster, and that clients still use there.</summary>
    [Id(33)] public bool IsArriving { get; init; }

    /// <summary>The cluster to which this one has signed the stream over; empty for none.</summary>
    [Id(34)] public string MovedTo { get => field ?? string.Empty; init; } = string.Empty;

    /// <summary>The generation at which a move was last cancelled by force; 0 for never. The other home may have gone on with the stream.</summary>
    [Id(35)] public int Fork { get; init; }

    /// <summary>
    /// The group of the stream's channel, which no later stream of this name has. Not stored: 0 unless <see cref="IStreamsGrain.FindAsync"/> was asked for it,
    /// and from an older server.
    /// </summary>
    [Id(50)] public ulong Group { get; init; }

    /// <summary>The stream's move from or to another cluster; null for none. Meanwhile the settings change only by updates that name their version.</summary>
    [Id(40)] public StreamMove? Move { get; init; }

    /// <summary>The mirrored stream or the sources, in the order of the stream's info.</summary>
    public StreamSource[] Origins => Mirror is { } mirror ? [mirror] : Sources;

    /// <summary>The phase that the stored fields stand for. All other code asks this, or <see cref="Allows"/>, and not the fields.</summary>
    public StreamPhase Phase => this switch
    {
        { MovedTo.Length: > 0 } => StreamPhase.Left,
        { IsArriving: true } => StreamPhase.Arriving,
        { Mirror.IsOnOldServer: true } => StreamPhase.Migrating,
        { Move.Stage: MoveStage.Copying } => StreamPhase.Leaving,
        { Move: not null } => StreamPhase.Held,

        // A stream that a client creates without subjects and origins gets its name as its subject.
        { Subjects: [], Mirror: null, Sources: [], IsPromoted: false } => StreamPhase.Restoring,
        _ => StreamPhase.Open,
    };

    /// <summary>Whether the stream's phase allows a use.</summary>
    public bool Allows(StreamUse use) => Phase.Allows(use);

    /// <summary>Whether the owner asked for memory storage, which decides the limit that the messages count against. Only the configuration says it.</summary>
    public bool IsInMemory() => JsonSettings.Says(Config, "storage"u8, "\"memory\""u8);

    /// <summary>Whether the owner prefers a quick acknowledgement to one that waits for the disk.</summary>
    public bool AsksForSpeed() => IsInMemory() || JsonSettings.Says(Config, "persist_mode"u8, "\"async\""u8);

    /// <summary>Whether the configuration has set a flag, such as <c>deny_purge</c>.</summary>
    public bool HasFlag(string field) => JsonSettings.Says(Config, Encoding.UTF8.GetBytes(field), "true"u8);

    /// <summary>The settings of this stream while it is <see cref="StreamPhase.Restoring"/>: it gets its subjects and origins only at the end.</summary>
    public StreamSettings ForRestore() => new()
    {
        Name = Name,
        Channel = Channel,
        Replicas = Replicas,
        Tags = Tags,
        MaxMessagesPerSubject = MaxMessagesPerSubject,
        DuplicateWindow = DuplicateWindow,
        Created = Created,
        Config = Config,
        IsCapturing = IsCapturing,
    };

    /// <summary>
    /// The settings of this stream while it is <see cref="StreamPhase.Migrating"/> or <see cref="StreamPhase.Arriving"/>. Only <see cref="Config"/> has its
    /// subjects, limits and origins, so that it holds just what the other one holds.
    /// </summary>
    public StreamSettings ForMove() => new()
    {
        Name = Name,
        Channel = Channel,
        Replicas = Replicas,
        Tags = Tags,
        DuplicateWindow = DuplicateWindow,
        IsCompressed = IsCompressed,
        Created = Created,
        Config = Config,
        Mirror = new StreamSource { Name = ChannelKey.Parse(Name).Name, IsOnOldServer = true },
    };
}

/// <summary>How long messages stay in a stream, beside its limits.</summary>
public enum StreamRetention
{
    /// <summary>For as long as the limits allow.</summary>
    Limits = 0,

    /// <summary>Until every consumer that wants them has acknowledged them.</summary>
    Interest,

    /// <summary>Until one consumer has acknowledged them.</summary>
    WorkQueue,
}
