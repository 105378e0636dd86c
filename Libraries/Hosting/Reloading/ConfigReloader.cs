using System.Net;
using System.Net.Sockets;
using Bayou.Gateway;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Stores;
using Bayou.Records.Network;
using Bayou.Storage;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Reloading;

/// <summary>
/// Reads the configuration again while the server runs, and applies the changes that can be reloaded. A faulty configuration is logged and changes nothing.
/// </summary>
internal sealed class ConfigReloader(
    ConfigSource source, GatewayReload gateway, GatewayEndpoints endpoints, INetwork network, IEnumerable<ILoggerProvider> logs, ILoggerFactory loggers,
    TimeProvider time, ISiloStore? store = null) : IConfigurationReload
{
    private readonly Lock _gate = new();
    private readonly ILogger _logger = loggers.CreateLogger(ServerHost.LogCategory);
    private ServerOptions _options = source.Options;
    private bool _isListening;

    /// <summary>The options that were loaded last.</summary>
    public ServerOptions Options => Volatile.Read(ref _options);

    /// <summary>Stops the server and starts its program again, with these flags besides its own. Null where that cannot be done.</summary>
    public Action<string[]>? Restart { get; set; }

    /// <summary>Reloads; returns the reason for a refusal, or null. Any thread; calls run one at a time.</summary>
    public string? Reload()
    {
        lock (_gate)
        {
            try
            {
                return Apply(source.Load());
            }
            catch (Exception failure)
            {
                // Whatever is wrong with the new configuration, the server goes on with the old one.
                return Refuse(failure.Message);
            }
        }
    }

    /// <summary>Writes the pid file and the ports file once all ports are open. A reload may have moved them before.</summary>
    public void WriteProcessFiles()
    {
        lock (_gate)
        {
            _isListening = true;
            if (_options.PidFile is { } pidFile)
            {
                PidFile.Write(pidFile);
            }

            if (_options.PortsFileDirectory is { } directory)
            {
                PortsFile.Write(directory, endpoints, _options.Gateway, network);
            }
        }
    }

    private string? Apply(LoadResult loaded)
    {
        var plan = loaded.Options is { } options ? ReloadPlan.Of(_options, options) : null;
        if (plan?.Options is not { } next)
        {
            return Refuse(plan?.Refusal ?? string.Join("; ", loaded.Errors));
        }

        // Steps that can fail come first: certificates are read, and new files are written and opened, before anything has changed.
        var settings = gateway.Prepare(source.Files.Apply(next.Gateway, out var tooFew));
        if (plan.RestartReason is not null && FindObstacle(plan.RestartReason, next, loaded.MayDeferStore) is { } obstacle)
        {
            return Refuse(obstacle);
        }

        if (next.PortsFileDirectory is { } directory && directory != _options.PortsFileDirectory)
        {
            if (_isListening)
            {
                PortsFile.Write(directory, endpoints, next.Gateway, network);
            }
            else
            {
                PortsFile.RequireWritable(directory);
            }
        }

        if (next.PidFile is { } pidFile && pidFile != _options.PidFile)
        {
            PidFile.Write(pidFile);
        }

        foreach (var log in logs.OfType<ServerLoggerProvider>())
        {
            log.Change(next.Logging);
        }

        if (plan.RestartReason is { } reason)
        {
            RestartFor(reason, next);
            return null;
        }

        gateway.Apply(settings);
        var former = Interlocked.Exchange(ref _options, next).PortsFileDirectory;
        if (former is not null && !PortsFile.AreSame(former, next.PortsFileDirectory))
        {
            PortsFile.Delete(former);
        }

        foreach (var warning in tooFew is null ? loaded.Warnings : [.. loaded.Warnings, tooFew])
        {
            ServerLog.ConfigurationWarning(_logger, warning);
        }

        foreach (var change in plan.Changes)
        {
            ServerLog.Reloaded(_logger, change);
        }

        ServerLog.ConfigurationReloaded(_logger);
        return null;
    }

    /// <summary>Tries the ports and the directory that a restart would take for the first time, since there is no way back from one that fails.</summary>
    private string? FindObstacle(string reason, ServerOptions next, bool mayDeferStore)
    {
        if (Restart is null)
        {
            return $"config reload not supported for {reason} on this server";
        }

        if (OperatorRules.CheckTime(next.Gateway.Operator, time) is { } expired)
        {
            return expired;
        }

        var held = ServerPort.AllOf(_options);
        foreach (var port in ServerPort.AllOf(next).Where(port => !held.Exists(port.Clashes)))
        {
            try
            {
                network.Reserve(new IPEndPoint(port.Host, port.Number)).Dispose();
            }
            catch (SocketException exception)
            {
                return $"cannot listen on port {port.Number} ({port.Setting}): {exception.Message}";
            }
        }

        return store?.Files is { IsDeferred: true } && !mayDeferStore ? DirectoryLocation.FindObstacle(next.Streaming.Directory) : null;
    }

    private void RestartFor(string reason, ServerOptions next)
    {
        // The store stays where it is, even if the block that named its directory has come or gone. One that is not made yet is nowhere.
        ServerLog.Restarting(_logger, reason);
        var isSettled = next.Streaming.Directory == _options.Streaming.Directory || store?.Files is { IsDeferred: true };
        Restart!(isSettled ? [] : ["-dir", _options.Streaming.Directory]);
    }

    private string Refuse(string reason)
    {
        ServerLog.ReloadFailed(_logger, reason);
        return reason;
    }
}
