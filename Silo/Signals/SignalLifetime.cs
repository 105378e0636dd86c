using System.Runtime.InteropServices;
using Bayou.Gateway;
using Bayou.Hosting;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Reloading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo.Signals;

/// <summary>Controls the server by signals, as nats-server is controlled.</summary>
internal sealed partial class SignalLifetime(
    IHostApplicationLifetime application, LameDuck lameDuck, ConfigReloader reloader, IEnumerable<ILoggerProvider> logs, ILoggerFactory loggers)
        : IHostLifetime, IDisposable
{
    private readonly List<PosixSignal> _signals = [];
    private readonly ILogger _logger = loggers.CreateLogger(ServerHost.LogCategory);
    private volatile bool _isDisposed;

    /// <summary>Whether a signal has asked the process to end, so that a reload must not restart it.</summary>
    public bool IsToldToEnd { get => field || lameDuck.IsActive; private set; }

    /// <summary>Whether a reload waits for the next host, since this one does not run on the configuration. Set before the start.</summary>
    public bool DefersReloads { get; set; }

    /// <summary>The lifetime of a host; null in a service of Windows.</summary>
    public static SignalLifetime? Of(IHost host) => host.Services.GetService<IHostLifetime>() as SignalLifetime;

    public Task WaitForStartAsync(CancellationToken cancellationToken)
    {
        On(ServerSignal.Quit, End);
        On(PosixSignal.SIGQUIT, End);
        On(ServerSignal.Terminate, OnTerminate);
        if (!OperatingSystem.IsWindows())
        {
            On(ServerSignal.Reload, DefersReloads ? null : () => reloader.Reload());
            On(ServerSignal.Reopen, ReopenLog);
            On(ServerSignal.LameDuck, lameDuck.Enter);
        }

        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Leaves further signals to the next host of this process. Returns when those that this host has taken have had their effect.</summary>
    public void HandOver() => _signals.ForEach(static signal => SignalRelay.Direct(signal, act: null));

    public void Dispose() => _isDisposed = true;

    private void On(PosixSignal signal, Action? act)
    {
        _signals.Add(signal);
        SignalRelay.Direct(signal, act is null ? null : ActUnlessDisposed);

        void ActUnlessDisposed()
        {
            if (!_isDisposed)
            {
                act();
            }
        }
    }

    /// <summary>
    /// Stops the server, except in lame duck mode: supervisors send SIGTERM soon after asking for that mode, which ends when the clients are gone.
    /// </summary>
    private void OnTerminate()
    {
        if (lameDuck.IsActive)
        {
            LogAlreadyLeaving(_logger);
        }
        else
        {
            End();
        }
    }

    private void End()
    {
        IsToldToEnd = true;
        application.StopApplication();
    }

    private void ReopenLog()
    {
        foreach (var log in logs.OfType<ServerLoggerProvider>())
        {
            log.Reopen();
        }
    }

    [LoggerMessage(5012, LogLevel.Information, "Stop requested in lame duck mode: the server stops when the last client is gone")]
    private static partial void LogAlreadyLeaving(ILogger logger);
}
