using System.Buffers.Binary;
using static Bayou.Records.RecordBatchLayout;

namespace Bayou.Records;

/// <summary>
/// Names a run: the messages that one device sends without waiting for an answer in between. Once one of them finds no room, its stream refuses the rest too,
/// so that none overtakes it. The mark goes to the leader in place of the reply subject, which a stream's publishers cannot set. It is never stored.
/// </summary>
public static class RunMark
{
    public const int Bytes = 1 + sizeof(long);

    /// <summary>The number of a run is even. This bit is added for all its messages but the first that goes to a stream.</summary>
    public const long Continues = 1;

    /// <summary>No text in UTF-8 has this byte.</summary>
    private const byte Start = 0xFF;

    /// <summary>Copies a batch without its marks; the same bytes if it has none. The copy still has to be stamped.</summary>
    public static Memory<byte> RemoveAll(Memory<byte> bytes)
    {
        var (batch, count) = (new RecordBatch(bytes), 0);
        foreach (var record in batch)
        {
            count += record.Run is null ? 0 : 1;
        }

        if (count == 0)
        {
            return bytes;
        }

        var copy = new byte[bytes.Length - (count * Bytes)];
        var (read, written) = (HeaderBytes, HeaderBytes);
        bytes.Span[..HeaderBytes].CopyTo(copy);
        foreach (var record in batch)
        {
            read += record.Bytes.Length;
            written += CopyWithoutMark(record, copy.AsSpan(written));
        }

        // The verdicts follow the records.
        bytes.Span[read..].CopyTo(copy.AsSpan(written));
        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(LengthOffset), (uint)copy.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(HeaderCrcOffset), RecordBatch.HeaderCrc(copy));
        return copy;
    }

    internal static ReadOnlySpan<byte> Write(long run, Span<byte> buffer)
    {
        buffer[0] = Start;
        BinaryPrimitives.WriteInt64LittleEndian(buffer[1..], run);
        return buffer[..Bytes];
    }

    internal static long? Read(ReadOnlySpan<byte> reply) => reply[0] == Start ? BinaryPrimitives.ReadInt64LittleEndian(reply[1..]) : null;

    private static int CopyWithoutMark(in Record record, Span<byte> target)
    {
        if (record.Run is null)
        {
            record.Bytes.CopyTo(target);
            return record.Bytes.Length;
        }

        var (offset, length) = (RecordHeaderBytes + record.Subject.Length, record.Bytes.Length - Bytes);
        record.Bytes[..offset].CopyTo(target);
        record.Bytes[(offset + Bytes)..].CopyTo(target[offset..]);
        BinaryPrimitives.WriteUInt32LittleEndian(target, (uint)length);
        BinaryPrimitives.WriteUInt16LittleEndian(target[ReplyLengthOffset..], 0);
        BinaryPrimitives.WriteUInt32LittleEndian(target[RecordCrcOffset..], Checksum.Crc32C(target[RecordCrcStart..length]));
        return length;
    }
}
