using Bayou.Records;
using Bayou.Storage.Subjects;

namespace Bayou.Storage.Segments;

/// <summary>Carries out one compaction order: reads the source segments and writes their live records into one new segment.</summary>
internal sealed class Compaction : IDisposable
{
    private readonly SegmentInfo[] _sources;
    private readonly SequenceSet _dead;
    private readonly SegmentCursor _cursor;
    private readonly PackedSegmentWriter _writer;
    private int _at;

    public Compaction(SegmentServices services, GroupId group, CompactionOrder order, SegmentInfo[] sources)
    {
        (Order, _sources, _dead) = (order, sources, order.Dead);
        Key = new SegmentKey(group, order.First, order.Generation);
        _cursor = new SegmentCursor(services.Files.Read, services.Options.ReadChunkBytes);
        services.Condemned.Pardon(Key);
        _writer = new PackedSegmentWriter(services.Disk, Key, sources[^1].LastLogIndex);
        Open();
    }

    public CompactionOrder Order { get; }

    /// <summary>The new segment's file.</summary>
    public SegmentKey Key { get; }

    /// <summary>Segment that is being read.</summary>
    public SegmentInfo Source => _sources[Math.Min(_at, _sources.Length - 1)];

    /// <summary>The new segment, once it is written.</summary>
    public SegmentInfo Written { get; private set; }

    /// <summary>Reads and writes about the given number of bytes; true once the new segment is complete and durable.</summary>
    public bool Advance(long byteBudget, out long bytes)
    {
        bytes = 0;
        while (bytes < byteBudget)
        {
            if (_at == _sources.Length)
            {
                Written = _writer.Complete(Order.Last);
                return true;
            }

            if (!_cursor.TryNext(out var frame, out var offset))
            {
                _at++;
                Open();
                continue;
            }

            bytes += _cursor.Frame.Length;
            foreach (var batch in frame.Unpack(Source.KeyIn(Key.Group), offset))
            {
                bytes += Copy(batch);
            }
        }

        return false;
    }

    public void Dispose() => _writer.Dispose();

    private long Copy(in RecordBatch batch)
    {
        var written = 0L;
        foreach (var record in batch)
        {
            if (record.Sequence >= Order.Floor && !_dead.Contains(record.Sequence))
            {
                written += _writer.Add(record, isCounted: batch.AccountedBytes != 0);
            }
        }

        return written;
    }

    /// <summary>Opens the next source segment that has a live message.</summary>
    private void Open()
    {
        while (_at < _sources.Length && Math.Max(_dead.NextOutside(_sources[_at].First), Order.Floor) > _sources[_at].Last)
        {
            _at++;
        }

        if (_at < _sources.Length)
        {
            _cursor.Open(_sources[_at].KeyIn(Key.Group), SegmentLayout.HeaderBytes, _sources[_at].Length);
        }
    }
}
