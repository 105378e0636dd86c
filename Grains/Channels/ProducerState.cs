using Bayou.Grains.Channels.Log;
using Google.Protobuf;

namespace Bayou.Grains.Channels;

/// <summary>
/// Remembers one gateway's recent batches, so that a repeated batch is answered but not stored again. Part of the channel's state: only a log entry removes it.
/// </summary>
internal sealed class ProducerState
{
    /// <summary>Results that are remembered: more than a gateway ever has under way at a time.</summary>
    private const int MaxResults = 32;

    private readonly Queue<(ulong Number, ulong FirstSequence, ReadOnlyMemory<byte> Verdicts)> _results = new();

    /// <summary>The highest number of a batch of this gateway in the channel.</summary>
    public ulong LastNumber { get; private set; }

    /// <summary>When that batch was stored, in Unix nanoseconds by the channel's own time.</summary>
    public long LastTimestamp { get; private set; }

    /// <summary>The first sequence that a batch was given, if it is in the channel and remembered.</summary>
    public bool TryFind(ulong number, out ulong firstSequence, out ReadOnlyMemory<byte> verdicts)
    {
        foreach (var result in _results)
        {
            if (result.Number == number)
            {
                (firstSequence, verdicts) = (result.FirstSequence, result.Verdicts);
                return true;
            }
        }

        (firstSequence, verdicts) = (0, default);
        return false;
    }

    public void Add(ulong number, ulong firstSequence, long timestamp, ReadOnlyMemory<byte> verdicts)
    {
        LastNumber = number;
        LastTimestamp = timestamp;
        _results.Enqueue((number, firstSequence, verdicts.ToArray()));
        if (_results.Count > MaxResults)
        {
            _results.Dequeue();
        }
    }

    public static ProducerState From(OriginRecord record)
    {
        var state = new ProducerState { LastNumber = record.LastNumber, LastTimestamp = record.LastTimestamp };
        foreach (var result in record.Results)
        {
            state._results.Enqueue((result.Number, result.FirstSequence, result.Verdicts.Memory));
        }

        return state;
    }

    public OriginRecord ToRecord(ulong producerId)
    {
        var record = new OriginRecord { Origin = producerId, LastNumber = LastNumber, LastTimestamp = LastTimestamp };
        foreach (var (number, firstSequence, verdicts) in _results)
        {
            record.Results.Add(new BatchResult { Number = number, FirstSequence = firstSequence, Verdicts = UnsafeByteOperations.UnsafeWrap(verdicts) });
        }

        return record;
    }
}
