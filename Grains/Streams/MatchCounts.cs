using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// Tells the match counts of filtered consumers about stored and removed messages. A message costs time only for the filters that match it, however many
/// filters there are. On the channel's worker.
/// </summary>
internal sealed class MatchCounts(MessageSubjects subjects)
{
    private readonly PatternTree<MatchCount> _filters = new();
    private readonly HashSet<MatchCount> _all = [];
    private readonly List<MatchCount> _found = [];

    /// <summary>Match counts that changed since their consumers were last told.</summary>
    private readonly HashSet<MatchCount> _changed = [];

    /// <summary>For each message that the leader has proposed to remove, the match counts that include it.</summary>
    private readonly Dictionary<ulong, MatchCount[]> _leaving = [];

    /// <summary>Messages that the leader has proposed to remove in bulk, of any subjects.</summary>
    private SequenceSet _purged = new();

    public void Add(MatchCount count)
    {
        _all.Add(count);
        _filters.Add(count.Filter, count);
    }

    public void Remove(MatchCount count)
    {
        if (_all.Remove(count))
        {
            _filters.Remove(count.Filter, count);
        }
    }

    /// <summary>Adds the messages of a stored batch to the counts whose filters match.</summary>
    public void OnStored(in RecordBatch batch)
    {
        if (_all.Count == 0)
        {
            return;
        }

        foreach (var record in batch)
        {
            if (!record.IsSkipped)
            {
                Find(subjects.Of(record));
                foreach (var count in _found)
                {
                    count.Add(record.Sequence);
                    _changed.Add(count);
                }
            }
        }
    }

    /// <summary>Notes a message that the leader proposes to remove; the counts change when the removal is applied.</summary>
    public void OnRemoving(ReadOnlySpan<byte> subject, ulong sequence)
    {
        if (_all.Count > 0)
        {
            Find(subject);
            if (_found.Count > 0)
            {
                _leaving[sequence] = [.. _found];
            }
        }
    }

    /// <summary>Notes many messages, of any subjects, that the leader proposes to remove.</summary>
    public void OnRemoving(IEnumerable<(ulong Sequence, uint Size)> messages)
    {
        foreach (var (sequence, _) in _all.Count > 0 ? messages : [])
        {
            _purged.Add(sequence, sequence);
        }
    }

    public void OnRemoved(Remove removed)
    {
        foreach (var (first, last) in _leaving.Count > 0 || _purged.Count > 0 ? RemovedRuns.Read(removed) : [])
        {
            for (var sequence = first; sequence <= last && _leaving.Count > 0; sequence++)
            {
                foreach (var count in _leaving.Remove(sequence, out var counts) ? counts : [])
                {
                    Remove(count, sequence, sequence);
                }
            }

            foreach (var count in _purged.CountIn(first, last) > 0 ? _all : [])
            {
                Remove(count, first, last);
            }
        }
    }

    /// <summary>Tells consumers that stored and removed messages can be seen now.</summary>
    public void Tell()
    {
        foreach (var count in _changed)
        {
            count.Changed();
        }

        _changed.Clear();
    }

    /// <summary>Forgets the proposed removals when this silo stops leading; the next leader decides its own.</summary>
    public void End()
    {
        _leaving.Clear();
        _purged = new SequenceSet();
    }

    private void Remove(MatchCount count, ulong first, ulong last)
    {
        if (count.Remove(first, last))
        {
            _changed.Add(count);
        }
    }

    private void Find(ReadOnlySpan<byte> subject)
    {
        _found.Clear();
        _filters.Find(subject, _found);
    }
}
