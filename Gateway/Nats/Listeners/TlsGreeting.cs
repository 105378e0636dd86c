using System.Net;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Listeners;

/// <summary>
/// Sends a client INFO in plaintext before the TLS handshake, since the client decides from it whether to start TLS. If the options allow them,
/// clients that start the handshake first and clients without TLS are recognised by their first byte.
/// </summary>
internal sealed class TlsGreeting(ServerDescription description, CurrentSettings settings, ClientConnectionHandler handler, TimeProvider time)
{
    /// <summary>First byte of every TLS handshake, and of no client operation.</summary>
    private const byte HandshakeRecord = 0x16;

    /// <summary>Greets, and lets <paramref name="secure"/> do the handshake and go on with the connection. Without TLS neither is needed.</summary>
    public ConnectionDelegate Before(ConnectionDelegate secure) => connection =>
        settings.Options is { Tls: not null } options ? GreetAsync(connection, secure, options) : handler.OnConnectedAsync(connection);

    private async Task GreetAsync(ConnectionContext connection, ConnectionDelegate secure, GatewayOptions options)
    {
        if (await IsHandshakeFirstAsync(connection, options.Tls!.HandshakeFirst, time))
        {
            await secure(connection);
            return;
        }

        var greeting = description.Greet(connection.RemoteEndPoint as IPEndPoint);
        connection.Features.Set(new GreetedClient(greeting));
        await connection.Transport.Output.WriteAsync(greeting.Line);
        var isPlain = options.AllowNonTls && await PeekAsync(connection, options.Tls.Timeout, time) != HandshakeRecord;
        await (isPlain ? handler.OnConnectedAsync(connection) : secure(connection));
    }

    /// <summary>Whether the handshake comes before INFO, by <see cref="TlsOptions.HandshakeFirst"/> and what the caller does.</summary>
    public static async ValueTask<bool> IsHandshakeFirstAsync(ConnectionContext connection, TimeSpan? timeout, TimeProvider time) =>
        timeout is { } limit && (limit == Timeout.InfiniteTimeSpan || await PeekAsync(connection, limit, time) is not null);

    /// <summary>Peeks at the client's first byte without consuming it; null if none arrives in time.</summary>
    private static async ValueTask<byte?> PeekAsync(ConnectionContext connection, TimeSpan timeout, TimeProvider time)
    {
        var input = connection.Transport.Input;
        using var over = new CancellationTokenSource(TimerRange.Fit(timeout), time);
        try
        {
            var buffer = (await input.ReadAsync(over.Token)).Buffer;
            byte? first = buffer.IsEmpty ? null : buffer.FirstSpan[0];
            input.AdvanceTo(buffer.Start);
            return first;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }
}
