using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Transports.Sockets;

/// <summary>
/// Counts accepted connections of every kind against <see cref="GatewayOptions.MaxSockets"/>. A slot is taken before a connection is accepted, and released
/// when the connection has ended.
/// </summary>
internal sealed class ConnectionLimiter(int capacity)
{
    private int _taken;

    /// <summary>Takes a slot; false if none is free.</summary>
    public bool TryTake()
    {
        if (Interlocked.Increment(ref _taken) <= capacity)
        {
            return true;
        }

        Release();
        return false;
    }

    /// <summary>Takes a slot, even beyond the capacity.</summary>
    public void Take() => Interlocked.Increment(ref _taken);

    public void Release() => Interlocked.Decrement(ref _taken);

    /// <summary>Middleware that runs a connection which already holds a slot, and releases the slot afterwards.</summary>
    public ConnectionDelegate Hold(ConnectionDelegate next) => async connection =>
    {
        try
        {
            await next(connection);
        }
        finally
        {
            Release();
        }
    };
}
