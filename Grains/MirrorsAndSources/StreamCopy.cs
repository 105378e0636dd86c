using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>Appends messages from elsewhere, keeping their sequences and timestamps. Runs on the leader of the copy.</summary>
internal sealed class StreamCopy(ChannelReplica channel)
{
    private const int TargetBytes = 64 * 1024;

    /// <summary>So many batches are under way at most. Messages of nats-server each have a time, and so a batch, of their own.</summary>
    private const int MaxUnderWay = 1024;

    private bool _isEmpty;

    /// <summary>The last sequence of the copy.</summary>
    public ulong Last { get; private set; }

    /// <summary>Whether a copy that has become empty writes gaps instead of beginning again, which would drop the ids of its removed messages.</summary>
    public bool KeepsIds { get; init; }

    /// <summary>Passes a message of another stream, or of a backup, through the gate. An id that no record can hold stays in the headers alone.</summary>
    public static RecordFault Check(StoredMessage message, out NewRecord record, bool withId = true) => NewRecord.Check(
        message.EncodeSubject(), replyTo: [], withId && PublishHeaders.Read(message.Headers).MessageId is { Length: <= NewRecord.MaxNameBytes } id ? id : [],
        message.Headers, message.Payload, message.IsEncrypted, out record);

    /// <summary>Adds such a message to a batch.</summary>
    /// <exception cref="InvalidDataException">The message cannot be stored.</exception>
    public static void Add(RecordBatchBuilder batch, StoredMessage message, bool withId = true) => batch.Add(
        Check(message, out var record, withId) is not RecordFault.None and var fault
            ? throw new InvalidDataException($"message {message.Sequence} cannot be stored: {fault.Describe()}")
            : record);

    /// <summary>Begins the copy; from here on clients cannot publish to the stream.</summary>
    public async Task BeginAsync()
    {
        // The empty query waits until the stream's subjects have been read.
        await channel.QueryStreamAsync(static _ => true);
        if (channel.Mirror == MirrorStage.None)
        {
            await channel.BeginMirrorAsync(1);
        }

        (Last, _isEmpty) = await channel.QueryAsync(static machine => (machine.LastSequence, machine.MessageCount == 0));
    }

    public async Task AppendAsync(StoredMessage[] messages)
    {
        await BeginAtAsync(messages[0].Sequence);
        await CopyAsync(Encode(messages, Last + 1));
        (Last, _isEmpty) = (messages[^1].Sequence, false);
    }

    /// <summary>Skips the sequences up to <c>last</c>, and stamps the gap with <c>time</c>.</summary>
    public async Task SkipAsync(ulong last, long time)
    {
        await BeginAtAsync(last);
        await CopyAsync(Skip(Last + 1, last + 1, time));
        Last = last;
    }

    /// <summary>Moves the start of an empty copy to the sequence of its first message.</summary>
    private async Task BeginAtAsync(ulong first)
    {
        if (_isEmpty && first > Last + 1 && !(KeepsIds && Last > 0))
        {
            await channel.BeginMirrorAsync(first);
            Last = first - 1;
        }
    }

    private async Task CopyAsync(IEnumerable<RecordBatch> batches)
    {
        foreach (var some in batches.Chunk(MaxUnderWay))
        {
            await channel.CopyAsync(some);
        }
    }

    /// <summary>Packs messages into batches. A batch has a single timestamp, and gaps in the sequences get batches of their own.</summary>
    private IEnumerable<RecordBatch> Encode(StoredMessage[] messages, ulong next)
    {
        var builder = new RecordBatchBuilder(channel.Encryption);
        var (first, time) = (next, 0L);
        foreach (var message in messages)
        {
            if (builder.Count > 0 && (next < message.Sequence || time != message.Timestamp || builder.Length >= TargetBytes))
            {
                yield return Complete(builder.Build(producerId: 0, batchNumber: 0), first, time);
            }

            foreach (var gap in Skip(next, message.Sequence, message.Timestamp))
            {
                yield return gap;
            }

            next = message.Sequence + 1;
            if (builder.Count == 0)
            {
                (first, time) = (message.Sequence, message.Timestamp);
            }

            Add(builder, message);
        }

        if (builder.Count > 0)
        {
            yield return Complete(builder.Build(producerId: 0, batchNumber: 0), first, time);
        }
    }

    private static IEnumerable<RecordBatch> Skip(ulong first, ulong next, long time)
    {
        while (first < next)
        {
            var count = (int)Math.Min(next - first, int.MaxValue);
            yield return Complete(RecordBatchBuilder.BuildGap(count), first, time);
            first += (ulong)count;
        }
    }

    private static RecordBatch Complete(Memory<byte> bytes, ulong first, long time)
    {
        RecordBatchStamp.Apply(bytes, first, time, term: 0, accountedBytes: 0);
        return LoggedBatch.Read(bytes);
    }
}
