using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using System.Text.Json;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Jobs;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The pages that a NATS server has on its monitoring port.</summary>
public static class MonitoringEndpoints
{
    private static readonly (string Path, string Title)[] IndexEntries =
    [
        ("varz", "General"), ("jsz", "JetStream"), ("connz", "Connections"), ("accountz", "Accounts"), ("accstatz", "Figures of accounts"),
        ("subsz", "Subscriptions"), ("routez", "Routes"), ("leafz", "Leaf nodes"), ("gatewayz", "Gateways"), ("healthz", "Health probe"),
    ];

    private static MonitoringJson Json => MonitoringJson.Default;

    /// <summary>Maps the pages and their index for every HTTP method, as nats-server does, since probes use HEAD. Callers may map further pages.</summary>
    public static IEndpointRouteBuilder MapMonitoring(this IEndpointRouteBuilder endpoints)
    {
        Map(endpoints, "/varz", static async context => MonitoringAnswer.Json(context, await Get<VarzPage>(context).BuildAsync(), Json.VarzReport));
        Map(endpoints, "/connz", static context => MonitoringAnswer.Json(context, Get<ConnzPage>(context).Build(context.Request.Query), Json.ConnzReport));
        Map(endpoints, "/routez", static context => MonitoringAnswer.Json(context, Get<RoutezPage>(context).Build(context.Request.Query), Json.RoutezReport));
        Map(endpoints, "/subsz", static context => MonitoringAnswer.Json(context, Get<SubszPage>(context).Build(context.Request.Query), Json.SubszReport));
        Map(endpoints, "/subscriptionsz", static context =>
            MonitoringAnswer.Json(context, Get<SubszPage>(context).Build(context.Request.Query), Json.SubszReport));
        Map(endpoints, "/accountz", static context =>
            MonitoringAnswer.Json(context, Get<AccountzPage>(context).Build(context.Request.Query), Json.AccountzReport));
        Map(endpoints, "/accstatz", static context =>
            MonitoringAnswer.Json(context, Get<AccstatzPage>(context).Build(context.Request.Query), Json.AccstatzReport));
        Map(endpoints, "/jsz", static async context => context.RequestServices.GetService<IJetStreamReports>() is { } jetStream
            ? MonitoringAnswer.Json(context, JsonElement.Parse(
                await jetStream.BuildAsync(context.Request.Query) ?? throw new MonitoringQueryException("filtered response: not leader")), Json.JsonElement)
            : MonitoringAnswer.Json(context, Get<AbsentFeatures>(context).BuildJsz(context.Request.Query), Json.JszReport));
        Map(endpoints, "/metrics/jetstream", static async context => context.RequestServices.GetService<IJetStreamReports>() is { } jetStream
            ? Results.Text(await jetStream.BuildMetricsAsync(), PrometheusText.ContentType, Encoding.UTF8)
            : Results.NotFound());
        Map(endpoints, "/leafz", static context => MonitoringAnswer.Json(context, Get<LeafzPage>(context).Build(context.Request.Query), Json.LeafzReport));
        Map(endpoints, "/gatewayz", static context =>
            MonitoringAnswer.Json(context, Get<GatewayzPage>(context).Build(context.Request.Query), Json.GatewayzReport));
        Map(endpoints, "/healthz", AnswerHealthAsync);
        Map(endpoints, "/", static _ => Results.Text(IndexPage(), "text/html", Encoding.UTF8));
        return endpoints;
    }

    internal static void AddMonitoringPages(this IServiceCollection services)
    {
        services.AddSingleton<RequestCounter>();
        services.AddSingleton<IProcessUsage, ProcessUsage>();
        services.AddSingleton(static provider => new VarzPage(
            provider.GetRequiredService<ReloadableSettings>(),
            provider.GetRequiredService<ServerIdentity>(),
            provider.GetRequiredService<GatewayEndpoints>(),
            provider.GetRequiredService<ConnectionRegistry>(),
            provider.GetRequiredService<AccountTable>(),
            provider.GetRequiredService<ClientUrls>(),
            provider.GetService<RouteMesh>(),
            provider.GetRequiredService<RequestCounter>(),
            provider.GetRequiredService<IProcessUsage>(),
            provider.GetService<IJetStreamReports>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetService<LeafRegistry>(),
            provider.GetService<SuperClusterMesh>()));
        services.AddSingleton(static provider => new RoutezPage(
            provider.GetService<RouteMesh>(), provider.GetRequiredService<ServerIdentity>(), provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton(static provider => new GatewayMetrics(
            provider.GetRequiredService<IMeterFactory>(),
            provider.GetRequiredService<ConnectionRegistry>(),
            provider.GetRequiredService<AccountTable>(),
            provider.GetService<RouteMesh>(),
            provider.GetRequiredService<ServerIdentity>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetService<LeafServer>(),
            provider.GetService<SuperClusterMesh>(),
            provider.GetRequiredService<StandingJobs>(),
            provider.GetService<HubConnections>()));
        services.TryAddSingleton<StandingJobs>();
        services.AddSingleton<HealthPage>();
        services.AddSingleton<ConnzPage>();
        services.AddSingleton(static provider => new ClientList(
            provider.GetRequiredService<ConnectionRegistry>(),
            provider.GetRequiredService<AccountTable>(),
            provider.GetRequiredService<ServerIdentity>(),
            provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton<SubszPage>();
        services.AddSingleton<LeafzPage>();
        services.AddSingleton<GatewayzPage>();
        services.AddSingleton<AccountzPage>();
        services.AddSingleton<AccstatzPage>();
        services.AddSingleton<AbsentFeatures>();
        services.AddSingleton<SystemService>();
        services.AddHostedService(static provider => provider.GetRequiredService<SystemService>());
        services.AddSingleton<IStartupFilter, RepeatedSlashes>();
    }

    private static async Task<IResult> AnswerHealthAsync(HttpContext context)
    {
        var report = await Get<HealthPage>(context).BuildAsync(context.Request.Query, context.Request.Headers.UserAgent.ToString());
        var json = ReportJson.Write(report with { StatusCode = null }, Json.HealthReport);
        return MonitoringAnswer.Text(context, Encoding.UTF8.GetString(json), report.StatusCode!.Value);
    }

    private static void Map(IEndpointRouteBuilder endpoints, string path, Func<HttpContext, IResult> answer) =>
        Map(endpoints, path, context => Task.FromResult(answer(context)));

    private static void Map(IEndpointRouteBuilder endpoints, string path, Func<HttpContext, Task<IResult>> answer) =>
        endpoints.Map(path, async context =>
        {
            Get<RequestCounter>(context).Count(path);
            await (await AnswerAsync(context, answer)).ExecuteAsync(context);
        });

    private static async Task<IResult> AnswerAsync(HttpContext context, Func<HttpContext, Task<IResult>> answer)
    {
        try
        {
            return await answer(context);
        }
        catch (MonitoringQueryException e)
        {
            return MonitoringAnswer.BadRequest(e.Message);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return Results.Text("The cluster does not answer now.", statusCode: StatusCodes.Status503ServiceUnavailable);
        }
    }

    private static T Get<T>(HttpContext context)
        where T : notnull => context.RequestServices.GetRequiredService<T>();

    private static string IndexPage()
    {
        var page = new StringBuilder("<!DOCTYPE html><html lang=\"en\"><head><title>Bayou</title></head><body><h1>Bayou ");
        page.Append(ServerIdentity.BayouVersion).Append("</h1><ul>");
        foreach ((var path, var title) in IndexEntries)
        {
            page.Append("<li><a href=\"./").Append(path).Append("\">").Append(title).Append("</a></li>");
        }

        return page.Append("</ul></body></html>").ToString();
    }
}

/// <summary>How often each page was asked for.</summary>
internal sealed class RequestCounter
{
    private readonly ConcurrentDictionary<string, long> _counts = new(StringComparer.Ordinal);

    public void Count(string path) => _counts.AddOrUpdate(path, 1, static (_, count) => count + 1);

    public IReadOnlyDictionary<string, long> Snapshot() => new SortedDictionary<string, long>(_counts.ToDictionary(), StringComparer.Ordinal);
}

/// <summary>
/// Rewrites <c>//varz</c> to <c>/varz</c> before routing, since tools append the path to an address that ends in a slash. nats-server redirects instead, which
/// not every tool follows.
/// </summary>
internal sealed class RepeatedSlashes : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        app.Use(static (context, following) =>
        {
            while (context.Request.Path.Value is { } path && path.Contains("//", StringComparison.Ordinal))
            {
                context.Request.Path = path.Replace("//", "/", StringComparison.Ordinal);
            }

            return following(context);
        });
        next(app);
    };
}
