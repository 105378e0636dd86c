namespace Bayou.Gateway.Transports.Sockets;

/// <summary>
/// Keeps new clients waiting until the server knows which subjects are stored, because messages published earlier would be lost. The wait is short,
/// since core NATS needs no cluster.
/// </summary>
public sealed class ClientGate(TimeSpan timeout, TimeProvider time)
{
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Open() => _opened.TrySetResult();

    /// <summary>Waits until the gate opens or the wait times out. Returns early, without an exception, when cancelled.</summary>
    public async ValueTask PassAsync(CancellationToken cancellation)
    {
        if (_opened.Task.IsCompleted)
        {
            return;
        }

        await _opened.Task.WaitAsync(timeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Open();
    }
}
