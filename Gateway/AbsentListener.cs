using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway;

/// <summary>
/// Placeholder for the client listener on a server that has none: it opens no socket and never accepts a client. Without any address, Kestrel would choose one
/// itself.
/// </summary>
internal sealed class AbsentListener(EndPoint endpoint) : IConnectionListener
{
    private readonly TaskCompletionSource<ConnectionContext?> _unbound = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public EndPoint EndPoint => endpoint;

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) => await _unbound.Task.WaitAsync(cancellationToken);

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _unbound.TrySetResult(null);
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync() => UnbindAsync();
}
