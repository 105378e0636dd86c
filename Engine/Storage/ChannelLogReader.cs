using Bayou.Records;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>
/// A cursor over a channel. Recent batches come from memory, older ones from the segments, chunk by chunk. One thread at a time uses it; appends and trims
/// may run concurrently.
/// </summary>
public sealed class ChannelLogReader : IBatchReader
{
    private const int RunLength = 64;

    /// <summary>Distance in sequences up to which reading forward is faster than a search.</summary>
    private const int NearBy = 256;

    private readonly ChannelLog _log;
    private readonly SegmentServices _services;
    private readonly SegmentCursor _cursor;
    private readonly bool _withTrimmed;

    /// <summary>Grows up to <see cref="RunLength"/> with its use, since most readers wait for single batches.</summary>
    private RecordBatch[] _recent = [];
    private RecordBatch[] _run = [];

    /// <summary>Last sequence covered by the packed frame that the current run came from; 0 for any other run.</summary>
    private ulong _runLast;
    private int _runAt;
    private int _runCount;
    private ChannelSegment? _segment;
    private ulong _wanted = 1;
    private bool _isDisposed;

    internal ChannelLogReader(ChannelLog log, SegmentServices services, bool reusesChunks = false, bool withTrimmed = false)
    {
        _log = log;
        _withTrimmed = withTrimmed;
        _services = services;
        _cursor = new SegmentCursor(services.Files.Read, services.Options.ReadChunkBytes, reusesChunks);
    }

    /// <inheritdoc/>
    public ulong NextSequence => _wanted;

    /// <inheritdoc/>
    public void Seek(ulong sequence)
    {
        // The run may still hold batches that have been trimmed meanwhile.
        if (sequence <= _wanted || (sequence > _runLast && sequence - _wanted > NearBy) || sequence < _log.FirstSequence)
        {
            (_runAt, _runCount, _runLast, _segment) = (0, 0, 0, null);
        }

        _wanted = sequence;
    }

    /// <inheritdoc/>
    /// <exception cref="StorageCorruptException">The bytes on disk are damaged.</exception>
    public bool TryRead(out RecordBatch batch)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        while (true)
        {
            if (TryNext(out batch))
            {
                if (batch.LastSequence < _wanted)
                {
                    continue;
                }

                _wanted = batch.LastSequence + 1;
                if (batch.IsGap)
                {
                    continue;
                }

                return true;
            }

            if (!Advance())
            {
                return false;
            }
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        Seek(_wanted);
    }

    private bool TryNext(out RecordBatch batch)
    {
        if (_runAt < _runCount)
        {
            batch = _run[_runAt];
            _run[_runAt++] = default;
            return true;
        }

        batch = default;
        _wanted = Math.Max(_wanted, _runLast + 1);
        if (_segment is null)
        {
            return false;
        }

        try
        {
            // Frames before the wanted message are passed over without expanding them.
            SegmentFrame frame;
            long offset;
            do
            {
                if (!_cursor.TryNext(out frame, out offset))
                {
                    return false;
                }
            }
            while (frame.Last < _wanted);

            // Frames cover the sequences without gaps, so a missing frame is damage even if the following frames are intact.
            if (frame.First > _wanted)
            {
                throw new StorageCorruptException(_segment.Key.Path, offset, $"message {_wanted} should be here, and {frame.First} is");
            }

            if (frame.IsBatch)
            {
                batch = frame.Expand(_segment.Key, offset);
                return true;
            }

            (_run, _runAt, _runLast) = (frame.Unpack(_segment.Key, offset), 0, frame.Last);
            _runCount = _run.Length;
        }
        catch (StorageCorruptException e)
        {
            if (_log.NoteFault(_segment, e))
            {
                throw;
            }

            // Trimmed or replaced while it was read.
            _segment = null;
            return false;
        }

        return TryNext(out batch);
    }

    private bool Advance()
    {
        var before = _segment;
        if (_recent.Length < RunLength && _runCount >= _recent.Length)
        {
            _recent = new RecordBatch[_recent.Length == 0 ? 2 : RunLength];
        }

        var step = _log.Step(ref _wanted, _recent, before, _cursor.Offset, _withTrimmed);
        (_run, _runAt, _runCount, _runLast) = (_recent, 0, step.RunCount, 0);
        _segment = step.Segment;
        if (_segment is not null && _segment == before && step.Offset >= step.Limit)
        {
            throw new StorageCorruptException(_segment.Key.Path, step.Offset, $"the segment ends before message {_wanted}, which it should hold");
        }

        if (_segment is null)
        {
            return _runCount > 0;
        }

        try
        {
            var offset = step.Offset == ReadStep.AskFooter
                ? FooterReader.Find(_services.Files, _segment.Key, step.Limit).OffsetOf(_wanted)
                : step.Offset;
            _cursor.Open(_segment.Key, offset, step.Limit);
        }
        catch (StorageCorruptException e)
        {
            if (_log.NoteFault(_segment, e))
            {
                throw;
            }

            _segment = null;
        }

        return true;
    }
}
