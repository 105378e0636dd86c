using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Streams;

/// <summary>Reads single messages of a channel by their sequences; consecutive messages need no seek. One thread at a time.</summary>
/// <param name="reader">Reads the batches.</param>
/// <param name="keptBytes">Bytes of the latest batches that are kept, for a caller that goes back and forth. Not with a reader that scans.</param>
internal sealed class RecordReader(IBatchReader reader, int keptBytes = 0) : IDisposable
{
    private const int MaxKept = 32;

    private readonly Queue<RecordBatch>? _kept = keptBytes > 0 ? new() : null;
    private int _keptLength;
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

    /// <summary>Lets go of the batches that are kept.</summary>
    public void Forget()
    {
        _kept?.Clear();
        _keptLength = 0;
    }

    public void Dispose() => reader.Dispose();

    private bool TryLoad(ulong sequence, out RecordBatch batch)
    {
        _batch = null;
        if (!TryFindKept(sequence, out batch) && !TryFetch(sequence, out batch))
        {
            return false;
        }

        (_batch, _offset, _next) = (batch, 0, batch.BaseSequence);
        return true;
    }

    private bool TryFindKept(ulong sequence, out RecordBatch batch)
    {
        batch = default;
        if (_kept is null)
        {
            return false;
        }

        foreach (var kept in _kept)
        {
            if (kept.BaseSequence <= sequence && sequence <= kept.LastSequence)
            {
                batch = kept;
                return true;
            }
        }

        return false;
    }

    private bool TryFetch(ulong sequence, out RecordBatch batch)
    {
        if (reader.NextSequence != sequence)
        {
            reader.Seek(sequence);
        }

        if (!reader.TryRead(out batch) || batch.BaseSequence > sequence || batch.LastSequence < sequence)
        {
            return false;
        }

        if (_kept is { } kept)
        {
            kept.Enqueue(batch);
            for (_keptLength += batch.Bytes.Length; _keptLength > keptBytes || kept.Count > MaxKept;)
            {
                _keptLength -= kept.Dequeue().Bytes.Length;
            }
        }

        return true;
    }
}
