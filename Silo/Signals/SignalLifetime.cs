using System.Runtime.InteropServices;
using Bayou.Gateway;
using Bayou.Hosting;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Reloading;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo.Signals;

/// <summary>Controls the server by signals, as nats-server is controlled.</summary>
internal sealed partial class SignalLifetime(
    IHostApplicationLifetime application, LameDuck lameDuck, ConfigReloader reloader, IEnumerable<ILoggerProvider> logs, ILoggerFactory loggers)
        : IHostLifetime, IDisposable
{
    private readonly List<PosixSignalRegistration> _registrations = [];
    private readonly ILogger _logger = loggers.CreateLogger(ServerHost.LogCategory);

    /// <summary>Whether a signal has asked the process to end, so that a reload must not restart it.</summary>
    public bool IsToldToEnd { get => field || lameDuck.IsActive; private set; }

    public Task WaitForStartAsync(CancellationToken cancellationToken)
    {
        On(ServerSignal.Quit, End);
        On(PosixSignal.SIGQUIT, End);
        On(ServerSignal.Terminate, OnTerminate);
        if (!OperatingSystem.IsWindows())
        {
            On(ServerSignal.Reload, () => reloader.Reload());
            On(ServerSignal.Reopen, ReopenLog);
            On(ServerSignal.LameDuck, lameDuck.Enter);
        }

        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        foreach (var registration in _registrations)
        {
            registration.Dispose();
        }
    }

    private void On(PosixSignal signal, Action act)
    {
        if (!OperatingSystem.IsWindows())
        {
            SignalDisposition.Heed(ServerSignal.NumberOf(signal));
        }

        _registrations.Add(PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            act();
        }));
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
