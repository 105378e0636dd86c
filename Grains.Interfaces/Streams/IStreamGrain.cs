using System.Text;
using System.Text.Unicode;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Orleans.Concurrency;
using Orleans.Metadata;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// Requests that apply to streams only: a second interface of the <see cref="IChannelGrain"/>, under the same key. No method here creates a channel; if there
/// is none, the answer is null. So it is for a call that names a group other than 0, if the channel of this name has another one by now.
/// A change is not begun once its <c>timeLeft</c> is over, because its client has had an error by then. Servers before 0.5.0 ignore that argument.
/// </summary>
// Earlier versions have the class in another namespace. In a cluster with one of them, Orleans would see two candidates and choose neither.
[DefaultGrainType("channel")]
[Alias("Bayou.IStreamGrain")]
public interface IStreamGrain : IGrainWithStringKey
{
    [AlwaysInterleave, Alias("Inspect")]
    Task<StreamStats?> InspectAsync(StreamQuestion question);

    /// <summary>Reads one message, and sees everything that was acknowledged before the call. <see cref="StoredMessage.None"/> if none matches.</summary>
    [AlwaysInterleave, Alias("Read")]
    Task<StoredMessage?> ReadAsync(MessageQuery query);

    /// <summary>Reads one page of the selected messages, and sees everything that was acknowledged before the call.</summary>
    [AlwaysInterleave, Alias("Scan")]
    Task<ScanPage?> ScanAsync(MessageScan scan);

    /// <summary>Reads messages for a stream that copies this one. If there are none, it waits some seconds for one.</summary>
    [AlwaysInterleave, Alias("Copy")]
    Task<StreamExcerpt?> CopyAsync(ExcerptRequest request);

    /// <summary>Removes messages, and returns how many.</summary>
    [Alias("Purge")]
    Task<ulong?> PurgeAsync(StreamPurge purge, ulong group = 0, TimeSpan? timeLeft = null);

    /// <summary>
    /// Removes a message; false if it does not exist. An erasure also removes every copy from the disk soon afterwards. <paramref name="others"/> go with the
    /// same sync, and need <see cref="FormatLevels.JoinedRemovals"/>.
    /// </summary>
    [Alias("Remove")]
    Task<bool?> RemoveAsync(ulong sequence, bool isErasure, TimeSpan? timeLeft = null, ulong[]? others = null);

    /// <summary>
    /// Appends messages of a backup under their sequences, with their times. Until <see cref="EndRestoreAsync"/> clients cannot publish to the stream.
    /// <paramref name="schedules"/> has the next times of those among them that are schedules and have fired.
    /// False if a group is named, and its restore has ended.
    /// </summary>
    [Alias("Restore")]
    Task<bool?> RestoreAsync(StoredMessage[] messages, NextFiring[]? schedules = null, ulong group = 0);

    /// <summary>Sets the positions in other streams, after the messages of a backup.</summary>
    [Alias("RestoreSources")]
    Task<bool?> RestoreSourcesAsync(SourceOffset[] sources, ulong group = 0);

    /// <summary>Ends a restore. New messages follow the given last sequence, which gets the given time if the backup had no message for it.</summary>
    [Alias("EndRestore")]
    Task<bool?> EndRestoreAsync(ulong last, long lastTime, ulong group = 0);

    /// <summary>Ends the restore of a NATS Streaming channel in the same way, and adds its durables.</summary>
    [Alias("EndChannelRestore")]
    Task<bool?> EndChannelRestoreAsync(ulong last, long lastTime, MirroredDurable[] durables, ulong group = 0);

    /// <summary>The durables of NATS Streaming clients, with client ids as they are within their account.</summary>
    [AlwaysInterleave, Alias("InspectDurables")]
    Task<MirroredDurable[]?> InspectDurablesAsync();

    /// <summary>
    /// Holds the stream still for the version of its settings that asks for it, and returns the state of its log. Null if messages keep coming, or if a later
    /// hold has begun.
    /// </summary>
    [Alias("Hold")]
    Task<BatchBytes?> HoldAsync(ulong hold);

    /// <summary>Creates a consumer, or changes the one of this name, as far as <paramref name="intent"/> allows.</summary>
    [Alias("PutConsumer")]
    Task<ConsumerChange?> PutConsumerAsync(ConsumerSettings consumer, ConsumerIntent intent, ulong group = 0, TimeSpan? timeLeft = null);

    [Alias("DeleteConsumer")]
    Task<bool?> DeleteConsumerAsync(string name, TimeSpan? timeLeft = null);

    /// <summary>
    /// Makes a consumer forget its deliveries and go on at a sequence or, with 0, after its ack floor. The answer has its figures before the next delivery.
    /// </summary>
    [Alias("ResetConsumer")]
    Task<ConsumerChange?> ResetConsumerAsync(string name, ulong sequence, TimeSpan? timeLeft = null, ulong group = 0);

    /// <summary>
    /// Delivers one of a consumer's dead letters to it again, and to no other: the original if the stream still has it, else a copy. If the letter
    /// <paramref name="isDropped"/>, only lets its key go on. Afterwards the caller deletes the letter, unless it has asked the
    /// consumer to do so by <paramref name="deletesLetter"/>, and the answer confirms that.
    /// </summary>
    [Alias("SettleLetter")]
    Task<ConsumerChange?> SettleLetterAsync(string consumer, StoredMessage letter, bool isDropped, bool deletesLetter = false);

    /// <summary>Takes the pin away from a consumer's pinned client; false if there is no such consumer.</summary>
    [Alias("Unpin")]
    Task<bool?> UnpinAsync(string consumer, TimeSpan? timeLeft = null);

    /// <summary>The stream's consumers, or only the named one if a name is given. A backup asks for them <paramref name="withProgress"/>.</summary>
    [AlwaysInterleave, Alias("InspectConsumers")]
    Task<ConsumerStats[]?> InspectConsumersAsync(string? name, bool withProgress = false);

    /// <summary>Passes a pull request to a consumer. Messages and status notices go to the request's inbox. False if there is no such consumer.</summary>
    [AlwaysInterleave, Alias("Pull")]
    Task<bool?> PullAsync(string consumer, PullOrder order);

    /// <summary>
    /// Takes acks in order. Answered when they are accepted or, with <paramref name="isConfirmed"/>, when they are in the log. False if the consumer does not
    /// exist or takes no acks.
    /// </summary>
    [AlwaysInterleave, Alias("Acknowledge")]
    Task<bool?> AcknowledgeAsync(string consumer, ConsumerAck[] acks, bool isConfirmed);
}

/// <summary>Selects the details that a stream's description includes besides its figures.</summary>
/// <param name="SubjectFilter">The subjects whose messages are counted; null for none.</param>
/// <param name="Offset">Number of subjects to skip.</param>
/// <param name="ListsRemoved">Whether to list the sequences in between that have no message any more.</param>
/// <param name="Behind">Lists only subjects after this one, in byte order; null for all.</param>
/// <param name="Limit">
/// Maximum number of subjects to list; 0 for as many as fit in one answer. Of further subjects only one is counted, to show that more exist.
/// </param>
/// <param name="ConsumerOffset">Number of consumers to skip, in name order.</param>
/// <param name="ConsumerLimit">Maximum number of consumers to describe.</param>
/// <param name="FollowsChange">Whether the figures answer a change of the settings, and so wait for the removals that it causes.</param>
/// <param name="WantsMemory">Whether to add what the stream knows beside its messages.</param>
/// <param name="GoneIdsAfter">Adds a page of the ids whose messages are gone, which begins after this sequence; null for none.</param>
/// <param name="Pin">A random id under which the messages that the figures count stay readable for a snapshot; null for none.</param>
[GenerateSerializer, Immutable, Alias("Bayou.StreamQuestion")]
public sealed record StreamQuestion(
    [property: Id(0)] string? SubjectFilter = null, [property: Id(1)] int Offset = 0, [property: Id(2)] bool ListsRemoved = false,
    [property: Id(3)] string? Behind = null, [property: Id(4)] int Limit = 0, [property: Id(5)] int ConsumerOffset = 0,
    [property: Id(6)] int ConsumerLimit = 0, [property: Id(20)] bool FollowsChange = false, [property: Id(21)] bool WantsMemory = false,
    [property: Id(22)] ulong? GoneIdsAfter = null, [property: Id(23)] string? Pin = null);

/// <summary>Figures of a stream. Times in Unix nanoseconds, 0 for none.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamFigures")]
public sealed record StreamStats
{
    [Id(0)] public required long Messages { get; init; }

    [Id(1)] public required ulong Bytes { get; init; }

    [Id(2)] public required ulong FirstSequence { get; init; }

    [Id(3)] public long FirstTimestamp { get; init; }

    [Id(4)] public required ulong LastSequence { get; init; }

    [Id(5)] public long LastTimestamp { get; init; }

    /// <summary>Whether <see cref="LastTimestamp"/> may be that of a refused batch, so that only the last message can tell its time.</summary>
    [Id(41)] public bool IsLastTimeOfBatch { get; init; }

    [Id(6)] public int ConsumerCount { get; init; }

    /// <summary>Number of subjects that have messages.</summary>
    [Id(7)] public long SubjectCount { get; init; }

    /// <summary>Sequences between the first and the last without a message.</summary>
    [Id(8)] public long RemovedCount { get; init; }

    /// <summary>The removed sequences, if requested; 100,000 at most.</summary>
    [Id(9)] public SequenceRange[] Removed { get; init; } = [];

    /// <summary>Message count for each requested subject; 100,000 subjects at most.</summary>
    [Id(10)] public Dictionary<string, long> Subjects { get; init; } = [];

    /// <summary>Number of subjects that match the filter, including those that are not listed.</summary>
    [Id(11)] public long FoundSubjectCount { get; init; }

    /// <summary>The server that leads the channel.</summary>
    [Id(12)] public string Leader { get; init; } = string.Empty;

    /// <summary>The other servers that have a replica, and whether each is reachable.</summary>
    [Id(13)] public Dictionary<string, bool> Followers { get; init; } = [];

    /// <summary>Progress in copying the mirrored stream, or each of the sources.</summary>
    [Id(14)] public SourceStats[] Origins { get; init; } = [];

    /// <summary>The leader and its followers in detail; null from an older server.</summary>
    [Id(17)] public GroupStats? Group { get; init; }

    /// <summary>The requested consumers; null if none were requested, or if the answer comes from an older server, which does not include them.</summary>
    [Id(16)] public ConsumerStats[]? Consumers { get; init; }

    /// <summary>Null unless it was requested, and from an older server. No position in it is ahead of <see cref="LastSequence"/>.</summary>
    [Id(30)] public StreamMemory? Memory { get; init; }

    /// <summary>Null unless they were requested, if the stream knows no ids, and from an older server.</summary>
    [Id(31)] public GoneIdPage? GoneIds { get; init; }

    /// <summary>The last sequence of the backup from which the stream was restored; null if it was not, and from an older server.</summary>
    [Id(32)] public ulong? RestoredTo { get; init; }

    /// <summary>The messages that a reader of <see cref="StreamQuestion.Pin"/> must get; null without a pin, and from an older server.</summary>
    [Id(33)] public long? PinnedCount { get; init; }

    /// <summary>Whether messages that an operator has deleted from a channel still count against its limits; false from an older server.</summary>
    [Id(34)] public bool HasDeleted { get; init; }

    /// <summary>Null unless the stream moves to another cluster, and that cluster has been asked.</summary>
    [Id(40)] public MoveProgress? Move { get; init; }
}

/// <summary>
/// Selects one message: by sequence; by subject or pattern, the next match from that sequence on, or the newest match if the sequence is 0; or by time, the
/// first message, or the first match, that is not older.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.MessageQuery")]
public sealed record MessageQuery(
    [property: Id(0)] ulong Sequence = 0, [property: Id(1)] string? Subject = null, [property: Id(2)] long Since = 0)
{
    /// <summary>The <see cref="StoredMessage.Fingerprint"/> of a message that the caller has, and whose content need not be sent; null for none.</summary>
    [Id(3)] public ulong? Held { get; init; }

    /// <summary>Leaves out the content of the found message if the caller has it.</summary>
    public StoredMessage Shorten(StoredMessage found) =>
        Held is { } held && found.Fingerprint() == held ? found with { Headers = [], Payload = [], IsHeld = true } : found;
}

/// <summary>Selects several messages, in the order of their sequences. Times in Unix nanoseconds.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.MessageScan")]
public sealed record MessageScan
{
    /// <summary>Most subjects whose newest messages can be selected.</summary>
    public const int MaxSubjects = 1024;

    /// <summary>Subjects or patterns; empty for all.</summary>
    [Id(0)] public string[] Filters { get; init; } = [];

    /// <summary>The first sequence that is wanted.</summary>
    [Id(1)] public ulong From { get; init; }

    /// <summary>The time from which messages are wanted, in place of <see cref="From"/>; 0 for none.</summary>
    [Id(2)] public long Since { get; init; }

    /// <summary>Whether only the newest message of each subject is wanted.</summary>
    [Id(3)] public bool IsNewestOnly { get; init; }

    /// <summary>The sequence as of which a message counts as the newest; 0 for now.</summary>
    [Id(4)] public ulong UpTo { get; init; }

    /// <summary>The time before which a message counts as the newest, in place of <see cref="UpTo"/>; 0 for none.</summary>
    [Id(5)] public long Before { get; init; }

    /// <summary>Most messages that are wanted. A page may have fewer, since its size is limited.</summary>
    [Id(6)] public required long Count { get; init; }

    /// <summary>Bytes that the reader takes of the newest messages. They come in one page if they can, since the next one may find them replaced.</summary>
    [Id(7)] public long MaxBytes { get; init; }
}

/// <summary>One page of selected messages.</summary>
/// <param name="Messages">The messages.</param>
/// <param name="PendingCount">Selected messages after this page.</param>
/// <param name="UpTo">The sequence as of which the messages are the newest of their subjects; 0 if no subject has one.</param>
/// <param name="AreTooMany">Whether more than <see cref="MessageScan.MaxSubjects"/> subjects match, so that nothing was read.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ScanPage")]
public sealed record ScanPage(
    [property: Id(0)] StoredMessage[] Messages, [property: Id(1)] ulong PendingCount, [property: Id(2)] ulong UpTo = 0,
    [property: Id(3)] bool AreTooMany = false);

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

    /// <summary>The subject's bytes where they are not UTF-8, so that <see cref="Subject"/> only shows them; otherwise null.</summary>
    [Id(6)] public byte[]? RawSubject { get; init; }

    /// <summary>Whether the content is left out, because it is that of the <see cref="MessageQuery.Held"/> message.</summary>
    [Id(7)] public bool IsHeld { get; init; }

    /// <summary>Checksums of all that is stored, which are the same in a stream and in its mirror.</summary>
    public ulong Fingerprint() => ((ulong)Checksum.Crc32C(EncodeSubject(), Sequence) << 32)
        | Checksum.Crc32C(Payload, Checksum.Crc32C(Headers, (ulong)Timestamp));

    /// <summary>The subject as it is stored.</summary>
    public byte[] EncodeSubject() => RawSubject ?? Encoding.UTF8.GetBytes(Subject);

    public StoredMessage WithSubject(ReadOnlySpan<byte> subject) =>
        this with { Subject = Encoding.UTF8.GetString(subject), RawSubject = RawOf(subject) };

    public static byte[]? RawOf(ReadOnlySpan<byte> subject) => Utf8.IsValid(subject) ? null : subject.ToArray();
}

/// <summary>Selects the messages to purge: those of a subject, or all; and of these, those below a sequence, or all but the newest.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.StreamPurge")]
public sealed record StreamPurge([property: Id(0)] string? Subject = null, [property: Id(1)] ulong Before = 0, [property: Id(2)] ulong Keep = 0)
{
    /// <summary>
    /// More subjects that are purged by the same entry of the log, since each request waits for a sync of its own. Consumers take these messages as deleted.
    /// Needs <see cref="FormatLevels.JoinedRemovals"/>.
    /// </summary>
    [Id(3)] public SubjectPurge[]? Others { get; init; }
}

/// <summary>Selects the messages of a subject below a sequence.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.SubjectPurge")]
public sealed record SubjectPurge([property: Id(0)] string Subject, [property: Id(1)] ulong Before);
