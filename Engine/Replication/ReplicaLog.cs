using Bayou.Raft;

namespace Bayou.Replication;

/// <summary>
/// The durable entries of a replica that are still in memory. Followers that need older entries get a snapshot taken on demand: the state machine and the
/// segments are always at hand, so no snapshot is kept.
/// </summary>
internal sealed class ReplicaLog(MemoryLog entries, Func<Snapshot?> capture) : IRaftStorage
{
    private ulong _retainedBytes;

    public MemoryLog Entries => entries;

    public RaftInitialState InitialState => entries.InitialState;

    public ulong FirstIndex => entries.FirstIndex;

    public ulong LastIndex => entries.LastIndex;

    public Snapshot? Snapshot => capture();

    public bool TryGetTerm(ulong index, out ulong term) => entries.TryGetTerm(index, out term);

    public bool TryGetEntries(ulong low, ulong high, ulong maxBytes, out ReadOnlyMemory<Entry> slice) =>
        entries.TryGetEntries(low, high, maxBytes, out slice);

    /// <summary>
    /// Drops the oldest entries up to <paramref name="applied"/> once the applied entries exceed <paramref name="keepBytes"/>, down to half of that. The rest
    /// stays for followers that are a little behind.
    /// </summary>
    public void Compact(ulong applied, ulong appliedBytes, int keepBytes)
    {
        _retainedBytes += appliedBytes;
        if (_retainedBytes <= (ulong)keepBytes)
        {
            return;
        }

        var last = Math.Min(applied, entries.LastIndex);
        var index = entries.FirstIndex;
        while (index <= last && _retainedBytes > (ulong)keepBytes / 2
            && entries.TryGetEntries(index, index + 1, ulong.MaxValue, out var oldest))
        {
            _retainedBytes -= Math.Min(_retainedBytes, oldest.Span[0].SizeBytes);
            index++;
        }

        entries.Compact(Math.Min(index - 1, last));
    }
}
