using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>A stream whose messages another stream copies, as a mirror or from a source.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamOrigin")]
public sealed record StreamSource
{
    /// <summary>The origin's name, in the account of the copying stream if it <see cref="IsLocal"/>.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>Selects the messages to copy and maps their subjects; an empty destination keeps the subject. Default empty: all messages.</summary>
    [Id(1)] public SubjectMapping[] Mappings { get; init; } = [];

    /// <summary>The sequence at which copying begins if nothing was copied yet; 0 for the first message.</summary>
    [Id(2)] public ulong StartSequence { get; init; }

    /// <summary>The time at which copying begins, in Unix nanoseconds; 0 for none.</summary>
    [Id(3)] public long StartTime { get; init; }

    /// <summary>A consumer of the origin that selects the messages, and keeps them there until they are copied; empty for none.</summary>
    [Id(4)] public string Consumer { get; init; } = string.Empty;

    /// <summary>The way to a stream of another account or domain; null for none.</summary>
    [Id(5)] public ExternalOrigin? External { get; init; }

    /// <summary>Whether the origin is on the server that this one is to replace: see <see cref="StreamPhase.Migrating"/>.</summary>
    [Id(6)] public bool IsOnOldServer { get; init; }

    /// <summary>Whether the origin is a stream of the same cluster and account.</summary>
    public bool IsLocal => External is null && !IsOnOldServer;

    /// <summary>The name in headers, which tells streams of different accounts and domains apart.</summary>
    public string FullName => External is null ? Name : $"{Name}:{External.Id}";

    /// <summary>
    /// Distinguishes this origin from others of the same name, in the form that nats-server writes into headers. Blanks separate the parts of that header,
    /// so the key ends at one in a function, as in <c>{{partition(3, 1)}}</c>.
    /// </summary>
    public string Key => Mappings.Length == 0
        ? $"{FullName} {(Consumer.Length > 0 && External is null ? $"C={Consumer}" : ">")} >"
        : $"{FullName} {Join(static mapping => mapping.Source)} {Join(static mapping => mapping.Destination).Split(' ')[0]}";

    /// <summary>Subjects or patterns of the messages to copy.</summary>
    public string[] Filters => [.. Mappings.Select(static mapping => mapping.Source is { Length: > 0 } source ? source : ">")];

    /// <summary>The origin's name, qualified with the account of the copying stream.</summary>
    public string KeyBeside(string stream) => ChannelKey.Parse(stream).Beside(Name).ToString();

    /// <summary>The id by which the origin knows the copying stream.</summary>
    public string CopierOf(string stream) => $"{stream} {Key}";

    private string Join(Func<SubjectMapping, string> part) => string.Join('\f', Mappings.Select(mapping => part(mapping) is { Length: > 0 } text ? text : ">"));
}

/// <summary>The subjects by which an origin is read that only NATS messages can reach.</summary>
/// <param name="Api">Stands in for <c>$JS.API</c> in requests.</param>
/// <param name="Deliver">The prefix of the subjects to which messages come, or the subject of a prepared consumer; empty for the default.</param>
/// <param name="Id">Stands for the prefix and the consumer in headers.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ExternalOrigin")]
public sealed record ExternalOrigin([property: Id(0)] string Api, [property: Id(1)] string Deliver, [property: Id(2)] string Id);

/// <summary>Subjects under which a stream publishes its messages, once they are stored.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamRepublish")]
public sealed record StreamRepublish([property: Id(0)] SubjectMapping Mapping, [property: Id(1)] bool HasHeadersOnly);

/// <summary>A stream's progress in copying one of its origins.</summary>
/// <param name="Lag">Number of messages still to be copied.</param>
/// <param name="LastActive">When the origin was last heard from, in Unix nanoseconds; 0 for never.</param>
/// <param name="IsMissing">Whether the origin does not exist.</param>
[GenerateSerializer, Immutable, Alias("Bayou.OriginFigures")]
public sealed record SourceStats([property: Id(0)] ulong Lag = 0, [property: Id(1)] long LastActive = 0, [property: Id(2)] bool IsMissing = false)
{
    /// <summary>Whether the origin lacks the consumer by which it is to be read. <see cref="IsMissing"/> is set too, for older gateways.</summary>
    [Id(3)] public bool LacksConsumer { get; init; }

    /// <summary>Whether that consumer is not made for copying: see <see cref="IReceiverProtocol.SuitsCopies"/>.</summary>
    [Id(4)] public bool HasWrongConsumer { get; init; }

    /// <summary>Why copying stands for another reason; null if it does not.</summary>
    [Id(5)] public string? Trouble { get; init; }
}

/// <summary>Selects the messages that a copying stream wants next.</summary>
/// <param name="After">The sequence after which to read.</param>
/// <param name="Since">The time from which to read, in Unix nanoseconds; 0 to use <paramref name="After"/>.</param>
/// <param name="Filters">Subjects or patterns of the wanted messages; empty for all.</param>
/// <param name="Copier">
/// Id of the copying stream, which has all earlier messages: see <see cref="StreamSource.CopierOf"/>. Empty if the caller is not a stream.
/// </param>
[GenerateSerializer, Immutable, Alias("Bayou.ExcerptRequest")]
public sealed record ExcerptRequest(
    [property: Id(0)] ulong After, [property: Id(1)] long Since, [property: Id(2)] string[] Filters,
    [property: Id(3)] string Copier)
{
    /// <summary>The copying stream's account of the messages up to <see cref="After"/>; null from an older server.</summary>
    [Id(4)] public CopyReport? Report { get; init; }

    /// <summary>The consumer by which the stream reads; null for none.</summary>
    [Id(5)] public string? Consumer { get; init; }

    /// <summary>Whether the excerpt is to have <see cref="StreamExcerpt.GoneIds"/>.</summary>
    [Id(10)] public bool WantsGoneIds { get; init; }
}

/// <summary>The report of a copying stream to its origin. A position alone does not say that a message was stored, nor of which stream it is.</summary>
/// <param name="Origin">The incarnation that the sequences belong to. Any other one answers only with its own, and removes nothing.</param>
/// <param name="LastTimestamp">The time of the last copied message in the origin, in Unix nanoseconds; 0 if it is not known.</param>
/// <param name="PassedTo">All matching messages after this sequence were stored. Earlier ones may have been passed over.</param>
/// <param name="Stored">Messages that were stored just now, and that <paramref name="PassedTo"/> does not account for.</param>
[GenerateSerializer, Immutable, Alias("Bayou.CopyReport")]
public sealed record CopyReport(
    [property: Id(0)] StreamIncarnation Origin, [property: Id(1)] long LastTimestamp, [property: Id(2)] ulong PassedTo,
    [property: Id(3)] SequenceRange[] Stored);

/// <summary>Tells a stream from earlier and later ones of its name. The default stands for an unknown one.</summary>
/// <param name="Group">Its consensus group, which is new whenever the stream is created or restored.</param>
/// <param name="Created">Its creation time, which a restore keeps; 0 for a channel of NATS Streaming.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamIncarnation")]
public readonly record struct StreamIncarnation([property: Id(0)] ulong Group, [property: Id(1)] long Created);

/// <summary>Messages read for a copying stream.</summary>
/// <param name="Messages">The messages, in order; may be empty.</param>
/// <param name="Last">The sequence up to which the excerpt holds all matching messages.</param>
/// <param name="PendingCount">Number of messages that follow the excerpt.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamExcerpt")]
public sealed record StreamExcerpt([property: Id(0)] StoredMessage[] Messages, [property: Id(1)] ulong Last, [property: Id(2)] ulong PendingCount)
{
    /// <summary>
    /// The stream that answers; null from an older server. If the request was meant for another one, there are no messages, and <see cref="Last"/> is the last
    /// sequence that the two can have in common.
    /// </summary>
    [Id(3)] public StreamIncarnation? Origin { get; init; }

    /// <summary>Whether <see cref="Last"/> is not beyond the end of the backup from which the answering stream was restored.</summary>
    [Id(4)] public bool IsRestored { get; init; }

    /// <summary>Whether the messages are jobs, which go once they are reported as stored.</summary>
    [Id(5)] public bool IsOfWorkQueue { get; init; }

    /// <summary>From an external origin: it has new messages under sequences that were copied. They follow <see cref="Last"/>.</summary>
    [Id(6)] public bool IsReplaced { get; init; }

    /// <summary>Whether the origin may remove what is reported as stored; false from an older server.</summary>
    [Id(7)] public bool RemovesCopied { get; init; }

    /// <summary>The ids that publishers may repeat, of the excerpt's messages that are gone; null if none were asked for or found.</summary>
    [Id(10)] public GoneId[]? GoneIds { get; init; }
}
