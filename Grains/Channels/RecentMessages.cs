using Bayou.Grains.Channels.Log;
using Bayou.Records;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.Channels;

/// <summary>
/// The publishers' ids of a channel's newest messages, kept for the period that the batches state. Part of the channel's state: it follows from the log entries
/// alone, so every later leader knows the same ids, even after limits or acks have removed the messages.
/// </summary>
internal sealed class RecentMessages
{
    /// <summary>Ids that are remembered at most; the oldest go first. Every checkpoint and snapshot holds all of them.</summary>
    public const int MaxCount = 100_000;

    private readonly Dictionary<Hash128, long> _timestamps = [];
    private readonly Queue<(Hash128 Id, long Timestamp)> _inOrder = new();

    /// <summary>Whether a message of this id was stored at or after <paramref name="since"/>, in Unix nanoseconds.</summary>
    public bool Contains(Hash128 id, long since) => _timestamps.TryGetValue(id, out var timestamp) && timestamp >= since;

    /// <summary>Remembers the ids of a stored batch, and forgets ids that are too old at the batch's timestamp.</summary>
    public void Add(in RecordBatch batch)
    {
        if (batch.IdSeconds == 0)
        {
            Clear();
            return;
        }

        var since = batch.Timestamp - (batch.IdSeconds * 1_000_000_000L);
        while (_inOrder.TryPeek(out var oldest) && oldest.Timestamp < since)
        {
            ForgetOldest();
        }

        foreach (var record in batch)
        {
            if (!record.MessageId.IsEmpty)
            {
                Add(Hash128.Of(record.MessageId), batch.Timestamp);
            }
        }
    }

    public IEnumerable<RecentIds> ToRecords()
    {
        var together = new List<Hash128>();
        var timestamp = 0L;
        foreach (var (id, stored) in _inOrder)
        {
            if (stored != timestamp && together.Count > 0)
            {
                yield return ToRecord(together, timestamp);
                together.Clear();
            }

            timestamp = stored;
            together.Add(id);
        }

        if (together.Count > 0)
        {
            yield return ToRecord(together, timestamp);
        }
    }

    public void Restore(IEnumerable<RecentIds> records)
    {
        foreach (var record in records)
        {
            for (var ids = record.Ids.Span; !ids.IsEmpty; ids = ids[Hash128.Bytes..])
            {
                Add(Hash128.ReadLittleEndian(ids), record.Timestamp);
            }
        }
    }

    private static RecentIds ToRecord(List<Hash128> ids, long timestamp)
    {
        var bytes = new byte[ids.Count * Hash128.Bytes];
        for (var i = 0; i < ids.Count; i++)
        {
            ids[i].WriteLittleEndian(bytes.AsSpan(i * Hash128.Bytes));
        }

        return new RecentIds { Timestamp = timestamp, Ids = UnsafeByteOperations.UnsafeWrap(bytes) };
    }

    private void Add(Hash128 id, long timestamp)
    {
        if (_inOrder.Count >= MaxCount)
        {
            ForgetOldest();
        }

        _timestamps[id] = timestamp;
        _inOrder.Enqueue((id, timestamp));
    }

    /// <summary>
    /// Forgets the oldest entry. An id that was stored again later, after a shorter window had ended, stays remembered under its newer timestamp.
    /// </summary>
    private void ForgetOldest()
    {
        var (id, timestamp) = _inOrder.Dequeue();
        if (_timestamps.GetValueOrDefault(id) == timestamp)
        {
            _timestamps.Remove(id);
        }
    }

    private void Clear()
    {
        if (_inOrder.Count > 0)
        {
            _inOrder.Clear();
            _timestamps.Clear();
        }
    }
}
