using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Sends messages of a channel to one receiver, as they are stored. Sequences without a message, or with one that <paramref name="isDeleted"/>, are dropped.
/// No batch is kept once the next one is read.
/// </summary>
internal sealed class DeliverySender(IBatchReader reader, Func<ulong, bool> isDeleted, IDeliveryWriter writer) : IDisposable
{
    /// <summary>Bytes written before each flush: enough to make the flush worthwhile, few enough to interleave with other receivers.</summary>
    private const int TargetBytes = 48 * 1024;

    /// <summary>Bytes counted for each message in addition to its content.</summary>
    private const int OverheadBytes = 28;

    private RecordBatch? _batch;
    private int _sentBytes;
    private bool _isRefused;

    /// <summary>Sends the next messages, and waits until the receiver has room for more; null if there is nothing to send.</summary>
    public async ValueTask<DeliveryOutcome?> SendAsync(IOutgoing outgoing) => TryWrite(outgoing) ? await writer.FlushAsync() : null;

    public void Dispose() => reader.Dispose();

    private bool TryWrite(IOutgoing outgoing)
    {
        (_sentBytes, _isRefused) = (0, false);
        try
        {
            while (_sentBytes < TargetBytes && !_isRefused && outgoing.TryPeek(out var sequence, out var redeliveryCount))
            {
                if (TryLocate(sequence, out var batch))
                {
                    WriteFrom(batch, outgoing, sequence, redeliveryCount);
                }
                else
                {
                    outgoing.Drop();
                }
            }
        }
        catch (UnreadableException) when (_sentBytes > 0)
        {
            // Flush the messages already written. The next call fails at the same message with nothing written, and throws.
        }

        return _sentBytes > 0 || _isRefused;
    }

    /// <summary>Whether a message is not for subscribers: one that waits for its time, or a letter that was sent again for a consumer.</summary>
    public static bool IsWithheld(in Record record) => !record.Headers.IsEmpty
        && (MessageSchedule.IsDelayed(record) || DeadLetterHeaders.IsResent(record) || DeadLetterHeaders.IsResentJob(record));

    /// <summary>Writes the next message, and those that follow it in the same batch.</summary>
    private void WriteFrom(in RecordBatch batch, IOutgoing outgoing, ulong sequence, uint redeliveryCount)
    {
        foreach (var record in batch.From(sequence))
        {
            if (record.Sequence < sequence)
            {
                continue;
            }

            if (record.IsSkipped || isDeleted(sequence) || IsWithheld(record))
            {
                outgoing.Drop();
            }
            else if (writer.TryWrite(record, redeliveryCount))
            {
                outgoing.Take();
                _sentBytes += OverheadBytes + record.ReplyTo.Length + record.Payload.Length;
            }
            else
            {
                _isRefused = true;
                return;
            }

            if (_sentBytes >= TargetBytes || !outgoing.TryPeek(out sequence, out redeliveryCount) || sequence <= record.Sequence)
            {
                return;
            }
        }
    }

    private bool TryLocate(ulong sequence, out RecordBatch batch)
    {
        if (_batch is { } current && current.BaseSequence <= sequence && sequence <= current.LastSequence)
        {
            batch = current;
            return true;
        }

        // Each sequence of a gap would cost a read.
        if (_batch is null && isDeleted(sequence))
        {
            batch = default;
            return false;
        }

        if (_batch is not { } previous || sequence != previous.LastSequence + 1)
        {
            reader.Seek(sequence);
        }

        _batch = null;
        if (!reader.TryRead(out batch) || batch.BaseSequence > sequence || batch.LastSequence < sequence)
        {
            return false;
        }

        _batch = batch;
        return true;
    }
}

/// <summary>Messages for a receiver, one sequence after the other.</summary>
internal interface IOutgoing
{
    /// <summary>The next sequence; it stays next until it is taken or dropped.</summary>
    bool TryPeek(out ulong sequence, out uint redeliveryCount);

    /// <summary>Marks the next message as sent.</summary>
    void Take();

    /// <summary>Drops the message, which does not exist.</summary>
    void Drop();
}
