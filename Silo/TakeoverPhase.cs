using System.Globalization;
using System.Net;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Reloading;
using Bayou.Hosting.Stores;
using Bayou.Hosting.Takeover;
using Bayou.Import.JetStream;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Silo.Signals;
using Bayou.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo;

/// <summary>
/// The time before the first start in which the files of nats-server are taken over. The process has its log, heeds signals and answers probes. It takes no
/// clients: one that published now would believe that a stream has stored its message.
/// </summary>
internal static class TakeoverPhase
{
    /// <summary>Runs the takeover, if one is needed. False if the process was told to stop meanwhile.</summary>
    public static async Task<bool> RunAsync(ServerOptions options, LoadResult loaded, FileBudget files, StoreLocation place)
    {
        if (TakeoverChoice.FindDue(options, loaded.NamesDirectory, place.Notes.Add) is not { } found)
        {
            return true;
        }

        // Before the monitoring port is opened, which would fail too, and name no cause.
        RunningNatsServer.RequireNone(found);
        RunningNatsServer.RequireFreePorts(options);
        var cluster = ClusterTakeover.Of(options, found);
        await using var host = Build(options, loaded.Configuration, files, cluster?.Description);
        var signals = SignalLifetime.Of(host);
        signals?.DefersReloads = true;
        await host.StartAsync();
        var stopping = host.Lifetime.ApplicationStopping;
        var log = TakeoverLog.To(host.Services.GetRequiredService<ILoggerFactory>().CreateLogger(ServerHost.LogCategory));
        try
        {
            if (options.PidFile is { } pidFile)
            {
                await File.WriteAllTextAsync(pidFile, Environment.ProcessId.ToString(CultureInfo.InvariantCulture), stopping);
            }

            var missing = new MissingFolders(options.Streaming.Directory);
            await Task.Run(() => cluster?.RunAsync(host.Services, log, stopping) ?? TakeOverAloneAsync(options, found, log, stopping), stopping);
            place.NoteTakeover(missing);
            signals?.HandOver();
            return !stopping.IsCancellationRequested;
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            log.Tell("The takeover was stopped. The next start begins it again");
            return false;
        }
        finally
        {
            await host.StopAsync();
            host.Services.FlushLogs();
        }
    }

    /// <summary>
    /// Says "starting" to all probes. Those that would end the process pass: liveness, and the startup probe of Kubernetes, which has a time limit and the same
    /// address as the question whether the server serves.
    /// </summary>
    internal static Task AnswerAsync(HttpContext context)
    {
        var (query, isOfKubernetes) = (context.Request.Query, context.Request.Headers.UserAgent.ToString().StartsWith("kube-probe/", StringComparison.Ordinal));
        var passes = context.Request.Path.Value switch
        {
            "/" or "/livez" => true,
            "/startupz" => isOfKubernetes,
            "/healthz" => query.ContainsKey("js-enabled-only") || query.ContainsKey("js-enabled") || (isOfKubernetes && query.Count == 0),
            _ => false,
        };
        context.Response.StatusCode = passes ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync("""{"status":"starting","error":"the streams of nats-server are being taken over"}""", context.RequestAborted);
    }

    /// <summary>
    /// Another server of a fault tolerance group may have the directory. This one stands by here until there is a store: if that takeover is refused, an
    /// ordinary standby would get the directory and begin with an empty one.
    /// </summary>
    private static async Task TakeOverAloneAsync(ServerOptions options, LocalFiles found, TakeoverLog log, CancellationToken stopping)
    {
        var (group, directory) = (options.Streaming.FaultToleranceGroup, options.Streaming.Directory);
        var pauses = new Backoff(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1));
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                await new StoreTakeover(options, log).RunAtStartAsync(found, stopping);
                return;
            }
            catch (IOException) when (group.Length > 0 && StagedStore.Exists(directory))
            {
                return;
            }
            catch (StoreInUseException) when (group.Length > 0)
            {
                if (isFirst)
                {
                    log.Tell($"Standby of group {group}, while another server takes over the streams of nats-server");
                }
            }

            await Task.Delay(pauses.Next(), stopping);
        }
    }

    /// <summary>Builds a host that has routes only if there is a description to send over them.</summary>
    private static WebApplication Build(ServerOptions options, IConfiguration configuration, FileBudget files, IRouteInfoExtension? description)
    {
        // A host needs a port for clients, so it gets one that no client knows, with a login that none has.
        var gateway = options.Gateway;
        options = options with
        {
            Gateway = new GatewayOptions
            {
                Host = IPAddress.Loopback,
                Port = 0,
                AuthToken = Chance.SecretHex(32),
                ServerName = gateway.ServerName,
                MonitoringPort = gateway.MonitoringPort,
                MonitoringHost = gateway.MonitoringHost ?? gateway.Host,
                IsMonitoringEncrypted = gateway.IsMonitoringEncrypted,
                Tls = gateway.Tls,
                Cluster = description is null ? null : gateway.Cluster! with { NoAdvertise = true, Permissions = null },

                // The list of a folder with very many consumers is one message.
                MaxPayloadBytes = (int)new GatewayOptions().MaxPendingBytes / 2,
            },
        };
        var builder = CommonServices.CreateBuilder(options, configuration);
        builder.Services.AddNatsServer(options, new ConfigSource(options, files, () => new LoadResult { Options = options })).AddSingleton(options.Streaming);
        if (description is not null)
        {
            builder.Services.AddSingleton(description);
        }

        var app = builder.Build(options, Features.OfStandby);
        app.Run(AnswerAsync);
        return app;
    }
}
