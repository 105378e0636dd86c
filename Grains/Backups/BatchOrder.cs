using System.Buffers;
using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Records;
using Bayou.Storage.Subjects;
using Google.Protobuf;

namespace Bayou.Grains.Backups;

/// <summary>
/// Follows the batches of one channel into or out of a backup, so that each sequence comes once and none is missing. Two reads can overlap, since a compaction
/// gives the same messages other batch borders. Backups of earlier versions have such overlaps.
/// </summary>
/// <param name="channel">The channel's name.</param>
internal sealed class BatchOrder(string channel)
{
    private readonly List<SequenceRange> _runs = [];

    /// <summary>A channel of NATS Streaming that was imported counts its placeholders as messages, so only those of streams show a loss.</summary>
    private readonly bool _isStream = StreamChannels.IsStream(channel);

    /// <summary>The sequences that have come so far, in ascending order.</summary>
    public IReadOnlyList<SequenceRange> Runs => _runs;

    /// <summary>Those of the <see cref="Runs"/> that came without a message: in a gap, or as a placeholder. A bucket has millions, so this is a set.</summary>
    public SequenceSet Empty { get; private set; } = new();

    /// <summary>The sequence after the last one that has come.</summary>
    public ulong Next => _runs.Count == 0 ? 1 : _runs[^1].Last + 1;

    /// <summary>The sum of <see cref="DigestOf"/> for all that has come.</summary>
    public ulong Digest { get; private set; }

    /// <summary>
    /// Sums up the sequence, time and stored content of each message, so it needs no key. A digest of decrypted contents would let anyone with an encrypted
    /// backup test a guess. The batch must be sound, since each record's own checksum stands for its content.
    /// </summary>
    public static ulong DigestOf(in RecordBatch batch)
    {
        var digest = 0UL;
        foreach (var record in batch)
        {
            digest += record.IsSkipped ? 0 : Checksum.OfMessage(record.Sequence, record.Timestamp, record.Crc);
        }

        return digest;
    }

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
                Digest += DigestOf(batch);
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
                    var slice = batch.Slice(wanted.First, wanted.Last, Encoding.UTF8.GetByteCount(channel));
                    cut.Write(slice.Bytes.Span);
                    Digest += DigestOf(slice);
                }
            }

            NoteEmpty(batch, wanted);
            Note(wanted);
            offset += batch.Bytes.Length;
        }

        return cut?.WrittenMemory ?? batches;
    }

    /// <summary>Notes batches that are known to be sound, by their sequences and their digest.</summary>
    public void Note(IEnumerable<SequenceRange> runs, ulong digest, SequenceSet? empty = null)
    {
        Digest += digest;
        foreach (var (first, last) in empty?.Ranges() ?? [])
        {
            AddEmpty(Math.Max(first, Next), last);
        }

        foreach (var run in runs)
        {
            Note(run);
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

    /// <summary>How many of the messages that a state counts have come empty, since they were removed between the reading of the state and their own.</summary>
    public ulong CountEmpty(ChannelStateMachine state) =>
        Empty.Ranges().Aggregate(0UL, (count, run) => count + state.CountMessages(run.First, run.Last));

    /// <summary>Makes <see cref="CountEmpty"/> count only what comes from now on.</summary>
    public void ForgetEmpty() => Empty = new SequenceSet();

    /// <summary>The state as a backup has it: followed by the digest.</summary>
    public byte[] Seal(ReadOnlySpan<byte> state) => [.. state, .. new SavedDigest { Digest = Digest }.ToByteArray()];

    /// <summary>Compares what has come with the state from a backup, and returns that state. Backups of earlier versions have no digest.</summary>
    /// <exception cref="IOException">The state counts a message that has not come, or the digest differs.</exception>
    public ChannelStateMachine Compare(ReadOnlySpan<byte> saved)
    {
        var state = ChannelStateMachine.Restore(saved);
        if (CountMissing(state) is > 0 and var missing)
        {
            throw new IOException($"The backup lacks {missing} of the {state.MessageCount} messages of {new ChannelName(channel).Described}.");
        }

        return SavedDigest.Parser.WithDiscardUnknownFields(true).ParseFrom(saved) is { HasDigest: true } promised && promised.Digest != Digest
            ? throw new IOException($"The messages of {new ChannelName(channel).Described} are not those that were saved: their digest differs.")
            : state;
    }

    private void Note(SequenceRange run)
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

    private void AddEmpty(ulong first, ulong last)
    {
        if (first <= last)
        {
            Empty.Add(first, last);
        }
    }

    private void NoteEmpty(in RecordBatch batch, SequenceRange wanted)
    {
        if (batch.IsGap)
        {
            AddEmpty(wanted.First, wanted.Last);
            return;
        }

        foreach (var record in batch)
        {
            if (_isStream && record.IsSkipped && record.Sequence >= wanted.First && record.Sequence <= wanted.Last)
            {
                Empty.Add(record.Sequence, record.Sequence);
            }
        }
    }

    private RecordBatch Read(ReadOnlyMemory<byte> bytes)
    {
        var error = RecordBatch.TryRead(bytes, out var batch);
        error = error == RecordBatchError.None ? batch.Verify() : error;
        return error == RecordBatchError.None && batch is { Count: > 0, BaseSequence: > 0 and < ulong.MaxValue - int.MaxValue }
            ? batch
            : throw new IOException($"The backup has damaged messages of {new ChannelName(channel).Described} after sequence {Next - 1}.");
    }
}
