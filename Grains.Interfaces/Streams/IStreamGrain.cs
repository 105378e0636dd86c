using Bayou.Grains.Interfaces.Messages;
using Orleans.Concurrency;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// Requests to a stream beyond those to any channel: the other face of <see cref="IChannelGrain"/>, under the same key. Nothing here creates a channel; where
/// there is none, the answer is null.
/// </summary>
[Alias("Bayou.IStreamGrain")]
public interface IStreamGrain : IGrainWithStringKey
{
    [AlwaysInterleave, Alias("Inspect")]
    Task<StreamFigures?> InspectAsync(StreamQuestion question);

    /// <summary>One message as of now: whatever was acknowledged before is seen. <see cref="StoredMessage.None"/> if there is none like this.</summary>
    [AlwaysInterleave, Alias("Read")]
    Task<StoredMessage?> ReadAsync(MessageQuery query);

    /// <summary>Messages for another stream. Where there are none, it waits some seconds for one.</summary>
    [AlwaysInterleave, Alias("Copy")]
    Task<StreamExcerpt?> CopyAsync(ExcerptRequest request);

    /// <summary>Removes messages; how many.</summary>
    [Alias("Purge")]
    Task<ulong?> PurgeAsync(StreamPurge purge);

    /// <summary>Removes one message; false if it is not there. An erasure sees to it that no copy stays on the disk, soon afterwards.</summary>
    [Alias("Remove")]
    Task<bool?> RemoveAsync(ulong sequence, bool isErasure);

    /// <summary>
    /// Appends messages of a backup under their sequences, with their times. Until <see cref="EndRestoreAsync"/> clients cannot publish to the stream.
    /// </summary>
    [Alias("Restore")]
    Task<bool?> RestoreAsync(StoredMessage[] messages);

    /// <summary>The messages are complete, and the next one comes behind a sequence, of which there may have been a message at that time.</summary>
    [Alias("EndRestore")]
    Task<bool?> EndRestoreAsync(ulong last, long lastTime);

    /// <summary>The same for a channel of NATS Streaming, with the durables that it had.</summary>
    [Alias("EndChannelRestore")]
    Task<bool?> EndChannelRestoreAsync(ulong last, long lastTime, MirroredDurable[] durables);

    /// <summary>The durables of NATS Streaming's clients, whose ids are those of their account.</summary>
    [AlwaysInterleave, Alias("InspectDurables")]
    Task<MirroredDurable[]?> InspectDurablesAsync();

    /// <summary>Creates a consumer, or changes the one of this name, as far as <paramref name="intent"/> allows.</summary>
    [Alias("PutConsumer")]
    Task<ConsumerChange?> PutConsumerAsync(ConsumerSettings consumer, ConsumerIntent intent);

    [Alias("DeleteConsumer")]
    Task<bool?> DeleteConsumerAsync(string name);

    /// <summary>The consumers of the stream; the one of a name alone, if one is given.</summary>
    [AlwaysInterleave, Alias("InspectConsumers")]
    Task<ConsumerFigures[]?> InspectConsumersAsync(string? name);

    /// <summary>Has a consumer send messages to an inbox. Whatever becomes of the request is said there; false if there is no such consumer.</summary>
    [AlwaysInterleave, Alias("Pull")]
    Task<bool?> PullAsync(string consumer, PullOrder order);

    /// <summary>
    /// Takes acks, in their order. Answered when they are taken, or when they are in the log, if <paramref name="isConfirmed"/>. False if there is no
    /// such consumer, or if it wants none.
    /// </summary>
    [AlwaysInterleave, Alias("Acknowledge")]
    Task<bool?> AcknowledgeAsync(string consumer, ConsumerAck[] acks, bool isConfirmed);
}

/// <summary>Parts of the description of a stream beside its figures.</summary>
/// <param name="SubjectFilter">Subjects to count the messages of; null for none.</param>
/// <param name="Offset">So many subjects are passed over.</param>
/// <param name="ListsRemoved">Whether to list the sequences in between that have no message any more.</param>
/// <param name="Behind">Only subjects behind this one, in the order of their bytes; null for all.</param>
/// <param name="Limit">Subjects to list. Those that follow are not counted: one more says that there are some. 0 for as many as one answer takes.</param>
/// <param name="ConsumerOffset">So many consumers are passed over, in the order of their names.</param>
/// <param name="ConsumerLimit">Consumers to describe.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamQuestion")]
public sealed record StreamQuestion(
    [property: Id(0)] string? SubjectFilter = null, [property: Id(1)] int Offset = 0, [property: Id(2)] bool ListsRemoved = false,
    [property: Id(3)] string? Behind = null, [property: Id(4)] int Limit = 0, [property: Id(5)] int ConsumerOffset = 0,
    [property: Id(6)] int ConsumerLimit = 0);

/// <summary>Figures of a stream. Times in Unix nanoseconds, 0 for none.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamFigures")]
public sealed record StreamFigures
{
    [Id(0)] public required long Messages { get; init; }

    [Id(1)] public required ulong Bytes { get; init; }

    [Id(2)] public required ulong FirstSequence { get; init; }

    [Id(3)] public long FirstTimestamp { get; init; }

    [Id(4)] public required ulong LastSequence { get; init; }

    [Id(5)] public long LastTimestamp { get; init; }

    [Id(6)] public int ConsumerCount { get; init; }

    /// <summary>Subjects that there are messages of.</summary>
    [Id(7)] public long SubjectCount { get; init; }

    /// <summary>Sequences between the first and the last without a message.</summary>
    [Id(8)] public long RemovedCount { get; init; }

    /// <summary>Those that were asked for, 100,000 at most.</summary>
    [Id(9)] public SequenceRange[] Removed { get; init; } = [];

    /// <summary>Messages for each subject that was asked for, 100,000 at most.</summary>
    [Id(10)] public Dictionary<string, long> Subjects { get; init; } = [];

    /// <summary>Subjects that the filter finds, those that are not listed included.</summary>
    [Id(11)] public long FoundSubjectCount { get; init; }

    /// <summary>The server that leads the channel.</summary>
    [Id(12)] public string Leader { get; init; } = string.Empty;

    /// <summary>The other servers that have a replica, and whether they are there.</summary>
    [Id(13)] public Dictionary<string, bool> Followers { get; init; } = [];

    /// <summary>How far it is with the stream that it is a copy of, or with each of its sources.</summary>
    [Id(14)] public OriginFigures[] Origins { get; init; } = [];

    /// <summary>Entries of the log that followers lack; those that have everything are missing here.</summary>
    [Id(15)] public Dictionary<string, ulong> Lags { get; init; } = [];

    /// <summary>Those that were asked for; null if none were, and from an older server, which describes none here.</summary>
    [Id(16)] public ConsumerFigures[]? Consumers { get; init; }
}

/// <summary>
/// Which message is meant: the one of a sequence; with a subject, which may be a pattern, the next one from that sequence on, or the newest where the
/// sequence is 0; or the first one that is not older than a time.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.MessageQuery")]
public sealed record MessageQuery(
    [property: Id(0)] ulong Sequence = 0, [property: Id(1)] string? Subject = null, [property: Id(2)] long Since = 0);

/// <summary>A message as it is stored.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StoredMessage")]
public sealed record StoredMessage(
    [property: Id(0)] ulong Sequence,
    [property: Id(1)] long Timestamp,
    [property: Id(2)] string Subject,
    [property: Id(3)] byte[] Headers,
    [property: Id(4)] byte[] Payload,
    [property: Id(5)] bool IsEncrypted = false)
{
    /// <summary>Stands for a message that does not exist.</summary>
    public static readonly StoredMessage None = new(0, 0, string.Empty, [], []);
}

/// <summary>Which messages go: those under a subject, or all; below a sequence, or all but the newest.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamPurge")]
public sealed record StreamPurge([property: Id(0)] string? Subject = null, [property: Id(1)] ulong Before = 0, [property: Id(2)] ulong Keep = 0);
