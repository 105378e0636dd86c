namespace Bayou.Gateway.Transports.Sockets;

/// <summary>
/// Keeps new clients waiting until the server knows which subjects are stored, because messages published earlier would be lost. The wait is short,
/// since core NATS needs no cluster.
/// </summary>
public sealed class ClientGate(TimeSpan timeout, TimeProvider time)
{
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Task? _prepared;

    public void Open() => _opened.TrySetResult();

    /// <summary>Makes clients wait for a task too, such as the creation of a configured stream. Call once, before the server listens.</summary>
    public void KeepShutUntil(Task preparation) => _prepared = Task.WhenAll(_opened.Task, preparation);

    /// <summary>Waits until the gate opens or the wait times out. Returns early, without an exception, when cancelled.</summary>
    public async ValueTask PassAsync(CancellationToken cancellation)
    {
        var open = _prepared ?? _opened.Task;
        if (open.IsCompleted)
        {
            return;
        }

        await open.WaitAsync(timeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Open();
        _prepared = null;
    }
}
