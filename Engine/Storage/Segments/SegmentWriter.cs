using System.Buffers;
using System.IO.Hashing;
using Bayou.Records;
using static Bayou.Storage.Segments.SegmentLayout;

namespace Bayou.Storage.Segments;

/// <summary>
/// Writes frames to the active segment of one channel and seals it. Nothing is synced here, since the journal holds the data until the next checkpoint.
/// Guarded by the channel's lock.
/// </summary>
internal sealed class SegmentWriter(OpenFiles files, int chunkBytes)
{
    private XxHash128? _hash;
    private long _hashed;

    /// <summary>Whether the channel has had bursts. It then fills its segments, however small their first write is.</summary>
    public bool HasBursts { get; set; }

    /// <summary>Writes the last <paramref name="count"/> batches of the ring.</summary>
    public void Write(ChannelSegment segment, TailRing tail, int count)
    {
        var bytes = (int)(segment.Length - Math.Max(segment.Written, 0));
        var buffer = ArrayPool<byte>.Shared.Rent(bytes);
        try
        {
            var frames = buffer.AsSpan(0, bytes);
            if (segment.Written == 0)
            {
                WriteHeader(frames, segment.Key);
                frames = frames[HeaderBytes..];
            }

            for (var i = tail.Count - count; i < tail.Count; i++)
            {
                var batch = tail[i];
                var length = FrameHeaderBytes + batch.Stored.Length;
                WriteFrame(frames[..length], segment.Key, batch.Offset, batch.LogIndex, batch.Stored.Span);
                frames = frames[length..];
            }

            if (!frames.IsEmpty)
            {
                throw new InvalidOperationException("The batches in memory are not those the segment lacks.");
            }

            Write(segment, buffer.AsSpan(0, bytes));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Writes the batches that the segment lacks, with consecutive log indexes.</summary>
    public void Write(ChannelSegment segment, ReadOnlySpan<RecordBatch> batches, ulong logIndex)
    {
        var bytes = (int)(segment.Length - segment.Written);
        var buffer = ArrayPool<byte>.Shared.Rent(bytes);
        try
        {
            var at = 0;
            if (segment.Written == 0)
            {
                WriteHeader(buffer, segment.Key);
                at = HeaderBytes;
            }

            foreach (ref readonly var batch in batches)
            {
                var length = FrameHeaderBytes + batch.Bytes.Length;
                WriteFrame(buffer.AsSpan(at, length), segment.Key, segment.Written + at, logIndex++, batch.Bytes.Span);
                at += length;
            }

            HasBursts = true;
            Write(segment, buffer.AsSpan(0, bytes));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Moves the end of a fully written segment past a frame that is in the file already.</summary>
    public void AdvanceOver(ChannelSegment segment, in FrameReference frame, ReadOnlySpan<byte> batch)
    {
        Span<byte> header = stackalloc byte[FrameHeaderBytes];
        WriteFrameHeader(header, batch.Length, frame.LogIndex, frame.Crc);
        Advance(segment, header);
        Advance(segment, batch);
    }

    /// <summary>
    /// Seals a fully written segment by adding its footer. A segment that was not hashed while it was written is read again and checked. If it is damaged,
    /// the damage is returned and no footer is written, so that nothing vouches for the damaged bytes.
    /// </summary>
    public StorageCorruptException? Seal(ChannelSegment segment)
    {
        var index = segment.Index;
        if (_hash is not null && _hashed == segment.Length)
        {
            segment.Hash = Hash128.Of(_hash);
        }
        else
        {
            var walk = new SegmentWalk(segment.Key, files.Read, chunkBytes);
            if (!walk.Advance(segment.Length))
            {
                return walk.Damage;
            }

            (segment.Hash, index) = (walk.Hash, walk.Index);
        }

        Forget();
        segment.IsSealed = true;
        segment.Index = null;
        using var rental = files.Rent(segment.Key);
        var footer = SegmentFooter.Encode(segment.Key, segment.ToInfo(), index!);
        rental.File.Write(footer, segment.Length);
        if (rental.File.Length > segment.Length + footer.Length)
        {
            // Readers find the trailer at the end of the file. What lies behind it are early frames that were never committed.
            rental.File.SetLength(segment.Length + footer.Length);
        }

        return null;
    }

    /// <summary>Drops the running hash, because the active segment has changed.</summary>
    public void Forget()
    {
        _hash = null;
        _hashed = 0;
    }

    private void Write(ChannelSegment segment, ReadOnlySpan<byte> bytes)
    {
        // The file may be longer, and is not cut: the journal may refer to early frames there.
        using var rental = files.Rent(segment.Key, create: segment.Written == 0 || segment.Fault is not null);
        rental.File.Write(bytes, segment.Written);

        // Small channels never get a hasher; the whole segment is hashed from the file when it is sealed.
        if (segment.Written == 0)
        {
            _hash = HasBursts || bytes.Length >= chunkBytes ? new XxHash128() : null;
            _hashed = 0;
        }

        Advance(segment, bytes);
    }

    private void Advance(ChannelSegment segment, ReadOnlySpan<byte> bytes)
    {
        if (_hash is not null && _hashed == segment.Written)
        {
            _hash.Append(bytes);
            _hashed += bytes.Length;
        }

        segment.Written += bytes.Length;
    }
}
