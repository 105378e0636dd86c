using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>The gateway in this process as a client of other JetStreams, for the streams that copy from there.</summary>
public interface IRemoteStreams
{
    /// <summary>Whether another cluster of the super-cluster has the stream with this key. Any thread.</summary>
    bool IsElsewhere(string stream);

    /// <summary>The totals of an account in the other clusters of the super-cluster.</summary>
    Task<AccountUsage[]> SumElsewhereAsync(string account);

    /// <summary>The <c>site</c> for the names of a new copy's consumers. It is 0 unless this is a leaf without a domain.</summary>
    ulong NumberSite(StreamSettings stream);

    /// <summary>Makes the reader of an origin with <see cref="StreamSource.External"/>, or in another cluster.</summary>
    IExternalReader OpenExternal(StreamSettings stream, StreamSource origin, ulong site);

    /// <summary>The consumers by which a stream reads its origins, where acks remove messages there.</summary>
    OriginConsumers NameConsumers(StreamSettings stream, ulong site);

    /// <summary>Deletes a consumer at its origin; false while it has to keep messages for its successors.</summary>
    /// <param name="stream">The key of the stream that has read by it.</param>
    /// <param name="consumer">The consumer, which need not exist.</param>
    /// <param name="successors">The consumers by which the stream reads that origin now.</param>
    /// <param name="isOverdue">Whether the successors have had time to be made, so that this consumer may be what keeps them out.</param>
    /// <param name="end">Ends the wait for the origin.</param>
    /// <exception cref="IOException">The origin does not answer, or refuses.</exception>
    Task<bool> TryRemoveConsumerAsync(string stream, OriginConsumer consumer, string[] successors, bool isOverdue, CancellationToken end);

    /// <summary>An account's streams on the server that this one is to replace, as a connection to that server shows them.</summary>
    IOldAccount OpenOld(string account, IRemoteConnection connection);

    /// <summary>Gives a stream that is moving in its subjects, limits and consumers. Returns the reason if it cannot; it may be repeated.</summary>
    Task<string?> FinishMoveAsync(StreamSettings stream, StreamHandover handover, bool dryRun);
}

/// <summary>The durable consumer of a mirror or source at its origin.</summary>
/// <param name="Api">Stands in for <c>$JS.API</c> in requests.</param>
/// <param name="Origin">The name of the stream there.</param>
/// <param name="Name">The consumer's name.</param>
public sealed record OriginConsumer(string Api, string Origin, string Name);

/// <summary>The consumers that one version of a stream's settings names.</summary>
/// <param name="Owner">Stands for the stream with its account and domain.</param>
/// <param name="Used">Those of its external origins.</param>
/// <param name="Idle">Those of its other origins, which need them only while they are in another cluster.</param>
/// <param name="Former">The names that the used ones would have with another list of sources.</param>
public sealed record OriginConsumers(string Owner, OriginConsumer[] Used, OriginConsumer[] Idle, OriginConsumer[] Former);

/// <summary>Reads a stream of another account or domain. One caller at a time.</summary>
public interface IExternalReader : IAsyncDisposable
{
    /// <summary>The progress so far, or the reason why there is none.</summary>
    SourceStats Stats { get; }

    /// <summary>From this sequence up to the position, all matching messages are stored, so a work queue may drop them; 0 if that is not known.</summary>
    ulong StoredFrom { get; set; }

    /// <summary>Reads the next messages; empty after a second without a message.</summary>
    /// <param name="after">The position in the origin. Everything up to there is stored, so the origin may remove it.</param>
    /// <param name="since">The time from which to read, in place of the position; 0 for none.</param>
    /// <param name="newest">No message up to the position is newer than this, by the origin's clock; 0 if that is not known.</param>
    /// <param name="created">The creation time of the origin that the position belongs to; 0 if that is not known.</param>
    /// <param name="end">Ends the wait for the origin.</param>
    /// <exception cref="IOException">The origin cannot be read now.</exception>
    Task<StreamExcerpt> ReadAsync(ulong after, long since, long newest, long created, CancellationToken end);

    /// <summary>Drops what was read ahead, so that the next read may begin at any position.</summary>
    Task RewindAsync();

    /// <summary>Tells the origin that it need not keep messages for this reader any more. One try, without an answer.</summary>
    Task LeaveAsync();
}

/// <summary>Core NATS, in one account of this server or on a connection to another.</summary>
public interface IRemoteConnection
{
    /// <summary>Subscribes until the result is disposed of. The handler may run on any thread, and must neither block nor throw.</summary>
    Task<IAsyncDisposable> SubscribeAsync(string subject, Action<ReceivedMessage> handler);

    /// <summary>Publishes; false if it is certain that no subscriber gets the message.</summary>
    Task<bool> PublishAsync(string subject, string? replyTo, byte[] payload, params (string Name, string Value)[] headers);
}

/// <summary>A message of an <see cref="IRemoteConnection"/>, with its header block as it was sent.</summary>
public readonly record struct ReceivedMessage(byte[] Subject, byte[] ReplyTo, byte[] Headers, byte[] Payload);

/// <summary>Reads the streams that move here. Calls fail with an <see cref="IOException"/> if their server does not answer.</summary>
public interface IOldStreams
{
    /// <summary>Null only if the server says that there is no such stream.</summary>
    Task<OldStream?> FindAsync(string name, CancellationToken end);

    /// <summary>Reads all messages from behind a sequence up to the given state's last one, and perhaps some more.</summary>
    IAsyncEnumerable<StoredMessage[]> ReadAsync(OldStream stream, ulong after, CancellationToken end);

    /// <summary>The sequences that have no message any more, in order.</summary>
    IAsyncEnumerable<SequenceRange> ListRemovedAsync(OldStream stream, CancellationToken end);
}

/// <summary>An account on the server that this one is to replace. Nothing there is changed.</summary>
public interface IOldAccount : IOldStreams, IAsyncDisposable
{
    /// <summary>The streams by name; null for one that exists and does not answer.</summary>
    Task<Dictionary<string, OldStream?>> ListAsync(CancellationToken end);

    /// <summary>Creates the stream that moves in, or gives it the present configuration. Returns the reason if it cannot.</summary>
    Task<string?> PutCopyAsync(OldStream stream, bool dryRun);

    /// <summary>Reads the messages there and in the copy, of a large stream the newest. Describes a difference; null if there is none.</summary>
    Task<string?> CompareCopyAsync(OldStream stream, CancellationToken end);

    /// <summary>
    /// The <see cref="ConsumerSettings.StartProgress"/> of a stream's consumers, by their names. It needs a connection of its own: the user may lack the right
    /// to take a backup, and a refusal ends the connection.
    /// </summary>
    Task<Dictionary<string, byte[]>> ReadProgressAsync(OldStream stream, CancellationToken end);

    /// <summary>Reads the consumers of a stream, and its positions in the other streams of the account.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="all">The streams of the account.</param>
    /// <param name="readProgress">Is called if an ack floor may not be enough. Has the result of <see cref="ReadProgressAsync"/>, or nothing.</param>
    /// <param name="end">Ends the wait for the server.</param>
    Task<StreamHandover> ReadHandoverAsync(
        OldStream stream, IReadOnlyDictionary<string, OldStream?> all, Func<Task<Dictionary<string, byte[]>>> readProgress, CancellationToken end);
}

/// <summary>A stream on the server that this one is to replace.</summary>
/// <param name="Name">Its name within the account.</param>
/// <param name="Created">Its creation time in Unix nanoseconds.</param>
/// <param name="Config">Its configuration, in JSON.</param>
/// <param name="State">What it holds.</param>
public sealed record OldStream(string Name, long Created, string Config, OldState State)
{
    /// <summary>The streams of the same account that it copies.</summary>
    public string[] Origins { get; init; } = [];

    /// <summary>The time of its oldest message in Unix nanoseconds; 0 if it has none.</summary>
    public long FirstTimestamp { get; init; }

    /// <summary>Whether acks remove its messages.</summary>
    public bool RemovesAcknowledged { get; init; }

    public int ConsumerCount { get; init; }

    /// <summary>The bytes that its messages count there.</summary>
    public long Bytes { get; init; }
}

/// <summary>The messages of an <see cref="OldStream"/>: their number, their range, and the time of the last one in Unix nanoseconds.</summary>
public readonly record struct OldState(ulong Messages, ulong First, ulong Last, long LastTimestamp);

/// <summary>The state that a stream takes over beside its messages.</summary>
/// <param name="Consumers">The consumers, each starting behind what it has acknowledged.</param>
/// <param name="Sources">The positions in its sources.</param>
public sealed record StreamHandover(ConsumerSettings[] Consumers, SourceOffset[] Sources)
{
    /// <summary>The stream's newest configuration, in JSON; null for the one that it has here.</summary>
    public string? Config { get; init; }

    /// <summary>The bytes that its messages count on the old server; 0 if that is not known.</summary>
    public long Bytes { get; init; }

    /// <summary>The consumers from which clients are still reading.</summary>
    public string[] InUse { get; init; } = [];

    /// <summary>The consumers whose ack floors may not be enough, and whose messages the old server has not listed.</summary>
    public string[] Unlisted { get; init; } = [];

    /// <summary>The same where it is certain: they would get fewer messages here than they are owed there.</summary>
    public string[] Lacking { get; init; } = [];

    /// <summary>The consumers that will get acknowledged messages once more.</summary>
    public string[] Repeating { get; init; } = [];

    /// <summary>The consumers that may get messages from before their start.</summary>
    public string[] Rewinding { get; init; } = [];

    /// <summary>The origins in which only the stream's messages show its position, so that it may copy others again.</summary>
    public string[] Unplaced { get; init; } = [];

    /// <summary>Facts about its origins that the stream needs beside its positions.</summary>
    public OriginMark[] Marks { get; init; } = [];
}

/// <summary>Tells a mirror or source that moves in which origin it has read, and that it has stored all matching messages behind a sequence.</summary>
public sealed record OriginMark(string Name, string Key, StreamIncarnation Origin, ulong PassedTo);
