using System.Buffers;
using System.IO.Hashing;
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

    /// <summary>
    /// Seals a fully written segment by adding its footer. A segment that was not hashed while it was written is read again and checked. If it is damaged,
    /// the damage is returned and no footer is written, so that nothing vouches for the damaged bytes.
    /// </summary>
    public StorageCorruptException? Seal(ChannelSegment segment)
    {
        var index = segment.Index;
        if (_hash is not null && _hashed == segment.Length)
        {
            segment.Hash = _hash.GetCurrentHashAsUInt128();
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
        rental.File.Write(SegmentFooter.Encode(segment.Key, segment.ToInfo(), index!), segment.Length);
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
        using var rental = files.Rent(segment.Key, create: segment.Written == 0 || segment.Fault is not null);
        if (rental.File.Length > segment.Written)
        {
            // Cut off bytes from before a restart. The checkpoint does not cover them, so the journal has them and they are appended again.
            rental.File.SetLength(segment.Written);
        }

        rental.File.Write(bytes, segment.Written);

        // Small channels never get a hasher; the whole segment is hashed from the file when it is sealed.
        if (segment.Written == 0)
        {
            _hash = bytes.Length >= chunkBytes ? new XxHash128() : null;
            _hashed = 0;
        }

        if (_hash is not null && _hashed == segment.Written)
        {
            _hash.Append(bytes);
            _hashed += bytes.Length;
        }

        segment.Written += bytes.Length;
    }
}
