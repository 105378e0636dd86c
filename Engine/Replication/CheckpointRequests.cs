namespace Bayou.Replication;

/// <summary>
/// Requests for an early checkpoint, from replicas that must drop something from the disk before the journal is long enough for a regular one. Requests that
/// come together share one checkpoint.
/// </summary>
internal sealed class CheckpointRequests
{
    /// <summary>Minimum time between urgent checkpoints. Damage rarely comes alone, so repairs that follow soon share the next checkpoint.</summary>
    private static readonly long Pause = TimeSpan.FromSeconds(2).Ticks;

    /// <summary>Minimum time before a checkpoint that only frees space: deletions come in bulk, and each needs two checkpoints.</summary>
    private static readonly long LongPause = TimeSpan.FromSeconds(4).Ticks;

    private int _isWanted;
    private int _isWantedLater;
    private long _notBefore;
    private long _laterNotBefore;

    /// <summary>Asks for a checkpoint soon. Any thread.</summary>
    public void Want() => Volatile.Write(ref _isWanted, 1);

    /// <summary>Asks for a checkpoint that frees disk space, which is not urgent. Any thread.</summary>
    public void WantLater() => Volatile.Write(ref _isWantedLater, 1);

    /// <summary>Whether a checkpoint is to be taken now; called regularly, by one thread at a time.</summary>
    public bool TryTake(long now)
    {
        var isDue = (now >= _notBefore && Volatile.Read(ref _isWanted) != 0) || (now >= _laterNotBefore && Volatile.Read(ref _isWantedLater) != 0);
        if (isDue)
        {
            Volatile.Write(ref _isWanted, 0);
            Volatile.Write(ref _isWantedLater, 0);
            (_notBefore, _laterNotBefore) = (now + Pause, now + LongPause);
        }

        return isDue;
    }
}
