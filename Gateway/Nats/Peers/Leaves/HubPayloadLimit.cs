namespace Bayou.Gateway.Peers.Leaves;

/// <summary>
/// The largest message that the other side of one remote takes. A nats-server names only its own limit, and ends the connection for a message above that of
/// the account or user. The largest message of such a connection is certainly too large. Any thread.
/// </summary>
internal sealed class HubPayloadLimit(TimeProvider time)
{
    /// <summary>The limit may have been raised after this time. To find that out costs a connection if it has not.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private int _announcedBytes = int.MaxValue;
    private (int Bytes, long Time)? _refused;

    public int Bytes
    {
        get
        {
            lock (_gate)
            {
                return _refused is var (bytes, at) && time.GetElapsedTime(at) < Remembered ? Math.Min(_announcedBytes, bytes - 1) : _announcedBytes;
            }
        }
    }

    /// <summary>Takes the <c>max_payload</c> of an INFO. A new value outdates what was concluded.</summary>
    public void NoteAnnounced(int bytes)
    {
        lock (_gate)
        {
            (_announcedBytes, _refused) = (bytes, bytes == _announcedBytes ? _refused : null);
        }
    }

    /// <summary>Takes the error with which a connection has ended, and the size of the largest message that was sent on it.</summary>
    public void NoteEnded(string? error, int largestBytes)
    {
        lock (_gate)
        {
            _refused = error?.Contains("Maximum Payload Violation", StringComparison.Ordinal) is true ? (largestBytes, time.GetTimestamp()) : _refused;
        }
    }
}
