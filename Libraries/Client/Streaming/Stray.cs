namespace Bayou.Client.Streaming;

/// <summary>
/// A subscription that the server may have although the program does not: the answer to its request was lost, or its close was. A close may never be answered,
/// as for a channel that no partition owns. So nothing waits for it, and it is repeated ever more rarely.
/// </summary>
internal sealed class Stray(Inbox inbox, TimeProvider time)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private Task<bool> _closing = Task.FromResult(false);
    private TimeSpan _pause;
    private long _triedAt = time.GetTimestamp();

    public Inbox Inbox => inbox;

    /// <summary>Makes the next try due at once.</summary>
    public void Hurry() => _pause = TimeSpan.Zero;

    /// <summary>Whether a close has been answered. If not, starts the next one if that is due, and does not wait for it.</summary>
    public async Task<bool> PursueAsync(Func<Task<bool>> close)
    {
        if (!_closing.IsCompleted)
        {
            return false;
        }

        if (await _closing)
        {
            return true;
        }

        if (time.GetElapsedTime(_triedAt) >= _pause)
        {
            _pause = TimeSpan.FromTicks(Math.Clamp(2 * _pause.Ticks, FirstPause.Ticks, LongestPause.Ticks));
            _triedAt = time.GetTimestamp();
            _closing = close();
        }

        return false;
    }
}
