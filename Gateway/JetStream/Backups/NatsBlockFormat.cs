using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Backups;

/// <summary>
/// The format of messages in nats-server's block files. Each message begins with its length, sequence, time and subject length, and ends with a hash. The
/// highest bits of sequence and length are flags.
/// </summary>
internal static class NatsBlockFormat
{
    private const int HeadBytes = 22;

    /// <summary>Flag in the length: the message has headers, preceded by their length.</summary>
    private const uint HasHeaders = 1u << 31;

    /// <summary>Flag in the sequence: the message was erased.</summary>
    private const ulong IsErased = 1ul << 63;

    /// <summary>Flag in the sequence: the record is a tombstone, which deletes an earlier message.</summary>
    private const ulong IsTombstone = 1ul << 62;

    /// <summary>Key for the hashes of a stream's n-th block.</summary>
    public static HighwayHash HashOf(string stream, int block) => new(string.Create(CultureInfo.InvariantCulture, $"{stream}-{block}"));

    /// <summary>Bytes of a message in a block, which are also what it counts against limits.</summary>
    public static int SizeOf(StoredMessage message) => HeadBytes + Encoding.UTF8.GetByteCount(message.Subject)
        + (message.Headers.Length == 0 ? 0 : sizeof(int) + message.Headers.Length) + message.Payload.Length + HighwayHash.Size;

    public static void Write(Stream target, StoredMessage message, HighwayHash hash) =>
        Write(target, message.Sequence, message.Timestamp, message.EncodeSubject(), message.Headers, message.Payload, hash);

    /// <summary>Writes an erased message, so that the restored stream continues after its sequence.</summary>
    public static void WriteErased(Stream target, ulong sequence, long timestamp, HighwayHash hash) =>
        Write(target, sequence | IsErased, timestamp, [], [], [], hash);

    /// <summary>Reads the messages of a block. The sequences of deleted messages are added to <paramref name="erased"/>.</summary>
    /// <exception cref="InvalidDataException">The block is damaged.</exception>
    public static IEnumerable<StoredMessage> Read(ReadOnlyMemory<byte> block, ICollection<ulong> erased)
    {
        while (!block.IsEmpty)
        {
            var message = Read(ref block);
            if ((message.Sequence & (IsErased | IsTombstone)) != 0)
            {
                erased.Add(message.Sequence & ~(IsErased | IsTombstone));
            }
            else if (message.Sequence > 0)
            {
                yield return message;
            }
        }
    }

    private static StoredMessage Read(ref ReadOnlyMemory<byte> block)
    {
        try
        {
            var head = block.Span[..HeadBytes];
            var length = BinaryPrimitives.ReadUInt32LittleEndian(head);
            var record = block.Span[HeadBytes..(int)(length & ~HasHeaders)];
            var subject = record[..BinaryPrimitives.ReadUInt16LittleEndian(head[20..])];
            var rest = record[subject.Length..^HighwayHash.Size];
            var headers = ReadOnlySpan<byte>.Empty;
            if ((length & HasHeaders) != 0)
            {
                headers = rest.Slice(sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(rest));
                rest = rest[(sizeof(int) + headers.Length)..];
            }

            block = block[(int)(length & ~HasHeaders)..];
            return new StoredMessage(
                BinaryPrimitives.ReadUInt64LittleEndian(head[4..]), BinaryPrimitives.ReadInt64LittleEndian(head[12..]), Encoding.UTF8.GetString(subject),
                headers.ToArray(), rest.ToArray())
            {
                RawSubject = StoredMessage.RawOf(subject),
            };
        }
        catch (ArgumentException exception)
        {
            throw new InvalidDataException("a file of messages is damaged", exception);
        }
    }

    private static void Write(
        Stream target, ulong sequence, long timestamp, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload, HighwayHash hash)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        var length = HeadBytes + subject.Length + (headers.IsEmpty ? 0 : sizeof(int) + headers.Length) + payload.Length + HighwayHash.Size;
        BinaryPrimitives.WriteUInt32LittleEndian(head, (uint)length | (headers.IsEmpty ? 0 : HasHeaders));
        BinaryPrimitives.WriteUInt64LittleEndian(head[4..], sequence);
        BinaryPrimitives.WriteInt64LittleEndian(head[12..], timestamp);
        BinaryPrimitives.WriteUInt16LittleEndian(head[20..], (ushort)subject.Length);
        target.Write(head);
        target.Write(subject);
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        if (!headers.IsEmpty)
        {
            BinaryPrimitives.WriteInt32LittleEndian(number, headers.Length);
            target.Write(number[..sizeof(int)]);
            target.Write(headers);
        }

        target.Write(payload);
        BinaryPrimitives.WriteUInt64LittleEndian(number, hash.Compute(head[4..20], subject, headers, payload));
        target.Write(number);
    }
}
