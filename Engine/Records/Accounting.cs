using System.Numerics;

namespace Bayou.Records;

/// <summary>
/// Size of a message for <c>max_bytes</c> and the monitoring pages. NATS Streaming's file store counts the encoded MsgProto, 8 bytes of record header and 32
/// bytes of index; keeping that rule keeps operators' limits and charts valid.
/// </summary>
public static class Accounting
{
    /// <summary>The part of that size which the stores of NATS Streaming in a database or in memory do not count.</summary>
    public const int FileOverheadBytes = 8 + 32;

    /// <summary>Bytes that JetStream's file store adds to the parts of each message, and (next constant) to its headers.</summary>
    private const int StreamOverheadBytes = 30;

    private const int HeadersOverheadBytes = 4;

    /// <summary>
    /// Accounted size of one message. <paramref name="channelNameBytes"/> is the length of the subject used for a message that has no subject of its own.
    /// </summary>
    public static uint SizeOf(in Record record, int channelNameBytes) => !record.Subject.IsEmpty
        ? SizeInStream(record.Subject, record.Headers, record.Payload)
        : SizeOf(record.Sequence, record.Timestamp, channelNameBytes, record.ReplyTo.Length, record.Payload.Length);

    /// <summary>Accounted size of a message that a stream is to store.</summary>
    public static uint SizeOf(in NewRecord record) => SizeInStream(record.Subject, record.Headers, record.Payload);

    /// <summary>Accounted size of a message without its own subject, computed from the lengths of its parts.</summary>
    public static uint SizeOf(ulong sequence, long timestamp, int channelNameBytes, int replyToBytes, int payloadBytes) =>
        FileOverheadBytes
        + Varint(1, sequence)
        + Field(channelNameBytes)
        + Field(replyToBytes)
        + Field(payloadBytes)
        + Varint(1, (ulong)timestamp);

    /// <summary>Accounted size of a whole stamped batch.</summary>
    public static uint SizeOf(in RecordBatch batch, int channelNameBytes)
    {
        var total = 0u;
        foreach (var record in batch)
        {
            total += SizeOf(record, channelNameBytes);
        }

        return total;
    }

    /// <summary>Accounted size of a message of a stream, from its parts.</summary>
    public static uint SizeInStream(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload) =>
        (uint)(StreamOverheadBytes + subject.Length + payload.Length + (headers.IsEmpty ? 0 : HeadersOverheadBytes + headers.Length));

    private static uint Field(int length) => length == 0 ? 0 : Varint(1, (ulong)length) + (uint)length;

    private static uint Varint(uint tagBytes, ulong value) =>
        value == 0 ? 0 : tagBytes + (uint)((BitOperations.Log2(value) / 7) + 1);
}
