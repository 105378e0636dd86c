namespace Bayou.Grains.Replicas;

/// <summary>Finds the moment at which the journal has become idle, so that it can give back the files that it keeps for busy times.</summary>
internal sealed class JournalRest
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    /// <summary>A journal that grows by less in a period counts as idle.</summary>
    private const long IdleBytes = 1 << 20;

    private TimeSpan _lookedAt;
    private long _bytes;
    private long _restedAtBytes = -IdleBytes;

    /// <summary>Takes the bytes that the journal has written so far. True once after each busy time, and once after the start.</summary>
    public bool HasBegun(TimeSpan now, long bytes)
    {
        if (now - _lookedAt < Period)
        {
            return false;
        }

        var hasBegun = bytes - _bytes < IdleBytes && bytes - _restedAtBytes >= IdleBytes;
        (_lookedAt, _bytes, _restedAtBytes) = (now, bytes, hasBegun ? bytes : _restedAtBytes);
        return hasBegun;
    }
}
