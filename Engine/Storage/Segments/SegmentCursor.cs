using static Bayou.Storage.Segments.SegmentLayout;

namespace Bayou.Storage.Segments;

/// <summary>
/// Walks the frames of one segment, a chunk at a time. Every chunk is a new array: batches are slices of it and keep it alive. With
/// <paramref name="reusesChunks"/> the array is reused, so the reader must let go of each batch before it takes the next one.
/// </summary>
internal sealed class SegmentCursor(SegmentReader read, int chunkBytes, bool reusesChunks = false)
{
    /// <summary>Size of a packed batch without a record.</summary>
    private const int SmallestContent = 32;

    private SegmentKey _key;
    private byte[] _chunk = [];
    private long _chunkOffset;
    private int _chunkLength;
    private long _limit;

    /// <summary>Offset of the frame that comes next.</summary>
    public long Offset { get; private set; }

    /// <summary>The last frame read, header included.</summary>
    public ReadOnlyMemory<byte> Frame { get; private set; }

    /// <summary>Goes to a frame of a segment of which <paramref name="limit"/> bytes may be read.</summary>
    public void Open(SegmentKey key, long offset, long limit)
    {
        if (key != _key || offset != Offset)
        {
            _key = key;
            _chunkOffset = Offset = offset;
            _chunkLength = 0;
        }

        _limit = limit;
    }

    /// <summary>Reads the next frame and its offset; false at the limit.</summary>
    public bool TryNext(out SegmentFrame content, out long offset)
    {
        offset = Offset;
        content = default;
        if (offset >= _limit)
        {
            return false;
        }

        var header = Bytes(FrameHeaderBytes);
        var batchBytes = BatchBytes(header.Span);
        if (batchBytes < SmallestContent || batchBytes > _limit - offset - FrameHeaderBytes)
        {
            throw Corrupt($"a frame of {batchBytes} bytes cannot be here");
        }

        var frame = Bytes(FrameHeaderBytes + (int)batchBytes);
        if (!IsFrameWhole(frame.Span, _key, offset))
        {
            throw Corrupt("a frame fails its checksum");
        }

        if (SegmentFrame.TryRead(frame[FrameHeaderBytes..], _key, out content) is { } error)
        {
            throw Corrupt(error);
        }

        Frame = frame;
        Offset += frame.Length;
        return true;
    }

    private ReadOnlyMemory<byte> Bytes(int count)
    {
        var start = (int)(Offset - _chunkOffset);
        if (start + count > _chunkLength)
        {
            Load(count);
            start = (int)(Offset - _chunkOffset);
        }

        return _chunk.AsMemory(start, count);
    }

    private void Load(int atLeast)
    {
        // At the start of the segment the header is read too, to check that this is the right file.
        var from = Offset == HeaderBytes ? 0 : Offset;
        var length = (int)Math.Min(_limit - from, Math.Max(chunkBytes, Offset - from + atLeast));
        if (Offset - from + atLeast > length)
        {
            throw Corrupt("a frame is cut off by the end of the segment");
        }

        var chunk = reusesChunks && _chunk.Length >= length ? _chunk : GC.AllocateUninitializedArray<byte>(length);
        _chunkLength = 0;
        try
        {
            length = read(_key, chunk.AsSpan(0, length), from);
        }
        catch (FileNotFoundException)
        {
            throw new StorageCorruptException(_key.Path, 0, "the file is missing");
        }

        if (from == 0 && (length < HeaderBytes || !IsHeader(chunk, _key)))
        {
            throw new StorageCorruptException(_key.Path, 0, "the header of the segment is damaged");
        }

        if (Offset - from + atLeast > length)
        {
            throw Corrupt("the file was cut: it is shorter than what was written to it");
        }

        (_chunk, _chunkOffset, _chunkLength) = (chunk, from, length);
    }

    /// <summary>Creates the exception for damage and drops the cached chunk, so that the next read sees a repaired segment.</summary>
    private StorageCorruptException Corrupt(string reason)
    {
        (_chunkOffset, _chunkLength) = (Offset, 0);
        return new(_key.Path, Offset, reason);
    }
}

/// <summary>Reads bytes of a segment, fewer than requested at its end. Throws <see cref="FileNotFoundException"/> if the file does not exist.</summary>
internal delegate int SegmentReader(SegmentKey key, Span<byte> buffer, long offset);
