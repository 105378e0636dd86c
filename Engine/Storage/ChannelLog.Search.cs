using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>Finds the position of a sequence or a time.</summary>
public sealed partial class ChannelLog
{
    /// <inheritdoc/>
    public bool TryFindByTime(long timestampNanoseconds, out ulong sequence)
    {
        sequence = 0;
        if (!TryHintByTime(timestampNanoseconds, withTrimmed: false, out var hint))
        {
            return false;
        }

        using var reader = OpenReader();
        reader.Seek(hint);
        while (reader.TryRead(out var batch))
        {
            if (batch.Timestamp >= timestampNanoseconds)
            {
                sequence = Math.Max(batch.BaseSequence, FirstSequence);
                return true;
            }
        }

        return false;
    }

    /// <inheritdoc cref="IChannelLog.OpenTrimmed"/>
    public ChannelLogReader OpenTrimmed(long timestampNanoseconds)
    {
        var reader = new ChannelLogReader(this, _services, reusesChunks: true, withTrimmed: true);
        reader.Seek(TryHintByTime(timestampNanoseconds, withTrimmed: true, out var hint) ? hint : LastSequence + 1);
        return reader;
    }

    IBatchReader IChannelLog.OpenTrimmed(long timestampNanoseconds) => OpenTrimmed(timestampNanoseconds);

    private int SegmentOf(ulong sequence)
    {
        var (low, high) = (0, _segments.Count - 1);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _segments[middle].Last < sequence ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>
    /// Returns the index of an unsealed segment, completing it from the file after a restart. Frames after damage are not indexed, so a reader that wants
    /// them runs into the damage.
    /// </summary>
    private SparseIndex WholeIndex(ChannelSegment segment)
    {
        segment.Index ??= new SparseIndex(segment.Length);
        if (segment.Index.From > SegmentLayout.HeaderBytes)
        {
            var walk = new SegmentWalk(segment.Key, _services.Files.Read, _services.Options.ReadChunkBytes);
            if (!walk.Advance(segment.Index.From))
            {
                Mark(segment, walk.Damage!);
            }

            segment.Index.Prepend(walk.Index);
        }

        return segment.Index;
    }

    /// <summary>Finds a sequence at or shortly before the given time, from which to scan forward.</summary>
    private bool TryHintByTime(long timestamp, bool withTrimmed, out ulong sequence)
    {
        ChannelSegment segment;
        lock (_gate)
        {
            var first = sequence = withTrimmed ? OldestStored : _first;
            var index = _segments.FindIndex(candidate => candidate.LastTimestamp >= timestamp);
            if (index < 0)
            {
                return false;
            }

            segment = _segments[index];
            sequence = Math.Max(segment.Key.First, first);
            if (segment.FirstTimestamp >= timestamp || segment.Written == 0)
            {
                return true;
            }

            if (!segment.IsSealed)
            {
                sequence = Math.Max(sequence, WholeIndex(segment).SequenceBefore(timestamp));
                return true;
            }
        }

        try
        {
            var footer = FooterReader.Find(_services.Files, segment.Key, segment.Length);
            sequence = Math.Max(sequence, footer.SequenceBefore(timestamp));
            return true;
        }
        catch (StorageCorruptException e)
        {
            NoteFault(segment, e);
            throw;
        }
    }
}
