using Bayou.Gateway;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Pages.Streaming;
using Bayou.Gateway.Peers;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Reloading;
using Bayou.Hosting.Stores;
using Bayou.Silo.Signals;
using Bayou.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo;

/// <summary>
/// A standby server, which waits until the server that holds the store ends in any way; the operating system or the database notices that. Meanwhile it serves
/// core NATS, and its clients reach the active server over the routes.
/// </summary>
internal static class Standby
{
    /// <summary>How often the standby checks whether the store is free.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>Pause before the next attempt if the store seemed free but could not be opened.</summary>
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>Returns the store once this server has it, or null if the process was told to stop; and the configuration that is in force.</summary>
    public static async Task<(ISiloStore? Store, ConfigSource Source)> WaitAsync(
        StoreLocation place, Action<Exception> fail, ServerOptions options, IConfiguration configuration, ConfigSource source)
    {
        await using var server = Build(place, options, configuration, source);
        place.Notes.WriteTo(server.Services.GetRequiredService<ILoggerFactory>().CreateLogger(ServerHost.LogCategory));
        var stopping = server.Lifetime.ApplicationStopping;
        try
        {
            if (server.Services.GetService<UplinkClient>() is { } uplink)
            {
                // To learn the other servers of the NATS system, and to report a wrong login before it matters.
                await uplink.ConnectAsync(mayWait: true);
            }

            await server.StartAsync();
        }
        catch (OperationCanceledException) when (SignalLifetime.Of(server) is { IsToldToEnd: true })
        {
            return (null, source);
        }

        var lameDuck = server.Services.GetRequiredService<LameDuck>();
        ISiloStore? store = null;
        while (store is null && !stopping.IsCancellationRequested)
        {
            // A standby that is leaving lets another one have the store.
            store = await TryOpenAsync(place, fail, isWanted: !lameDuck.IsActive, stopping);
        }

        if (store is not null)
        {
            SignalLifetime.Of(server)?.HandOver();
        }

        if (stopping.IsCancellationRequested || lameDuck.IsActive)
        {
            store?.Dispose();
            store = null;
        }

        var discovered = DiscoveredServers.Of(server.Services);
        await server.StopAsync();
        place.Notes.Hold();
        server.Services.FlushLogs();
        return (store, source with
        {
            Options = server.Services.GetRequiredService<ConfigReloader>().Options,
            Standby = server.Services.GetRequiredService<ReloadableSettings>().Now,
            Discovered = discovered,
        });
    }

    /// <summary>Opens the store if it is free. Clients are served meanwhile, and the process can be stopped.</summary>
    private static async Task<ISiloStore?> TryOpenAsync(StoreLocation place, Action<Exception> fail, bool isWanted, CancellationToken stopping)
    {
        var pause = Interval;
        try
        {
            if (isWanted && await place.IsFreeAsync(stopping))
            {
                return await Task.Run(() => place.OpenAsync(fail), stopping).WaitAsync(stopping);
            }
        }
        catch (StoreInUseException)
        {
            pause = RetryPause;
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return null;
        }

        await Task.Delay(pause, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return null;
    }

    private static WebApplication Build(StoreLocation place, ServerOptions options, IConfiguration configuration, ConfigSource source)
    {
        var builder = CommonServices.CreateBuilder(options, configuration);
        builder.Services.AddNatsServer(options, source).AddSingleton(options.Streaming);
        if (options.ServesStreaming)
        {
            var awaited = new StoreMark(place.FindId(), options.Streaming.Store == StoreKind.Sql);
            builder.Services.AddSingleton(new StreamingClaim { Group = options.Streaming.FaultToleranceGroup, IsStandby = true, Store = awaited });
        }

        builder.Services.AddHostedService(provider => ActivatorUtilities.CreateInstance<ReadinessAnnouncer>(provider, options, true));
        var app = builder.Build(options, Features.OfStandby);
        app.MapMonitoring();
        app.MapStandbyMonitoring();

        // A standby may wait for months, so the probes that end a process pass. Clients belong at the active server.
        app.MapGet("/livez", static context => context.Response.WriteAsync("Healthy", context.RequestAborted));
        app.MapGet("/startupz", static context => context.Response.WriteAsync("Healthy", context.RequestAborted));
        app.MapGet("/readyz", static context =>
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return context.Response.WriteAsync("Unhealthy", context.RequestAborted);
        });
        return app;
    }
}
