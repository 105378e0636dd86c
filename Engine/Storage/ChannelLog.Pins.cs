using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>Keeps the segments of one moment readable. Trims and compactions go on, and only the removal of the files that they give up waits.</summary>
public sealed partial class ChannelLog
{
    /// <inheritdoc/>
    public IPinnedMessages Pin()
    {
        lock (_gate)
        {
            WriteTail();
            var copy = new ChannelLog(Group, new RecoveredChannel(Manifest(), Faults: []), _services);
            if (_segments is [.., { IsSealed: false, Index: { } index }])
            {
                // Without the index, the first read would walk through the whole segment.
                copy._segments[^1].Index = index.Copy();
            }

            // The folder's key too, since the channel may be deleted.
            SegmentKey[] files = [.. _segments.Select(static segment => segment.Key), new SegmentKey(Group, First: 0)];
            _services.Condemned.Pin(files);
            return new PinnedSegments(copy, files, _services.Condemned);
        }
    }

    /// <summary>Reads through a second log on the same files, to which nothing is ever appended.</summary>
    private sealed class PinnedSegments(ChannelLog copy, SegmentKey[] files, CondemnedFiles condemned) : IPinnedMessages
    {
        private int _isDisposed;

        public bool KeepsSpace => condemned.HasAnyOf(files);

        public IBatchReader OpenReader() => copy.OpenReader();

        public IBatchReader OpenTrimmed(long timestampNanoseconds) => copy.OpenTrimmed(timestampNanoseconds);

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
            {
                condemned.Unpin(files);
            }
        }
    }
}
