using System.Buffers.Binary;
using static Bayou.Records.RecordBatchLayout;

namespace Bayou.Records;

/// <summary>Fields that are written into a batch after it was built. Only the header changes.</summary>
public static class RecordBatchStamp
{
    /// <summary>
    /// Updates how many batches of the same producer are in flight ahead of <paramref name="batch"/>, before it is resent. Pass a copy of the bytes sent
    /// earlier: a leader may still hold the originals.
    /// </summary>
    public static void SetAhead(Memory<byte> batch, uint ahead)
    {
        var header = batch.Span[..HeaderBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(header[AheadOffset..], ahead);
        BinaryPrimitives.WriteUInt32LittleEndian(header[HeaderCrcOffset..], RecordBatch.HeaderCrc(header));
    }

    /// <summary>
    /// Makes an unstamped batch a <see cref="RecordBatch.IsSeries">series</see>. The mark is in a field that every leader overwrites, so no log ever has it.
    /// </summary>
    public static void MarkSeries(Memory<byte> batch) => Apply(batch, baseSequence: 0, timestamp: 0, SeriesTerm, accountedBytes: 0);

    /// <summary>Writes the leader's fields and the header's checksum into <paramref name="batch"/>, which must be a checked batch.</summary>
    public static void Apply(Memory<byte> batch, ulong baseSequence, long timestamp, ulong term, uint accountedBytes, ushort idSeconds = 0)
    {
        var header = batch.Span[..HeaderBytes];
        BinaryPrimitives.WriteUInt16LittleEndian(header[IdSecondsOffset..], idSeconds);
        BinaryPrimitives.WriteUInt64LittleEndian(header[BaseSequenceOffset..], baseSequence);
        BinaryPrimitives.WriteInt64LittleEndian(header[TimestampOffset..], timestamp);
        BinaryPrimitives.WriteUInt64LittleEndian(header[TermOffset..], term);
        BinaryPrimitives.WriteUInt32LittleEndian(header[AccountedBytesOffset..], accountedBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(header[HeaderCrcOffset..], RecordBatch.HeaderCrc(header));
    }
}
