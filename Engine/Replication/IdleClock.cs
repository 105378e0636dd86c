using Bayou.Raft;

namespace Bayou.Replication;

/// <summary>Counts a replica's idle ticks. A leader may sleep after a set number of them; a follower sleeps when its leader says so.</summary>
internal sealed class IdleClock(int timeout)
{
    private ulong _lastIndex;
    private int _ticks;

    /// <summary>A tick has passed; true if the replica may try to sleep.</summary>
    public bool Tick(RaftNode node, bool isBusy)
    {
        if (isBusy || _lastIndex != node.LastIndex)
        {
            _lastIndex = node.LastIndex;
            _ticks = 0;
            return false;
        }

        _ticks++;
        return node.Role != RaftRole.Leader || _ticks >= timeout;
    }
}
