using Bayou.Import.Blocks;
using Bayou.Records;

namespace Bayou.Import.JetStream;

/// <summary>Changes of a stream that its Raft log has, and that its files may lack. Deletions and purges do no harm where they were applied already.</summary>
internal sealed class LoggedChanges(string stream, ulong last)
{
    private readonly HighwayHash _hash = BlockRecord.HashOf(stream, 0);
    private readonly List<byte> _records = [];

    public ulong LastSequence { get; private set; } = last;

    public long LastTimestamp { get; private set; }

    /// <summary>The messages after those of the files, as a block.</summary>
    public byte[] Records => [.. _records];

    public List<ulong> Deleted { get; } = [];

    public List<Purge> Purges { get; } = [];

    public bool IsEmpty => _records.Count + Deleted.Count + Purges.Count == 0;

    public void Add(long timestamp, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload)
    {
        Write(LastSequence + 1, timestamp, subject, headers, payload);
        (LastSequence, LastTimestamp) = (LastSequence + 1, timestamp);
    }

    /// <summary>The deletions and purges alone. The ends of schedules, which are the literal purges, go with their messages.</summary>
    public LoggedChanges WithoutMessagesAfter(ulong sequence)
    {
        var rest = new LoggedChanges(stream, sequence);
        rest.Deleted.AddRange(Deleted.Where(deleted => deleted <= sequence));
        rest.Purges.AddRange(Purges.Where(static purge => !purge.IsLiteral));
        return rest;
    }

    /// <summary>Passes over the sequences up to one.</summary>
    public void SkipTo(ulong sequence)
    {
        if (sequence > LastSequence && sequence < BlockRecord.TombstoneFlag)
        {
            Write(sequence | BlockRecord.ErasedFlag, LastTimestamp, [], [], []);
            LastSequence = sequence;
        }
    }

    private void Write(ulong sequence, long timestamp, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload)
    {
        using var record = new MemoryStream();
        BlockRecord.Write(record, sequence, timestamp, subject, headers, payload, _hash);
        _records.AddRange(record.GetBuffer().AsSpan(0, (int)record.Length));
    }
}

/// <summary>Removes the messages before a sequence whose subjects match a filter, except for the newest ones to keep.</summary>
internal sealed class Purge(ulong before, byte[] filter, long keep)
{
    private long _kept;

    /// <summary>Whether the filter is a subject, in which no token is a wildcard.</summary>
    public bool IsLiteral { get; init; }

    /// <summary>The same purge, before it was asked about any message.</summary>
    public Purge Copy() => new(before, filter, keep) { IsLiteral = IsLiteral };

    /// <summary>Whether the purge removes a message; to be asked for each one, from the newest to the oldest.</summary>
    public bool Removes(in BlockRecord record) => record.Sequence < before
        && (filter.Length == 0 || (IsLiteral ? record.Subject.SequenceEqual(filter) : Wildcards.MatchesStored(filter, record.Subject))) && ++_kept > keep;
}
