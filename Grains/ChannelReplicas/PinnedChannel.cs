using System.Buffers;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// A channel as it was after one entry of its log: the state, and the messages that go with it. They stay readable through overwrites, limits and compactions
/// until this is disposed. Any thread; reads may wait for the disk.
/// </summary>
/// <param name="channel">The channel's name.</param>
/// <param name="state">The state as a checkpoint has it.</param>
/// <param name="messages">The messages.</param>
internal sealed class PinnedChannel(string channel, byte[] state, IPinnedMessages messages) : IDisposable
{
    private const int MaxExcerptMessages = 1000;
    private const int ExcerptBytes = 256 * 1024;

    private readonly Lazy<ChannelStateMachine> _machine = new(() => ChannelStateMachine.Restore(state));

    public byte[] State => state;

    /// <inheritdoc cref="IPinnedMessages.KeepsSpace"/>
    public bool KeepsSpace => messages.KeepsSpace;

    /// <summary>The index of the entry.</summary>
    public required ulong AppliedIndex { get; init; }

    public required ulong FirstSequence { get; init; }

    /// <summary>The time from which trimmed messages are needed for their ids; null if none are.</summary>
    public required long? IdsSince { get; init; }

    /// <summary>Reads about <paramref name="targetBytes"/> of whole batches, up to the one with <paramref name="last"/>, and disposes of the reader.</summary>
    public static byte[] ReadBatches(IBatchReader reader, ulong last, int targetBytes)
    {
        using (reader)
        {
            var batches = new ArrayBufferWriter<byte>(targetBytes);
            while (batches.WrittenCount < targetBytes && reader.TryRead(out var batch) && batch.BaseSequence <= last)
            {
                batches.Write(batch.Bytes.Span);
            }

            return batches.WrittenSpan.ToArray();
        }
    }

    /// <summary>Reads batches as they are stored, with the trimmed messages of the duplicate window.</summary>
    public byte[] ReadBatches(ulong first, ulong last, int targetBytes)
    {
        var since = first < FirstSequence ? IdsSince : null;
        var reader = since is { } time ? messages.OpenTrimmed(time) : messages.OpenReader();
        reader.Seek(since is null ? Math.Max(first, FirstSequence) : Math.Min(Math.Max(first, reader.NextSequence), FirstSequence));
        return ReadBatches(reader, last, targetBytes);
    }

    /// <summary>Reads the next messages after a sequence. The last excerpt ends at the last sequence, and has none pending.</summary>
    /// <exception cref="IOException">Messages of the state are gone, as in a database after the channel's deletion.</exception>
    public StreamExcerpt ReadExcerpt(ulong after)
    {
        var (machine, subjects, found, bytes) = (_machine.Value, new MessageSubjects(channel), new List<StoredMessage>(), 0);
        using var reader = messages.OpenReader();
        while (after < machine.LastSequence && found.Count < MaxExcerptMessages && bytes < ExcerptBytes)
        {
            if (machine.Removed.NextOutside(Math.Max(after + 1, FirstSequence)) is var next && next > reader.NextSequence)
            {
                reader.Seek(next);
            }

            var hasBatch = reader.TryRead(out var batch);
            if (machine.CountMessages(after + 1, hasBatch ? batch.BaseSequence - 1 : machine.LastSequence) > 0)
            {
                throw new IOException($"The pin of {channel} lacks messages after sequence {after}.");
            }

            if (!hasBatch)
            {
                after = machine.LastSequence;
                break;
            }

            var last = Math.Min(batch.LastSequence, machine.LastSequence);
            foreach (var record in batch)
            {
                if (record.Sequence <= after || record.IsSkipped || !machine.Holds(record.Sequence))
                {
                    continue;
                }

                // An atomic batch may be larger than an answer to another server can be.
                if (found.Count == MaxExcerptMessages || bytes >= ExcerptBytes)
                {
                    last = record.Sequence - 1;
                    break;
                }

                found.Add(StreamExcerpts.ToMessage(record, subjects));
                bytes += record.Headers.Length + record.Payload.Length;
            }

            after = last;
        }

        var pending = machine.CountMessages(after + 1, machine.LastSequence);
        return new StreamExcerpt([.. found], pending == 0 ? machine.LastSequence : after, pending);
    }

    public void Dispose() => messages.Dispose();
}
