using System.Buffers;
using Bayou.Records;
using Bayou.Storage.Segments;
using static Bayou.Storage.Segments.SegmentLayout;

namespace Bayou.Storage;

/// <summary>
/// Writes bursts once instead of twice. The journal's thread puts their frames where they will belong, behind the end of the active segment, and journals
/// only a <see cref="FrameReference"/> for each. Readers and other replicas see such an early frame only after its entry was committed and applied.
/// </summary>
public sealed partial class ChannelLog
{
    /// <summary>A group commit seldom has more writes of one channel than this, so smaller writes would not add up to a burst.</summary>
    private const int WritesPerBurst = 16;

    /// <summary>Early frames whose entries are not applied yet, oldest first; null until the first burst.</summary>
    private Queue<(ChannelSegment Segment, ulong Term, FrameReference Frame)>? _early;

    /// <summary>Whether a write is large enough for <see cref="PlanFrames"/>, and the store's format level allows references.</summary>
    public bool IsWorthPlanning(JournalWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        return _services is { Level: >= FrameReference.Level, Options.BurstBytes: > 0 and var burst } && write.EntryBytes > burst / WritesPerBurst;
    }

    /// <summary>
    /// Tells a write where the frames of its batches will lie, so that the journal may write them there. Called on the appending thread. A frame is written
    /// over whatever lies in its place, so the entries must replace none that is durable or under way, and none of them may seal a segment early.
    /// </summary>
    /// <param name="unapplied">All commands after the applied index, in order. The last ones are those of the write.</param>
    /// <param name="write">The write, which is appended next.</param>
    public void PlanFrames(ReadOnlySpan<JournalEntry> unapplied, JournalWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        ulong next;
        (ulong First, long Length, long PlainLength) segment;
        lock (_gate)
        {
            next = _last + 1;
            segment = _segments is [.., { IsSealed: false } active] ? (active.Key.First, active.Length, active.PlainLength) : (next, HeaderBytes, HeaderBytes);
        }

        foreach (ref readonly var entry in unapplied)
        {
            if (!TryReadHeader(entry.Data, out var batch) || batch.LastSequence < batch.BaseSequence)
            {
                continue;
            }

            if (batch.BaseSequence != next)
            {
                // A command has skipped sequences, which begins another segment.
                break;
            }

            if (!Fits(segment.PlainLength, FrameHeaderBytes + batch.Length))
            {
                segment = (next, HeaderBytes, HeaderBytes);
            }

            if (entry.Index >= write.Entries[0].Index)
            {
                write.Plan(this, new PlannedFrame(entry, batch.Term, segment.First, segment.Length));
            }

            segment.Length += FrameHeaderBytes + entry.Data.Length;
            segment.PlainLength += FrameHeaderBytes + batch.Length;
            next = batch.LastSequence + 1;
        }
    }

    /// <summary>
    /// Makes those planned frames durable that belong to the active segment, and gives their writes the references. A segment that has not begun yet gets none,
    /// so that no file is made for entries that may never be committed. Returns the bytes written. On the journal's thread.
    /// </summary>
    internal long WriteEarly(List<JournalWrite> writes)
    {
        if (BeginEarly(writes[0].Planned[0].Segment, writes[^1].Planned[^1].Segment) is not var (segment, rental))
        {
            return 0;
        }

        var bytes = 0L;
        using (rental)
        {
            foreach (var write in writes)
            {
                bytes += WriteFrames(write, segment, rental.File);
            }

            rental.File.Sync();
        }

        if (!segment.HasDurableName)
        {
            _services.Disk.SyncDirectory(SegmentKey.RootFolder);
            _services.Disk.SyncDirectory(SegmentKey.FolderOf(Group));
            segment.HasDurableName = true;
        }

        return bytes;
    }

    private static bool TryReadHeader(ReadOnlyMemory<byte> entry, out RecordBatchHeader header)
    {
        if (CompressedBatch.TryRead(entry, out var compressed))
        {
            header = compressed.Header;
            return true;
        }

        header = new RecordBatchHeader(entry.Span[..Math.Min(entry.Length, RecordBatch.HeaderLength)]);
        return entry.Length >= RecordBatch.HeaderLength && header.IsSound;
    }

    /// <summary>The active segment and its file, if the segment is among those planned for and its file is not about to be replaced.</summary>
    private (ChannelSegment Segment, OpenFiles.Rental Rental)? BeginEarly(ulong first, ulong last)
    {
        lock (_gate)
        {
            if (_import is not null || _isPlanning || _segments is not [.., { IsSealed: false, Fault: null } active]
                || active.Key.First < first || active.Key.First > last)
            {
                return null;
            }

            _writer.HasBursts = true;

            // This makes the file, and spares the file system a hole before the early frames.
            WriteTail();
            return (active, _services.Files.Rent(active.Key));
        }
    }

    private int WriteFrames(JournalWrite write, ChannelSegment segment, IDiskFile file)
    {
        var planned = write.Planned;
        var (start, end) = (0L, 0L);
        foreach (ref readonly var frame in planned)
        {
            if (frame.Segment == segment.Key.First)
            {
                (start, end) = (start == 0 ? frame.Offset : start, frame.Offset + FrameHeaderBytes + frame.Entry.Data.Length);
            }
        }

        if (start == 0)
        {
            return 0;
        }

        var buffer = ArrayPool<byte>.Shared.Rent((int)(end - start));
        try
        {
            foreach (ref readonly var frame in planned)
            {
                if (frame.Segment == segment.Key.First)
                {
                    var entry = frame.Entry;
                    var bytes = buffer.AsSpan((int)(frame.Offset - start), FrameHeaderBytes + entry.Data.Length);
                    WriteFrame(bytes, segment.Key, frame.Offset, entry.Index, entry.Data.Span);
                    var reference = new FrameReference(entry.Index, frame.Segment, frame.Offset, entry.Data.Length, StoredCrc(bytes));
                    write.Refer(reference);
                    NoteEarly(segment, frame.Term, reference);
                }
            }

            file.Write(buffer.AsSpan(0, (int)(end - start)), start);
            return (int)(end - start);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private void NoteEarly(ChannelSegment segment, ulong term, in FrameReference frame)
    {
        lock (_gate)
        {
            if (_early is null || (_early.TryPeek(out var oldest) && oldest.Term != term))
            {
                // This frame is another leader's, and may destroy the noted ones. They are forgotten, and written again if they are applied.
                _early = new();
            }

            _early.Enqueue((segment, term, frame));
        }
    }

    /// <summary>Finds the early frame of the batch that is appended next. The term tells its entry from a replaced one with the same index.</summary>
    private FrameReference? TakeEarly(ChannelSegment segment, ulong logIndex, ulong term)
    {
        while (_early is not null && _early.TryPeek(out var early) && early.Frame.LogIndex <= logIndex)
        {
            _early.Dequeue();
            if (early.Segment == segment && early.Term == term && early.Frame.LogIndex == logIndex && early.Frame.Offset == segment.Length)
            {
                return early.Frame;
            }
        }

        return null;
    }
}
