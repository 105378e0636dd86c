using System.Buffers;
using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Grains.Backups;

/// <summary>
/// Follows the batches of one channel into or out of a backup, so that each sequence comes once and none is missing. Two reads can overlap, since a compaction
/// gives the same messages other batch borders. Backups of earlier versions have such overlaps.
/// </summary>
/// <param name="channel">The channel's name.</param>
internal sealed class BatchOrder(string channel)
{
    private readonly List<SequenceRange> _runs = [];

    /// <summary>The sequences that have come so far, in ascending order.</summary>
    public IReadOnlyList<SequenceRange> Runs => _runs;

    /// <summary>The sequence after the last one that has come.</summary>
    public ulong Next => _runs.Count == 0 ? 1 : _runs[^1].Last + 1;

    /// <summary>Takes the next batches, and returns them without the sequences that came before or lie beyond <paramref name="last"/>.</summary>
    /// <exception cref="IOException">The bytes are no sound batches.</exception>
    public ReadOnlyMemory<byte> Take(ReadOnlyMemory<byte> batches, ulong last = ulong.MaxValue)
    {
        ArrayBufferWriter<byte>? cut = null;
        for (var offset = 0; offset < batches.Length;)
        {
            var batch = Read(batches[offset..]);
            var wanted = new SequenceRange(Math.Max(batch.BaseSequence, Next), Math.Min(batch.LastSequence, last));
            if (wanted == new SequenceRange(batch.BaseSequence, batch.LastSequence))
            {
                cut?.Write(batch.Bytes.Span);
            }
            else
            {
                if (cut is null)
                {
                    cut = new ArrayBufferWriter<byte>(batches.Length);
                    cut.Write(batches.Span[..offset]);
                }

                if (wanted.First <= wanted.Last)
                {
                    cut.Write(batch.Slice(wanted.First, wanted.Last, Encoding.UTF8.GetByteCount(channel)).Bytes.Span);
                }
            }

            Note(wanted);
            offset += batch.Bytes.Length;
        }

        return cut?.WrittenMemory ?? batches;
    }

    /// <summary>Notes sequences whose batches are known to be sound.</summary>
    public void Note(SequenceRange run)
    {
        if (run.First > run.Last || run.Last < Next)
        {
            return;
        }

        if (_runs.Count > 0 && run.First <= Next)
        {
            _runs[^1] = new SequenceRange(_runs[^1].First, run.Last);
        }
        else
        {
            _runs.Add(run);
        }
    }

    /// <summary>How many of the messages that a state counts have not come.</summary>
    public ulong CountMissing(ChannelStateMachine state)
    {
        var (missing, next) = (0UL, 1UL);
        foreach (var run in _runs)
        {
            missing += state.CountMessages(next, run.First - 1);
            next = run.Last + 1;
        }

        return missing + state.CountMessages(next, state.LastSequence);
    }

    /// <exception cref="IOException">The state counts a message that has not come.</exception>
    public void RequireAll(ChannelStateMachine state)
    {
        if (CountMissing(state) is > 0 and var missing)
        {
            throw new IOException($"The backup lacks {missing} of the {state.MessageCount} messages of {new ChannelName(channel).Described}.");
        }
    }

    private RecordBatch Read(ReadOnlyMemory<byte> bytes)
    {
        var error = RecordBatch.TryRead(bytes, out var batch);
        error = error == RecordBatchError.None ? batch.Verify() : error;
        return error == RecordBatchError.None && batch is { Count: > 0, BaseSequence: > 0 }
            ? batch
            : throw new IOException($"The backup has damaged messages of {new ChannelName(channel).Described} after sequence {Next - 1}.");
    }
}
