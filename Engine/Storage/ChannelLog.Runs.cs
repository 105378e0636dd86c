using Bayou.Records;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>Appends many batches at once for an import, which has one for each message and no reader that they would be cached for.</summary>
public sealed partial class ChannelLog
{
    /// <summary>Writes the bytes that an <see cref="Append(in RecordBatch, ulong)"/> of each batch would, and keeps no reference to them.</summary>
    internal void AppendRun(ReadOnlySpan<RecordBatch> batches, ulong logIndex)
    {
        lock (_gate)
        {
            _services.Tails.Remove(ClearTail());
            while (!batches.IsEmpty)
            {
                RequireNext(batches[0], logIndex);
                var segment = ActiveFor(SegmentLayout.FrameHeaderBytes + batches[0].Bytes.Length, batches[0].BaseSequence, batches[0].Timestamp);
                var count = 0;
                for (; count < batches.Length && Fits(segment.PlainLength, SegmentLayout.FrameHeaderBytes + batches[count].Bytes.Length); count++)
                {
                    RequireNext(batches[count], logIndex + (ulong)count);
                    Extend(segment, batches[count], logIndex + (ulong)count, batches[count].Bytes.Length);
                }

                _writer.Write(segment, batches[..count], logIndex);
                batches = batches[count..];
                logIndex += (ulong)count;
            }
        }
    }
}
