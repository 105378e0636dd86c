using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>
/// Content of one frame of a segment: a batch as its leader stamped it, perhaps compressed, or, in a compacted segment, what is left of several.
/// </summary>
internal readonly struct SegmentFrame
{
    private readonly RecordBatch _batch;
    private readonly PackedBatch? _packed;
    private readonly CompressedBatch? _compressed;

    private SegmentFrame(RecordBatch batch) => _batch = batch;

    private SegmentFrame(PackedBatch packed) => _packed = packed;

    private SegmentFrame(CompressedBatch compressed) => _compressed = compressed;

    /// <summary>First sequence that the frame covers. Frames follow each other without gaps.</summary>
    public ulong First => _packed?.First ?? _compressed?.Header.BaseSequence ?? _batch.BaseSequence;

    public ulong Last => _packed?.Last ?? _compressed?.Header.LastSequence ?? _batch.LastSequence;

    public long FirstTimestamp => _packed?.FirstTimestamp ?? _compressed?.Header.Timestamp ?? _batch.Timestamp;

    public long LastTimestamp => _packed?.LastTimestamp ?? FirstTimestamp;

    /// <summary>Bytes that compression has saved.</summary>
    public int SavedBytes => _compressed is { } compressed ? compressed.Header.Length - compressed.Bytes.Length : 0;

    /// <summary>Whether the frame holds a single unpacked batch, which <see cref="Expand"/> returns.</summary>
    public bool IsBatch => _packed is null;

    /// <summary>The single batch. The frame's place is for the exception that reports damage.</summary>
    public RecordBatch Expand(SegmentKey key, long offset) => _compressed is not { } compressed ? _batch
        : compressed.TryExpand(isKept: false, out var batch) ? batch
        : throw new StorageCorruptException(key.Path, offset, "a compressed batch cannot be restored");

    /// <summary>All batches; none where everything was deleted.</summary>
    public RecordBatch[] Unpack(SegmentKey key, long offset) => _packed?.Unpack() ?? [Expand(key, offset)];

    /// <summary>Parses a frame's content. Returns null on success, otherwise a description of the error.</summary>
    public static string? TryRead(ReadOnlyMemory<byte> bytes, SegmentKey key, out SegmentFrame frame)
    {
        if (key.Generation != 0)
        {
            var isPacked = PackedBatch.TryRead(bytes, out var packed);
            frame = new SegmentFrame(packed);
            return isPacked ? null : "a frame does not hold a packed batch";
        }

        if (CompressedBatch.TryRead(bytes, out var compressed))
        {
            frame = new SegmentFrame(compressed);
            return null;
        }

        var error = RecordBatch.TryRead(bytes, out var batch);
        frame = new SegmentFrame(batch);
        return error == RecordBatchError.None ? null : $"a frame does not hold a batch: {error}";
    }
}
