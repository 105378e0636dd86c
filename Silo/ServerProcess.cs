using System.Diagnostics.CodeAnalysis;
using Bayou.Gateway.Pages.Streaming;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Reloading;
using Bayou.Hosting.Stores;
using Bayou.Import;
using Bayou.Postgres;
using Bayou.Replication;
using Bayou.Silo.Gateways;
using Bayou.Silo.Signals;
using Bayou.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo;

/// <summary>One run of the server as a process: from options to an exit code.</summary>
internal static class ServerProcess
{
    private const int Failed = 1;

    /// <summary>
    /// How long an orderly stop may take. Orleans records its leaving in a table that needs a quorum, and would retry for minutes if the quorum is gone, as
    /// when a whole cluster is stopped. Supervisors usually give a server ten seconds to stop.
    /// </summary>
    public static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(8);

    /// <param name="options">The options of the server.</param>
    /// <param name="loaded">The result of loading the options, with warnings and host configuration.</param>
    /// <param name="reload">Reads the configuration once more.</param>
    /// <returns>The code to exit with.</returns>
    public static async Task<int> RunAsync(ServerOptions options, LoadResult loaded, Func<LoadResult> reload)
    {
        ProcessImage.AwaitPredecessor();
        var files = FileBudget.Of(FileDescriptors.Measure()?.MaxCount ?? 0);
        FatalLine.IsJson = options.Logging.IsJson;
        try
        {
            loaded = StoreChoice.Settle(loaded);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return Fail($"STREAM: Failed to start: {exception.Message}");
        }

        (reload, options) = (StoreChoice.KeepOnReload(reload, options, loaded.Options!), loaded.Options!);
        var source = new ConfigSource(options, files, reload);
        options = options with { Gateway = files.Apply(options.Gateway, out var tooFew) };
        ISiloStore? store = null;
        using var place = options.Role == ServerRole.Gateway ? null : StoreLocation.Of(options, files, PostgresDriver.Instance, loaded.MayDeferStore);
        try
        {
            if (place is not null && await TakeoverPhase.RunAsync(options, loaded, files, place))
            {
                // A standby goes on with what it has reloaded, or users that were removed meanwhile would get in again.
                (store, source) = await OpenStoreAsync(place, options, loaded, source);
                options = source.Options with { Gateway = files.Apply(source.Options.Gateway, out tooFew) };
            }

            if (place is not null && store is null)
            {
                return 0;
            }
        }
        catch (Exception exception) when (exception is SourceException or IOException or UnauthorizedAccessException)
        {
            // Another server may have opened the store in this one's place.
            await RemoveNewStoreAsync(place, mayBeKnown: exception is StoreInUseException, static () => Task.CompletedTask);
            return Fail($"STREAM: Failed to start: {exception.Message}");
        }

        options = options with
        {
            Peers = store is null ? null : options.Peers?.For(store.Identity.Silo),
            Takeover = options.Peers is not null && TakeoverNote.IsOfCluster(options.Streaming.Directory)
                ? options.Takeover with { IsDone = true, Awaited = TakeoverNote.ReadAwaited(options.Streaming.Directory) }
                : options.Takeover,
        };
        WebApplication built;
        try
        {
            built = store is null
                ? GatewayHost.Build(options, loaded.Configuration, source, Features.OfGateway)
                : ServerHost.Build(options, loaded.Configuration, source, store, Stop, Features.OfServer);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Only the log and the server's own assemblies are opened here.
            await RemoveNewStoreAsync(place, mayBeKnown: false, () =>
            {
                store!.Dispose();
                return Task.CompletedTask;
            });
            var failure = exception is FileLoadException or FileNotFoundException ? "STREAM: Failed to start" : "Cannot open the log";
            return Fail($"{failure}: {exception.Message}");
        }

        await using var server = built;
        var logger = server.Services.GetRequiredService<ILoggerFactory>().CreateLogger(ServerHost.LogCategory);
        place?.Notes.WriteTo(logger);
        var restart = new TaskCompletionSource<string[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Services.GetRequiredService<ConfigReloader>().Restart = OperatingSystem.IsWindows() ? null : flags => restart.TrySetResult(flags);

        // Unobserved failures of background tasks are logged late rather than never.
        TaskScheduler.UnobservedTaskException += (_, failed) => ServerLog.Unobserved(logger, LevelOfUnobserved(failed.Exception), failed.Exception);
        try
        {
            await ServerHost.StartAsync(server, loaded.Warnings, tooFew, CancellationToken.None);
        }
        catch (Exception exception) when (server.Lifetime.ApplicationStopping.IsCancellationRequested && IsCutShort(exception) && !IsDeaf(server, out _))
        {
            // Told to stop while it started, or waited for the rest of its cluster.
            return await LeaveAsync(server, exitCode: 0);
        }
        catch (Exception exception)
        {
            // Most often an address is in use. Whatever the cause, it is reported in one line.
            ServerLog.StartFailed(logger, Describe(IsDeaf(server, out var reason) ? reason : exception));

            return await LeaveAsync(server, Failed, place, mayBeKnown: place is null || ServerHost.MayBeKnown(server, options));
        }

        return await ServeAsync(server, restart.Task, logger);
    }

    /// <summary>Waits until the server has stopped, and starts the program again if a reload has asked for that.</summary>
    private static async Task<int> ServeAsync(WebApplication server, Task<string[]> restart, ILogger logger)
    {
        // Not before the start is complete: a stop would cut that short.
        _ = restart.ContinueWith(_ => server.Lifetime.StopApplication(), TaskScheduler.Default);
        var isStopped = await IsStoppedAsync(server, logger);
        if (!isStopped && server.Services.GetService<ReplicaHost>() is { } replicas)
        {
            // The data are safe already; this spares the next start some reading.
            await replicas.CheckpointAsync();
        }

        if (restart.IsCompleted && SignalLifetime.Of(server) is not { IsToldToEnd: true })
        {
            server.Services.FlushLogs();
            return Fail($"Restart failed: {ProcessImage.StartAnew(await restart)}");
        }

        return isStopped ? 0 : Exit(server, HasFailedService(server) ? Failed : 0);
    }

    /// <summary>
    /// Opens the store. A server of a fault tolerance group waits until the others release it; null if the process was told to stop meanwhile.
    /// </summary>
    private static async Task<(ISiloStore? Store, ConfigSource Source)> OpenStoreAsync(
        StoreLocation place, ServerOptions options, LoadResult loaded, ConfigSource source)
    {
        try
        {
            return (await place.OpenAsync(Stop), source);
        }
        catch (StoreInUseException) when (options.Streaming.FaultToleranceGroup.Length > 0)
        {
            return await Standby.WaitAsync(place, Stop, options, loaded.Configuration, source);
        }
    }

    /// <summary>Reports on standard error why the server does not start, since there is no log yet.</summary>
    private static int Fail(string reason)
    {
        FatalLine.Write(reason);
        return Failed;
    }

    /// <summary>Waits until the server is told to stop and has done so; false if that takes too long, or a part of it fails.</summary>
    private static async Task<bool> IsStoppedAsync(WebApplication server, ILogger logger)
    {
        var told = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = server.Lifetime.ApplicationStopping.Register(told.SetResult);
        var stopped = server.WaitForShutdownAsync();
        await told.Task;
        await stopped.WaitAsync(StopLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stopped.IsCompleted)
        {
            return false;
        }

        try
        {
            await stopped;
            return true;
        }
        catch (Exception exception)
        {
            ServerLog.StopFailed(logger, exception);
            return false;
        }
    }

    /// <summary>
    /// Stops a partly started server and exits. The host is not disposed of: timers of a silo that was still starting run on for a moment, and would complain
    /// of missing services. The log closes first, since the reason is logged already and Orleans' lines about the cancelled start would bury it.
    /// </summary>
    private static async Task<int> LeaveAsync(WebApplication server, int exitCode, StoreLocation? failedIn = null, bool mayBeKnown = true)
    {
        server.Services.FlushLogs();
        await StopPartlyStartedAsync(server, TimeProvider.System);
        await RemoveNewStoreAsync(failedIn, mayBeKnown, async () =>
        {
            await server.Services.GetRequiredService<ReplicaHost>().DisposeAsync();
            server.Services.GetRequiredService<ISiloStore>().Dispose();
        });
        return Exit(server, exitCode);
    }

    internal static async Task StopPartlyStartedAsync(IHost server, TimeProvider time)
    {
        try
        {
            await server.StopAsync().WaitAsync(StopLimit, time);
        }
        catch (Exception exception) when (IsHarmlessToStop(exception) || HasFailedService(server))
        {
            // Orleans refuses to stop a silo that was still starting, and waits for a quorum with one that has started. All that was acknowledged is on disk.
        }

        static bool IsHarmlessToStop(Exception failure) => new AggregateException(failure).Flatten().InnerExceptions.All(
            static cause => cause.GetBaseException() is InvalidOperationException or TimeoutException or OperationCanceledException);
    }

    /// <summary>The host has logged such a failure and stops because of it. Its stop then throws the same exception.</summary>
    private static bool HasFailedService(IHost server) =>
        server.Services.GetServices<IHostedService>().Any(static service => service is BackgroundService { ExecuteTask.IsFaulted: true });

    /// <summary>Closes and removes the store that a failed start has made, so that a mistyped command leaves nothing in the working folder.</summary>
    private static async Task RemoveNewStoreAsync(StoreLocation? place, bool mayBeKnown, Func<Task> close)
    {
        if (place is not { HasNewStore: true })
        {
            return;
        }

        try
        {
            await close().WaitAsync(StopLimit);
            place.RemoveIfUnused(mayBeKnown);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or TimeoutException)
        {
            FatalLine.Write($"STREAM: The new store of the failed start stays: {exception.Message}");
        }
    }

    /// <summary>Flushes the log and ends the process, whatever may still run.</summary>
    private static int Exit(WebApplication server, int exitCode)
    {
        server.Services.FlushLogs();
        Environment.Exit(exitCode);
        return exitCode;
    }

    /// <summary>A proposal or a call to another server may fail after its caller has given up waiting for it. That is no fault of the program.</summary>
    internal static LogLevel LevelOfUnobserved(AggregateException failure) => failure.Flatten().InnerExceptions.All(
        static exception => exception.IsFailedCall() || IsEndOfOrleans(exception))
        ? LogLevel.Debug
        : LogLevel.Error;

    /// <summary>
    /// When a container of Orleans is disposed of, as after a takeover, Orleans puts this exception into tasks that nothing awaits. It was never thrown, so it
    /// has no stack.
    /// </summary>
    private static bool IsEndOfOrleans(Exception exception) =>
        exception is ObjectDisposedException { ObjectName: "This instance has been disposed", StackTrace: null };

    /// <summary>Whether a stop or the rest of the cluster has ended a start, and no fault of this server. Each starting part adds its exception.</summary>
    internal static bool IsCutShort(Exception exception) => new AggregateException(exception).Flatten().InnerExceptions.All(
        static cause => cause is OperationCanceledException || cause.GetBaseException() is ReplicaUnavailableException);

    /// <summary>Whether the server failed to listen on one of its addresses, or to write the files that tell of them.</summary>
    private static bool IsDeaf(WebApplication server, [NotNullWhen(true)] out Exception? reason)
    {
        reason = server.Services.GetRequiredService<GatewayEndpoints>().ListeningAsync().Exception
            ?? server.Services.GetRequiredService<ListeningFailure>().Reason;
        return reason is not null;
    }

    /// <summary>The message for a failed start. Prefers the outermost I/O exception, which names the address, as its inner exceptions do not.</summary>
    private static string Describe(Exception exception)
    {
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            if (cause is IOException)
            {
                return cause.Message;
            }
        }

        return exception.GetBaseException().Message;
    }

    /// <summary>
    /// Ends the process at once after a failed write or an inconsistent log, since later answers might be untrue; the next start reads what is on disk. The
    /// process restarts itself if another server has taken over its store (it may have to stand by) or if the store was rolled back (it goes on from there).
    /// </summary>
    private static void Stop(Exception reason)
    {
        FatalLine.Write($"STREAM: {reason.Message}");
        if (reason is StoreInUseException or StoreRolledBackException)
        {
            FatalLine.Write($"STREAM: Restart failed: {ProcessImage.StartAnew()}");
        }

        Environment.FailFast(reason.Message, reason);
    }
}
