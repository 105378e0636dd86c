using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Grains.Streams;

/// <summary>As the leader of a stream: the <see cref="RunMark">runs</see> of which a message has found no room. On the channel's worker.</summary>
/// <param name="encryption">Opens the headers.</param>
/// <param name="isMqttLog">Whether runs are named by the <see cref="MqttRunHeader"/>. Any other stream may have that header from its users.</param>
internal sealed class RefusedRuns(RecordEncryption encryption, bool isMqttLog)
{
    private const int MaxCount = 16_384;

    /// <summary>The rest of a run follows at once, and its sender waits for much less than this minute.</summary>
    private const long RememberedNanoseconds = 60_000_000_000;

    private readonly Dictionary<long, PublishVerdict> _runs = [];
    private readonly Queue<(long Run, long Time)> _oldest = new();

    /// <summary>The runs that have begun under this leader; null once no others can be under way. A former leader may have refused a part of those.</summary>
    private HashSet<long>? _begun = [];

    private long? _firstTime;

    /// <summary>Notes a batch that is refused as a whole.</summary>
    public void Add(in RecordBatch batch, PublishVerdict verdict, long now)
    {
        foreach (var record in batch)
        {
            Add(record, verdict, now);
        }
    }

    /// <summary>
    /// Notes a message that has found no room, and refuses the rest of its run for the same reason. The verdicts on those would not hold anyway: an expected
    /// sequence may count on the message that waits.
    /// </summary>
    public PublishVerdict? Judge(in Record record, PublishVerdict? verdict, long now, int place)
    {
        while (_oldest.TryPeek(out var oldest) && now - oldest.Time > RememberedNanoseconds)
        {
            _runs.Remove(_oldest.Dequeue().Run);
        }

        if (_begun is not null)
        {
            CheckBeginning(record, now);
        }

        if (_runs.Count > 0 && verdict is not { Reason: PublishRefusal.Duplicate } && RunOf(record) is { } run && _runs.TryGetValue(run, out var first))
        {
            return first with { Place = place };
        }

        if (verdict is { Reason: PublishRefusal.TooManyMessages or PublishRefusal.TooManyBytes or PublishRefusal.TooManyOfSubject } lack)
        {
            Add(record, lack, now);
        }

        return verdict;
    }

    private void CheckBeginning(in Record record, long now)
    {
        if (now - (_firstTime ??= now) > RememberedNanoseconds || _begun!.Count >= MaxCount)
        {
            _begun = null;
        }
        else if (MarkOf(record) is { } mark)
        {
            if ((mark & RunMark.Continues) == 0)
            {
                _begun.Add(mark);
            }
            else if (!_begun.Contains(mark & ~RunMark.Continues))
            {
                Add(record, Refusals.Read(Refusals.OutOfTurn), now);
            }
        }
    }

    private void Add(in Record record, PublishVerdict verdict, long now)
    {
        if (RunOf(record) is { } run && _runs.TryAdd(run, verdict))
        {
            _oldest.Enqueue((run, now));
        }

        if (_oldest.Count > MaxCount)
        {
            _runs.Remove(_oldest.Dequeue().Run);
        }
    }

    private long? RunOf(in Record record) => MarkOf(record) & ~RunMark.Continues;

    private long? MarkOf(in Record record) =>
        isMqttLog ? MqttRunHeader.Read(record.IsEncrypted ? encryption.OpenHeaders(record.Headers) : record.Headers) : record.Run;
}
