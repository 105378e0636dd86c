using Bayou.Gateway.Clients;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Records;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway;

/// <summary>
/// Takes the server out of service gracefully: stops accepting clients, notifies connected clients and other servers, closes the connections one by
/// one so that the other servers are not overrun, and finally stops the process.
/// </summary>
public sealed partial class LameDuck
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly CurrentSettings _settings;
    private readonly GatewayListeners _listeners;
    private readonly ConnectionRegistry _registry;
    private readonly ServerDescription _description;
    private readonly ClientDrain _farewell;
    private readonly RouteMesh? _mesh;
    private readonly IHostApplicationLifetime _lifetime;
    private readonly TimeProvider _time;
    private readonly ILogger<LameDuck> _logger;
    private int _isActive;

    internal LameDuck(
        CurrentSettings settings,
        GatewayListeners listeners,
        ConnectionRegistry registry,
        ServerDescription description,
        ClientDrain farewell,
        RouteMesh? mesh,
        IHostApplicationLifetime lifetime,
        TimeProvider time,
        ILogger<LameDuck> logger)
    {
        _settings = settings;
        _listeners = listeners;
        _registry = registry;
        _description = description;
        _farewell = farewell;
        _mesh = mesh;
        _lifetime = lifetime;
        _time = time;
        _logger = logger;
    }

    /// <summary>Whether the server is in lame duck mode.</summary>
    public bool IsActive => Volatile.Read(ref _isActive) != 0;

    /// <summary>Enters lame duck mode; the host stops when the last client is gone. Further calls do nothing.</summary>
    public void Enter()
    {
        if (Interlocked.Exchange(ref _isActive, 1) == 0)
        {
            _ = RunAsync(_lifetime.ApplicationStopping);
        }
    }

    private async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            LogEntering(_logger);
            await _listeners.Client.WaitAsync(stopping);
            await _listeners.CloseToClientsAsync(stopping);

            ClientConnection[] clients = [.. _registry.Open];
            if (clients.Length > 0)
            {
                _mesh?.EnterLameDuck();
                _description.EnterLameDuck();
                await Task.Delay(TimerRange.Fit(_settings.Options.LameDuckGracePeriod), _time, stopping);
                LogClosing(_logger);
                await CloseAsync(clients, stopping);
            }
        }
        catch (OperationCanceledException)
        {
            // Stopped by other means meanwhile.
        }
        catch (Exception e)
        {
            LogFailed(_logger, e);
        }
        finally
        {
            _lifetime.StopApplication();
        }
    }

    /// <summary>Closes the clients one by one. Each pause is 50 to 100% of an even share of the time, capped so that a few clients go quickly.</summary>
    private async Task CloseAsync(ClientConnection[] clients, CancellationToken stopping)
    {
        var options = _settings.Options;
        var pause = (options.LameDuckDuration - options.LameDuckGracePeriod) / clients.Length;
        if (pause > LongestPause)
        {
            pause = LongestPause;
        }

        foreach (var client in clients.SkipLast(1))
        {
            _ = _farewell.SendAwayAsync(client);
            await Task.Delay(pause * (0.5 + (Chance.Random.NextDouble() / 2)), _time, stopping);
        }

        await _farewell.SendAwayAsync(clients[^1]).WaitAsync(stopping);
    }

    [LoggerMessage(1301, LogLevel.Information, "Entering lame duck mode, stop accepting new clients")]
    private static partial void LogEntering(ILogger logger);

    [LoggerMessage(1302, LogLevel.Information, "Closing existing clients")]
    private static partial void LogClosing(ILogger logger);

    [LoggerMessage(1303, LogLevel.Error, "Lame duck mode failed to close the clients one by one; the server stops at once")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}
