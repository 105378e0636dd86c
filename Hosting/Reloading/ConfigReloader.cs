using System.Globalization;
using Bayou.Gateway;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Logging;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Reloading;

/// <summary>
/// Reads the configuration again while the server runs, and applies the changes that can be reloaded. A faulty configuration is logged and changes nothing.
/// </summary>
internal sealed class ConfigReloader(ConfigSource source, GatewayReload gateway, IEnumerable<ILoggerProvider> logs, ILoggerFactory loggers)
    : IConfigurationReload
{
    private readonly Lock _gate = new();
    private readonly ILogger _logger = loggers.CreateLogger(ServerHost.LogCategory);
    private ServerOptions _options = source.Options;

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

    private string? Apply(LoadResult loaded)
    {
        var plan = loaded.Options is { } options ? ReloadPlan.Of(_options, options) : null;
        if (plan?.Options is not { } next)
        {
            return Refuse(plan?.Refusal ?? string.Join("; ", loaded.Errors));
        }

        // Steps that can fail come first: certificates are read, and new files are written and opened, before anything has changed.
        var settings = gateway.Prepare(source.Files.Apply(next.Gateway, out var tooFew));
        if (next.PidFile is { } pidFile && pidFile != _options.PidFile)
        {
            File.WriteAllText(pidFile, Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
        }

        foreach (var log in logs.OfType<ServerLoggerProvider>())
        {
            log.Change(next.Logging);
        }

        gateway.Apply(settings);
        _options = next;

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

    private string Refuse(string reason)
    {
        ServerLog.ReloadFailed(_logger, reason);
        return reason;
    }
}
