using System.Buffers;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>
/// Keeps an index beside each sealed segment, so that the log's owner need not read the messages to learn what it wants to know about them. The owner decides
/// what an index says. Each replica writes its own, in the background; an index is never replicated and no checkpoint names it.
/// </summary>
public sealed partial class ChannelLog
{
    private Func<SegmentInfo, ReadOnlyMemory<byte>[]?>? _makeIndex;

    /// <summary>Whether the index files of earlier runs have been looked for.</summary>
    private bool _knowsIndexes;

    /// <summary>Starts indexing. <paramref name="makeIndex"/> reads a segment, on a thread of the store, and returns its index in parts, or null.</summary>
    public void KeepIndexes(Func<SegmentInfo, ReadOnlyMemory<byte>[]?> makeIndex)
    {
        lock (_gate)
        {
            _makeIndex = makeIndex;
            WantIndexes();
        }
    }

    /// <summary>
    /// Splits the sequences from <paramref name="first"/> to <paramref name="last"/> into ranges, oldest first. A range comes with one part of its segment's
    /// index, which is valid until the next range is asked for, or with null if its messages have to be read. Any thread.
    /// </summary>
    public IEnumerable<(ulong First, ulong Last, ReadOnlyMemory<byte>? Index)> ReadIndexes(ulong first, ulong last, int part)
    {
        List<(ChannelSegment Segment, SegmentInfo Info)> candidates;
        lock (_gate)
        {
            candidates =
            [
                .. _segments.Skip(SegmentOf(first)).TakeWhile(segment => segment.Key.First <= last)
                    .Where(segment => segment.Last >= first && CanIndex(segment)).Select(static segment => (segment, segment.ToInfo())),
            ];
        }

        var buffer = new ArrayBufferWriter<byte>();
        foreach (var (segment, info) in candidates)
        {
            if (!IndexFile.TryRead(_services.Disk, segment.Key.IndexPath, info.Hash, part, buffer))
            {
                IndexAgain(segment);
                continue;
            }

            if (first < info.First)
            {
                yield return (first, info.First - 1, null);
            }

            yield return (Math.Max(first, info.First), Math.Min(last, info.Last), buffer.WrittenMemory);
            first = info.Last + 1;
        }

        if (first <= last)
        {
            yield return (first, last, null);
        }
    }

    /// <summary>How many sealed segments wait for their index.</summary>
    internal int CountUnindexed()
    {
        lock (_gate)
        {
            FindIndexes();
            return _segments.Count(LacksIndex);
        }
    }

    /// <summary>Writes the index of the newest sealed segment that has none, and returns the segment's bytes; 0 if there is none. One call at a time.</summary>
    internal long IndexNext()
    {
        ChannelSegment? segment;
        SegmentInfo info;
        lock (_gate)
        {
            if ((segment = _segments.FindLast(LacksIndex)) is null)
            {
                return 0;
            }

            (segment.HasIndexFile, info) = (true, segment.ToInfo());
        }

        try
        {
            var parts = _makeIndex!(info);
            lock (_gate)
            {
                // A segment that was removed meanwhile was not read whole, and its index would never be deleted.
                if (parts is not null && _segments.Contains(segment))
                {
                    IndexFile.Write(_services.Disk, segment.Key.IndexPath, info.Hash, parts);
                }
            }
        }
        catch (UnreadableException)
        {
            // The reader has reported the damage. The next reader that needs this index requests it again.
        }

        return info.Length;
    }

    private static bool CanIndex(ChannelSegment segment) => segment is { IsSealed: true, Fault: null } && !segment.Hash.IsZero;

    private static bool LacksIndex(ChannelSegment segment) => !segment.HasIndexFile && CanIndex(segment);

    private void IndexAgain(ChannelSegment segment)
    {
        lock (_gate)
        {
            FindIndexes();
            segment.HasIndexFile = false;
            WantIndexes();
        }
    }

    /// <summary>Under the lock: asks the store for <see cref="IndexNext"/>, after a segment was sealed or replaced.</summary>
    private void WantIndexes()
    {
        if (_makeIndex is not null && _segments is [{ IsSealed: true }, ..])
        {
            _services.IndexWanted(this);
        }
    }

    /// <summary>Under the lock, once: notes the indexes on the disk, and deletes those whose segments a version without indexes has removed.</summary>
    private void FindIndexes()
    {
        if (_knowsIndexes || _isDeleted)
        {
            return;
        }

        _knowsIndexes = true;
        var folder = SegmentKey.FolderOf(Group);
        var paths = _services.Disk.List(folder).Where(SegmentKey.IsIndex).Select(name => $"{folder}/{name}").ToHashSet(StringComparer.Ordinal);
        _segments.ForEach(segment => segment.HasIndexFile = paths.Remove(segment.Key.IndexPath));
        foreach (var path in paths.Order(StringComparer.Ordinal))
        {
            _services.Disk.Delete(path);
        }
    }
}
