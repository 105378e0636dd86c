using System.Buffers.Binary;
using static Bayou.Records.RecordBatchLayout;

namespace Bayou.Records;

/// <summary>
/// The records that remain of consecutive batches after deletions, unchanged and each with its own sequence and time. A packed batch covers all sequences
/// from its first to its last, including those whose record is gone. All numbers are little endian.
/// <code>
///   0  u8  kind = 'P'                           16  u64 first sequence
///   1  u8  version = 1, u16 zero                24  u64 last sequence
///   4  u32 length, this header included         32  for each record: u64 sequence, and 1 &lt;&lt; 63 if its size is not counted, as for a lost message;
///   8  u32 number of records, perhaps 0             i64 timestamp
///  12  u32 zero                                     then the records
/// </code>
/// A packed batch has no checksum of its own: the checksum of the frame that stores it covers it.
/// </summary>
public readonly struct PackedBatch
{
    private const int TableOffset = 32;
    private const int EntryBytes = 16;
    private const byte PackedKind = (byte)'P';
    private const byte PackedVersion = 1;
    private const ulong UncountedMark = 1UL << 63;

    private readonly ReadOnlyMemory<byte> _bytes;

    private PackedBatch(ReadOnlyMemory<byte> bytes) => _bytes = bytes;

    /// <summary>First sequence that the packed batch covers.</summary>
    public ulong First => BinaryPrimitives.ReadUInt64LittleEndian(_bytes.Span[16..]);

    /// <summary>Last sequence that the packed batch covers.</summary>
    public ulong Last => BinaryPrimitives.ReadUInt64LittleEndian(_bytes.Span[24..]);

    /// <summary>Time of the first record, in Unix nanoseconds; 0 if there is none.</summary>
    public long FirstTimestamp => Count == 0 ? 0 : TimestampAt(0);

    /// <summary>Time of the last record.</summary>
    public long LastTimestamp => Count == 0 ? 0 : TimestampAt(Count - 1);

    private int Count => (int)BinaryPrimitives.ReadUInt32LittleEndian(_bytes.Span[8..]);

    /// <summary>Reads a packed batch that fills <paramref name="bytes"/>; false if the bytes are not a packed batch.</summary>
    public static bool TryRead(ReadOnlyMemory<byte> bytes, out PackedBatch batch)
    {
        var span = bytes.Span;
        batch = new PackedBatch(bytes);
        return span.Length >= TableOffset && span[0] == PackedKind && span[1] == PackedVersion
            && BinaryPrimitives.ReadUInt32LittleEndian(span[4..]) == (uint)span.Length
            && BinaryPrimitives.ReadUInt32LittleEndian(span[8..]) <= (uint)(span.Length - TableOffset) / (EntryBytes + RecordHeaderBytes)
            && batch.First > 0 && batch.First <= batch.Last;
    }

    /// <summary>Rebuilds record batches, one for each run of consecutive sequences with the same timestamp. Their producer is no longer known.</summary>
    public RecordBatch[] Unpack()
    {
        var batches = new List<RecordBatch>(Count);
        var records = _bytes.Span[(TableOffset + (Count * EntryBytes))..];
        var target = GC.AllocateUninitializedArray<byte>(records.Length + (Count * HeaderBytes));
        for (var (place, start) = (0, 0); place < Count;)
        {
            var (first, timestamp, end) = (SequenceAt(place), TimestampAt(place), start + HeaderBytes);
            var (count, accounted) = (0, 0U);
            for (; place < Count && SequenceAt(place) == first + (ulong)count && TimestampAt(place) == timestamp; place++, count++)
            {
                var length = (int)BinaryPrimitives.ReadUInt32LittleEndian(records);
                accounted += Accounting.SizeOf(new Record(records[..length], (first & ~UncountedMark) + (ulong)count, timestamp), channelNameBytes: 0);
                records[..length].CopyTo(target.AsSpan(end));
                records = records[length..];
                end += length;
            }

            var batch = target.AsMemory(start, end - start);
            WriteHeader(batch.Span, count, first & ~UncountedMark, timestamp, first < UncountedMark ? accounted : 0);
            batches.Add(new RecordBatch(batch));
            start = end;
        }

        return [.. batches];
    }

    /// <summary>Writes a packed batch from records in sequence order; <paramref name="table"/> holds the sequence and time of each record.</summary>
    internal static void Write(
        Span<byte> target, ulong first, ulong last, List<(ulong Sequence, long Timestamp, bool IsCounted)> table, ReadOnlySpan<byte> records)
    {
        target[..TableOffset].Clear();
        (target[0], target[1]) = (PackedKind, PackedVersion);
        BinaryPrimitives.WriteUInt32LittleEndian(target[4..], (uint)target.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], (uint)table.Count);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], first);
        BinaryPrimitives.WriteUInt64LittleEndian(target[24..], last);
        target = target[TableOffset..];
        foreach (var (sequence, timestamp, isCounted) in table)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(target, isCounted ? sequence : sequence | UncountedMark);
            BinaryPrimitives.WriteInt64LittleEndian(target[8..], timestamp);
            target = target[EntryBytes..];
        }

        records.CopyTo(target);
    }

    internal static int Measure(int count, int recordBytes) => TableOffset + (count * EntryBytes) + recordBytes;

    private static void WriteHeader(Span<byte> batch, int count, ulong first, long timestamp, uint accounted)
    {
        batch[..HeaderBytes].Clear();
        (batch[0], batch[1]) = (Kind, FormatVersion);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[LengthOffset..], (uint)batch.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[CountOffset..], (uint)count);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[BaseSequenceOffset..], first);
        BinaryPrimitives.WriteInt64LittleEndian(batch[TimestampOffset..], timestamp);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[AccountedBytesOffset..], accounted);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[HeaderCrcOffset..], RecordBatch.HeaderCrc(batch));
    }

    private ulong SequenceAt(int place) => BinaryPrimitives.ReadUInt64LittleEndian(_bytes.Span[(TableOffset + (place * EntryBytes))..]);

    private long TimestampAt(int place) => BinaryPrimitives.ReadInt64LittleEndian(_bytes.Span[(TableOffset + (place * EntryBytes) + 8)..]);
}
