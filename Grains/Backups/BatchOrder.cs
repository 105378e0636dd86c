using System.Buffers;
using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Records;
using Bayou.Records.Encryption;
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
    private readonly List<SequenceRange> _empty = [];

    /// <summary>A channel of NATS Streaming that was imported counts its placeholders as messages, so only those of streams show a loss.</summary>
    private readonly bool _isStream = StreamChannels.IsStream(channel);

    /// <summary>The sequences that have come so far, in ascending order.</summary>
    public IReadOnlyList<SequenceRange> Runs => _runs;

    /// <summary>Those of the <see cref="Runs"/> that came without a message: in a gap, or as a placeholder.</summary>
    public IReadOnlyList<SequenceRange> EmptyRuns => _empty;

    /// <summary>The sequence after the last one that has come.</summary>
    public ulong Next => _runs.Count == 0 ? 1 : _runs[^1].Last + 1;

    /// <summary>The sum of <see cref="DigestOf"/> for all that has come.</summary>
    public ulong Digest { get; private set; }

    /// <summary>
    /// Sums up the sequence, time, subject and plain length of each message, so neither batch borders nor keys change it. The contents have their own
    /// checksums. A hash of them would need the key, and would let anyone with an encrypted backup test a guess. Backups store the result, so it never changes.
    /// </summary>
    public static ulong DigestOf(in RecordBatch batch)
    {
        var digest = 0UL;
        foreach (var record in batch)
        {
            var length = record.Payload.Length - (record.IsEncrypted ? PayloadCipher.OverheadBytes : 0);
            digest += Mix(Mix(Mix(record.Sequence) + (ulong)record.Timestamp) + (((ulong)Checksum.Crc32C(record.Subject) << 32) | (uint)length));
        }

        return digest;

        // The odd number is 2^64 divided by the golden ratio.
        static ulong Mix(ulong value) => (value ^ (value >> 29)) * 0x9E3779B97F4A7C15;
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
    public void Note(IEnumerable<SequenceRange> runs, ulong digest, IEnumerable<SequenceRange>? emptyRuns = null)
    {
        Digest += digest;
        foreach (var run in emptyRuns ?? [])
        {
            Add(_empty, new SequenceRange(Math.Max(run.First, Next), run.Last));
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
    public ulong CountEmpty(ChannelStateMachine state) => _empty.Aggregate(0UL, (count, run) => count + state.CountMessages(run.First, run.Last));

    /// <summary>Makes <see cref="CountEmpty"/> count only what comes from now on.</summary>
    public void ForgetEmpty() => _empty.Clear();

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

    private static void Add(List<SequenceRange> runs, SequenceRange run)
    {
        var next = runs.Count == 0 ? 1 : runs[^1].Last + 1;
        if (run.First > run.Last || run.Last < next)
        {
            return;
        }

        if (runs.Count > 0 && run.First <= next)
        {
            runs[^1] = new SequenceRange(runs[^1].First, run.Last);
        }
        else
        {
            runs.Add(run);
        }
    }

    private void Note(SequenceRange run) => Add(_runs, run);

    private void NoteEmpty(in RecordBatch batch, SequenceRange wanted)
    {
        if (batch.IsGap)
        {
            Add(_empty, wanted);
            return;
        }

        foreach (var record in batch)
        {
            if (_isStream && record.IsSkipped && record.Sequence >= wanted.First && record.Sequence <= wanted.Last)
            {
                Add(_empty, new SequenceRange(record.Sequence, record.Sequence));
            }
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
