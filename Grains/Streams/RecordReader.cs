using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Streams;

/// <summary>Reads single messages of a channel by their sequences; consecutive messages need no seek. One thread at a time.</summary>
internal sealed class RecordReader(IBatchReader reader) : IDisposable
{
    private RecordBatch? _batch;
    private int _offset;
    private ulong _next;

    /// <summary>Reads a message, whose bytes stay valid; false if there is no message at this sequence.</summary>
    /// <exception cref="UnreadableException">The message cannot be read now.</exception>
    public bool TryRead(ulong sequence, out Record record)
    {
        record = default;
        if (_batch is not { } batch || sequence < batch.BaseSequence || sequence > batch.LastSequence)
        {
            if (!TryLoad(sequence, out batch))
            {
                return false;
            }
        }

        if (sequence < _next)
        {
            (_offset, _next) = (0, batch.BaseSequence);
        }

        (_offset, _next) = (batch.Skip(_offset, sequence - _next), sequence + 1);
        return batch.TryReadAt(ref _offset, sequence, out record) && !record.IsSkipped;
    }

    public void Dispose() => reader.Dispose();

    private bool TryLoad(ulong sequence, out RecordBatch batch)
    {
        _batch = null;
        if (reader.NextSequence != sequence)
        {
            reader.Seek(sequence);
        }

        if (!reader.TryRead(out batch) || batch.BaseSequence > sequence || batch.LastSequence < sequence)
        {
            return false;
        }

        (_batch, _offset, _next) = (batch, 0, batch.BaseSequence);
        return true;
    }
}
