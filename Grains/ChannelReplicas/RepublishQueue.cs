using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// The messages that this silo has proposed and is to republish. They fall due when it applies them, also if another silo leads by then: so each
/// stored message has exactly one silo that republishes it, and the log needs no record of that. On the channel's worker.
/// </summary>
internal sealed class RepublishQueue
{
    private readonly Queue<(ulong Sequence, ulong Previous, StreamSettings Stream)> _proposed = new();
    private readonly List<(ulong Sequence, ulong Previous)> _found = [];
    private ulong _term;

    /// <summary>Batches that are applied, and that readers may not see yet.</summary>
    public Queue<DueBatch> Applied { get; } = new();

    /// <summary>Notes a message with the previous sequence of its subject, and the settings under which it was accepted.</summary>
    public void Add(ulong term, ulong sequence, ulong previous, StreamSettings stream)
    {
        if (term != _term)
        {
            // A leader proposes nothing before it has applied all of earlier terms that will ever be stored.
            _proposed.Clear();
            _term = term;
        }

        _proposed.Enqueue((sequence, previous, stream));
    }

    /// <summary>Makes the messages of a batch due. Those whose sequences went to the messages of another leader are forgotten.</summary>
    public void OnApplied(ChannelReplica channel, in RecordBatch batch)
    {
        StreamSettings? stream = null;
        _found.Clear();
        while (_proposed.TryPeek(out var next) && next.Sequence <= batch.LastSequence)
        {
            _proposed.Dequeue();
            if (batch.Term == _term && next.Sequence >= batch.BaseSequence)
            {
                _found.Add((next.Sequence, next.Previous));
                stream = next.Stream;
            }
        }

        if (stream is not null)
        {
            Applied.Enqueue(new DueBatch(channel, stream, [.. _found], batch));
        }
    }
}

/// <summary>Stored messages that wait to be republished.</summary>
/// <param name="Channel">The channel that has stored them.</param>
/// <param name="Stream">Its settings at that time.</param>
/// <param name="Messages">Their sequences, each with the previous one of its subject.</param>
/// <param name="Batch">Their content, which the channel may have removed by now; null if it has to be read from there.</param>
internal sealed record DueBatch(ChannelReplica Channel, StreamSettings Stream, (ulong Sequence, ulong Previous)[] Messages, RecordBatch? Batch);
