namespace Bayou.Links;

/// <summary>
/// Detects from connection attempts that a peer's process is gone: a connection is refused where one was accepted before. Lanes connect independently, so a
/// refusal may be reported only after a later attempt of another lane has reached a new process. Any thread.
/// </summary>
internal sealed class PeerPresence
{
    private readonly Lock _gate = new();
    private long? _connectedAt;

    /// <summary>Records a successful connection.</summary>
    /// <param name="now">A timestamp of the same clock that times the connection attempts.</param>
    public void OnConnected(long now)
    {
        lock (_gate)
        {
            _connectedAt = now;
        }
    }

    /// <summary>Records a refused connection. True for the first refusal that shows that the process is gone.</summary>
    /// <param name="begun">When the connection attempt began.</param>
    public bool OnRefused(long begun)
    {
        lock (_gate)
        {
            if (_connectedAt is not { } connected || begun < connected)
            {
                return false;
            }

            _connectedAt = null;
            return true;
        }
    }
}
