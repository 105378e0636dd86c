using System.Buffers.Binary;
using System.Globalization;

namespace Bayou.Import.Blocks;

/// <summary>
/// A record in one of nats-server's block files: a view over the bytes of the block. All numbers are little endian.
/// <code>
///    0  u32 length of the record; its highest bit says that there are headers
///    4  u64 sequence; its highest bit marks an erased message, the next one a tombstone, which deletes an earlier message
///   12  i64 timestamp, Unix nanoseconds
///   20  u16 length of the subject
///   22  subject; if there are headers, u32 their length and the headers; payload
///       u64 hash of sequence, timestamp, subject, headers and payload
/// </code>
/// </summary>
public readonly ref struct BlockRecord
{
    public const ulong ErasedFlag = 1UL << 63;

    internal const ulong TombstoneFlag = 1UL << 62;

    /// <summary>Bytes of a record without subject and content.</summary>
    internal const int SmallestBytes = HeadBytes + HighwayHash.Size;

    private const int HeadBytes = 22;
    private const uint HeadersFlag = 1u << 31;

    private readonly ReadOnlySpan<byte> _bytes;
    private readonly int _payloadStart;

    private BlockRecord(ReadOnlySpan<byte> bytes, int payloadStart)
    {
        _bytes = bytes;
        _payloadStart = payloadStart;
    }

    /// <summary>Bytes of the record, which are also what its message counts against limits.</summary>
    public int Length => _bytes.Length;

    public ulong Sequence => FlaggedSequence & ~(ErasedFlag | TombstoneFlag);

    public long Timestamp => BinaryPrimitives.ReadInt64LittleEndian(_bytes[12..]);

    /// <summary>False for a tombstone, and for a record that only holds the place of a sequence.</summary>
    public bool IsMessage => FlaggedSequence is > 0 and < TombstoneFlag;

    public bool IsTombstone => (FlaggedSequence & TombstoneFlag) != 0;

    public ReadOnlySpan<byte> Subject => _bytes[HeadBytes..SubjectEnd];

    public ReadOnlySpan<byte> Headers => _payloadStart == SubjectEnd ? [] : _bytes[(SubjectEnd + sizeof(uint)).._payloadStart];

    public ReadOnlySpan<byte> Payload => _bytes[_payloadStart..^HighwayHash.Size];

    private ulong FlaggedSequence => BinaryPrimitives.ReadUInt64LittleEndian(_bytes[4..]);

    private int SubjectEnd => HeadBytes + BinaryPrimitives.ReadUInt16LittleEndian(_bytes[20..]);

    /// <summary>The hash for the records of a stream's n-th block.</summary>
    public static HighwayHash HashOf(string stream, long block) => new(string.Create(CultureInfo.InvariantCulture, $"{stream}-{block}"));

    public static int SizeOf(int subjectBytes, int headersBytes, int payloadBytes) =>
        SmallestBytes + subjectBytes + (headersBytes == 0 ? 0 : sizeof(uint) + headersBytes) + payloadBytes;

    /// <summary>Reads the record with which the bytes begin; false if its lengths do not fit. The hash is not checked.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out BlockRecord record)
    {
        record = default;
        if (bytes.Length < SmallestBytes)
        {
            return false;
        }

        var flagged = BinaryPrimitives.ReadUInt32LittleEndian(bytes);
        var length = (int)(flagged & ~HeadersFlag);
        long start = HeadBytes + BinaryPrimitives.ReadUInt16LittleEndian(bytes[20..]);
        if (length > bytes.Length || start + HighwayHash.Size > length)
        {
            return false;
        }

        start += (flagged & HeadersFlag) == 0 ? 0 : sizeof(uint) + (long)BinaryPrimitives.ReadUInt32LittleEndian(bytes[(int)start..]);
        record = new BlockRecord(bytes[..length], (int)start);
        return start + HighwayHash.Size <= length;
    }

    public static void Write(
        Stream target, ulong sequence, long timestamp, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload, HighwayHash hash)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(head, (uint)SizeOf(subject.Length, headers.Length, payload.Length) | (headers.IsEmpty ? 0 : HeadersFlag));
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

    internal bool IsIntact(HighwayHash hash) =>
        hash.Compute(_bytes[4..20], Subject, Headers, Payload) == BinaryPrimitives.ReadUInt64LittleEndian(_bytes[^HighwayHash.Size..]);
}
