using Bayou.Gateway;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Logging;
using Bayou.Records.Network;
using Bayou.Storage;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Reloading;

/// <summary>
/// Reads the configuration again while the server runs, and applies the changes that can be reloaded. A faulty configuration is logged and changes nothing.
/// </summary>
internal sealed class ConfigReloader(
    ConfigSource source, GatewayReload gateway, GatewayEndpoints endpoints, INetwork network, IEnumerable<ILoggerProvider> logs, ILoggerFactory loggers,
    ISiloStore? store = null) : IConfigurationReload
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
        if (plan.RestartReason is { } reason)
        {
            return RestartFor(reason, next);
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

    private string? RestartFor(string reason, ServerOptions next)
    {
        if (Restart is not { } restart)
        {
            return Refuse($"config reload not supported for {reason} on this server");
        }

        // The store stays where it is, even if the block that named its directory has come or gone. One that is not made yet is nowhere.
        ServerLog.Restarting(_logger, reason);
        restart(next.Streaming.Directory == _options.Streaming.Directory || store?.Files is { IsDeferred: true } ? [] : ["-dir", _options.Streaming.Directory]);
        return null;
    }

    private string Refuse(string reason)
    {
        ServerLog.ReloadFailed(_logger, reason);
        return reason;
    }
}
