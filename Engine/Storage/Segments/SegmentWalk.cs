using System.IO.Hashing;

namespace Bayou.Storage.Segments;

/// <summary>
/// Walks the frames of one segment, a piece at a time. Checks that each frame is intact and follows the previous one, and gathers the data for the footer
/// and the manifest.
/// </summary>
internal sealed class SegmentWalk
{
    private readonly SegmentKey _key;
    private readonly SegmentCursor _cursor;
    private readonly XxHash128 _hash = new();
    private ulong? _next;

    /// <summary>Starts at <paramref name="from"/>, a frame's offset or 0. The hash is only meaningful for a walk from 0.</summary>
    public SegmentWalk(SegmentKey key, SegmentReader read, int chunkBytes, long from = 0)
    {
        _key = key;
        _cursor = new SegmentCursor(read, chunkBytes);
        WholeBytes = from;
        if (from == 0)
        {
            _next = key.First;
            Span<byte> header = stackalloc byte[SegmentLayout.HeaderBytes];
            SegmentLayout.WriteHeader(header, key);
            _hash.Append(header);
        }
    }

    /// <summary>Everything before this offset was found whole.</summary>
    public long WholeBytes { get; private set; }

    /// <summary>Why the walk cannot go on; null while it can.</summary>
    public StorageCorruptException? Damage { get; private set; }

    public SparseIndex Index { get; } = new(SegmentLayout.HeaderBytes);

    public ulong Last { get; private set; }

    public long FirstTimestamp { get; private set; }

    public long LastTimestamp { get; private set; }

    public ulong LastLogIndex { get; private set; }

    /// <inheritdoc cref="SegmentInfo.SavedBytes"/>
    public long SavedBytes { get; private set; }

    /// <summary>XxHash128 of what was walked.</summary>
    public Hash128 Hash => Hash128.Of(_hash);

    /// <summary>
    /// Advances towards <paramref name="limit"/>, where a frame must end, and stops after about <paramref name="budget"/> bytes. True once the limit is
    /// reached.
    /// </summary>
    public bool Advance(long limit, long budget = long.MaxValue)
    {
        var start = WholeBytes;
        _cursor.Open(_key, Math.Max(start, SegmentLayout.HeaderBytes), limit);
        try
        {
            while (Damage is null && WholeBytes - start < budget && _cursor.TryNext(out var frame, out var offset))
            {
                var logIndex = SegmentLayout.LogIndex(_cursor.Frame.Span);
                if (frame.First != (_next ?? frame.First) || frame.Last < frame.First || logIndex < LastLogIndex + (frame.IsBatch ? 1UL : 0))
                {
                    Damage = new StorageCorruptException(_key.Path, offset, $"a frame with message {frame.First} does not follow the one before");
                    break;
                }

                FirstTimestamp = offset == SegmentLayout.HeaderBytes ? frame.FirstTimestamp : FirstTimestamp;
                (Last, LastTimestamp, LastLogIndex) = (frame.Last, frame.LastTimestamp, logIndex);
                _next = Last + 1;
                SavedBytes += frame.SavedBytes;
                _hash.Append(_cursor.Frame.Span);
                Index.Add(frame.First, frame.FirstTimestamp, offset);
                WholeBytes = _cursor.Offset;
            }
        }
        catch (StorageCorruptException e)
        {
            Damage = e;

            // A damaged first frame leaves a good header.
            WholeBytes = Math.Max(WholeBytes, Math.Min(e.Offset, SegmentLayout.HeaderBytes));
        }

        return Damage is null && WholeBytes >= limit;
    }

    /// <summary>Manifest entry of the segment if it ends here.</summary>
    public SegmentInfo ToInfo(bool isSealed) =>
        new(_key.First, Last, FirstTimestamp, LastTimestamp, LastLogIndex, WholeBytes, isSealed, isSealed ? Hash : default)
        {
            Generation = _key.Generation,
            SavedBytes = SavedBytes,
        };
}
