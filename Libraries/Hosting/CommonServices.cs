using Bayou.Gateway;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Mqtt;
using Bayou.Gateway.Pages.Streaming;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Monitoring;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Health;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Reloading;
using Bayou.Records.Retries;
using Bayou.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting;

/// <summary>Services of every server, whatever its role: a listener for clients, monitoring pages, a log, signals.</summary>
internal static class CommonServices
{
    /// <summary>How long new clients wait for the streams when other servers could take them.</summary>
    public static readonly TimeSpan ClusterTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long the services may take to stop in good order.</summary>
    public static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(6);

    /// <summary>Creates a host builder with the server's log.</summary>
    public static WebApplicationBuilder CreateBuilder(ServerOptions options, IConfiguration configuration)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = "bayou" });
        builder.Configuration.AddConfiguration(configuration);
        builder.Logging.UseServerLog(options.Logging);

        // The host logs a failed start with the whole stack; ServerProcess reports it in one line.
        builder.Logging.AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.Critical);

        // The same holds for the silo, which also recommends the server GC; the workstation GC measured as fast here, and keeps a small server small.
        builder.Logging.AddFilter("Orleans.Runtime.Silo", LogLevel.Critical).AddFilter("Orleans.Runtime.SiloLifecycleSubject", LogLevel.Critical);
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRoutingCore();
        builder.Services.Configure<HostOptions>(host =>
        {
            host.ServicesStartConcurrently = true;
            host.ShutdownTimeout = ShutdownTimeout;
        });
        builder.Services.AddKeyedSingleton<TimeProvider>(
            KeyedService.AnyKey, static (provider, _) => new SteadyTime(provider.GetRequiredService<TimeProvider>()));
        builder.Services.AddSingleton<ProcessExit>(static provider => exitCode =>
        {
            provider.FlushLogs();
            Environment.Exit(exitCode);
        });
        builder.Services.AddSingleton<ProcessRestart>(static provider => () =>
        {
            provider.FlushLogs();
            FatalLine.Write($"Restart failed: {ProcessImage.StartAnew()}");
            Environment.Exit(1);
        });
        return builder;
    }

    /// <summary>Adds core NATS: listeners, accounts, routes, and the reload of their configuration.</summary>
    public static IServiceCollection AddNatsServer(this IServiceCollection services, ServerOptions options, ConfigSource source) => services
        .AddSingleton(provider => new ReloadableSettings(
            provider.GetRequiredService<GatewayOptions>(), provider.GetRequiredService<TimeProvider>(), provider.GetService<AccountFiles>(), source.Standby))
        .AddGateway(options.Gateway)
        .AddSingleton<AccountFiles, SyncedAccountFiles>()
        .AddSingleton(source)
        .AddSingleton(source.Discovered)
        .AddSingleton<ConfigReloader>()
        .AddSingleton<IConfigurationReload>(static provider => provider.GetRequiredService<ConfigReloader>());

    /// <summary>Adds the services for NATS Streaming clients.</summary>
    public static IServiceCollection AddStan(this IServiceCollection services, ServerOptions options)
    {
        var settled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        services.AddChannelAccess().AddNatsStreaming().AddSingleton<PeerKeys>()
            .AddSingleton(provider => ActivatorUtilities.CreateInstance<EncryptionGuard>(provider, options, settled));
        if (options is { ServesStreaming: true, Gateway.Cluster: not null })
        {
            services.AddSingleton<OtherClaims>();
        }

        var cipher = options.Streaming.CreateCipher();
        cipher?.Settled = settled.Task;
        return cipher is null ? services : services.AddSingleton(cipher);
    }

    /// <summary>Adds the services of JetStream and MQTT, if enabled. New clients wait up to <paramref name="timeout"/> for the streams to be known.</summary>
    public static IServiceCollection AddJetStream(this IServiceCollection services, ServerOptions options, TimeSpan timeout) =>
        options.Gateway.JetStream.IsEnabled
            ? services.AddSingleton(provider => new ClientGate(timeout, provider.GetRequiredService<TimeProvider>())).AddJetStreamGateway()
                .AddForwarding(options.Gateway).AddMqtt(options.Gateway).AddOwnStreams()
            : services.AddMqtt(options.Gateway);

    /// <summary>Adds health probes, metrics, and the log lines that announce readiness.</summary>
    public static IServiceCollection AddPages(this IServiceCollection services, ServerOptions options)
    {
        services.AddSingleton<ListeningFailure>().AddHostedService(provider => ActivatorUtilities.CreateInstance<ReadinessAnnouncer>(provider, options));
        services.AddMetrics().AddSingleton<StorageMetrics>().AddHealthPages();
        if (options.Peers is not null && options.Role == ServerRole.Server)
        {
            services.AddMemberCheck();
        }

        return services;
    }

    /// <summary>Builds the host with the given features. Pages are answered off the socket threads that read their requests.</summary>
    public static WebApplication Build(this WebApplicationBuilder builder, ServerOptions options, IReadOnlyList<ServerFeature> features)
    {
        foreach (var feature in features)
        {
            feature.Add?.Invoke(builder, options);
        }

        // After the features, since one of them may have replaced the clock.
        if (options.Streaming.Calls != CallTimes.Default)
        {
            var clock = builder.Services.Last(static service => service.ServiceType == typeof(TimeProvider) && !service.IsKeyedService);
            builder.Services.AddSingleton(options.Streaming.Calls.AttachTo((TimeProvider)clock.ImplementationInstance!));
        }

        var app = builder.Build();
        app.Use(LeaveSocketThreadAsync);
        foreach (var feature in features)
        {
            feature.Map?.Invoke(app, options);
        }

        return app;
    }

    /// <summary>Maps the pages of these services, and creates the metric instruments, so that tools such as dotnet-counters find them.</summary>
    public static void MapCommonPages(this WebApplication app, ServerOptions options)
    {
        app.MapMonitoring();
        app.MapStreamingMonitoring();
        app.MapMqttMonitoring();
        app.MapHealthPages();
        app.Services.GetRequiredService<GatewayMetrics>();
        app.Services.GetRequiredService<StanMetrics>();
        if (options.Role == ServerRole.Server)
        {
            app.Services.GetRequiredService<GrainMetrics>();
            app.Services.GetRequiredService<StorageMetrics>();
        }
    }

    /// <summary>Moves a request to the thread pool: a page may be slow, and the thread that read the request may serve every other socket, too.</summary>
    private static async Task LeaveSocketThreadAsync(HttpContext context, RequestDelegate next)
    {
        await Task.Yield();
        await next(context);
    }
}
