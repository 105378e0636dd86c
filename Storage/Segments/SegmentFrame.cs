using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>Content of one frame of a segment: a batch as its leader stamped it or, in a compacted segment, what is left of several.</summary>
internal readonly struct SegmentFrame
{
    private readonly RecordBatch _batch;
    private readonly PackedBatch? _packed;

    private SegmentFrame(RecordBatch batch) => _batch = batch;

    private SegmentFrame(PackedBatch packed) => _packed = packed;

    /// <summary>First sequence that the frame covers. Frames follow each other without gaps.</summary>
    public ulong First => _packed?.First ?? _batch.BaseSequence;

    public ulong Last => _packed?.Last ?? _batch.LastSequence;

    public long FirstTimestamp => _packed?.FirstTimestamp ?? _batch.Timestamp;

    public long LastTimestamp => _packed?.LastTimestamp ?? _batch.Timestamp;

    /// <summary>Whether the frame holds a single unpacked batch, <see cref="Batch"/>.</summary>
    public bool IsBatch => _packed is null;

    public RecordBatch Batch => _batch;

    /// <summary>All batches; none where everything was deleted.</summary>
    public RecordBatch[] Unpack() => _packed?.Unpack() ?? [_batch];

    /// <summary>Parses a frame's content. Returns null on success, otherwise a description of the error.</summary>
    public static string? TryRead(ReadOnlyMemory<byte> bytes, SegmentKey key, out SegmentFrame frame)
    {
        if (key.Generation != 0)
        {
            var isPacked = PackedBatch.TryRead(bytes, out var packed);
            frame = new SegmentFrame(packed);
            return isPacked ? null : "a frame does not hold a packed batch";
        }

        var error = RecordBatch.TryRead(bytes, out var batch);
        frame = new SegmentFrame(batch);
        return error == RecordBatchError.None ? null : $"a frame does not hold a batch: {error}";
    }
}
