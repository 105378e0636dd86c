using Bayou.Raft;

namespace Bayou.Replication;

/// <summary>
/// Measures how long a replica has been idle. A leader may sleep after a set time; a follower sleeps when its leader says so. Counting ticks would keep groups
/// awake longest when too many are, since a worker that is behind leaves ticks out.
/// </summary>
internal sealed class IdleClock(TimeSpan timeout, long wokenAt)
{
    private ulong _lastIndex;
    private long _since = wokenAt;

    /// <summary>A tick has passed; true if the replica may try to sleep.</summary>
    public bool Tick(RaftNode node, bool isBusy, long now)
    {
        if (isBusy || _lastIndex != node.LastIndex)
        {
            (_lastIndex, _since) = (node.LastIndex, now);
            return false;
        }

        return node.Role != RaftRole.Leader || now - _since >= timeout.Ticks;
    }
}
