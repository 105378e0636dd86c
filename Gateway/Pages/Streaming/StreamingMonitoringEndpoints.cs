using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary>The pages under <c>/streaming</c> on the monitoring port.</summary>
public static class StreamingMonitoringEndpoints
{
    /// <summary>
    /// Maps <c>/streaming</c>, <c>/streaming/serverz</c>, <c>storez</c>, <c>clientsz</c>, <c>channelsz</c> and <c>isFTActive</c>
    /// as NATS Streaming has them. Paths must match exactly, but ASP.NET's routing ignores case and a trailing slash; so everything below <c>/streaming</c>
    /// goes to one handler that compares the paths itself.
    /// </summary>
    public static IEndpointRouteBuilder MapStreamingMonitoring(this IEndpointRouteBuilder endpoints)
    {
        var grains = endpoints.ServiceProvider.GetRequiredService<IGrainFactory>();
        var pages = ActivatorUtilities.CreateInstance<StreamingPages>(endpoints.ServiceProvider, () => FindMonitoring(grains));
        endpoints.Map("/streaming/{**page}", pages.AnswerAsync);
        return endpoints;
    }

    /// <summary>Maps the pages of a standby server, which only report that it is on standby for the active server.</summary>
    public static IEndpointRouteBuilder MapStandbyMonitoring(this IEndpointRouteBuilder endpoints)
    {
        var head = ActivatorUtilities.CreateInstance<PageHead>(endpoints.ServiceProvider);
        endpoints.Map("/streaming/isFTActive", static context => StreamingPages.AnswerFaultToleranceAsync(context, isActive: false));
        endpoints.Map("/streaming/serverz", context => StreamingAnswer.PageAsync(context, new ServerReport
        {
            ClusterId = head.ClusterId,
            ServerId = head.ServerId,
            Version = ServerIdentity.BayouVersion,
            Go = ServerIdentity.Runtime,
            State = "FT_STANDBY",
            Now = head.NowText,
            StartTime = GoFormat.Time(head.StartTime.Utc),
            Uptime = GoFormat.Uptime(head.Now - head.StartTime),
        }, StreamingJson.Default.ServerReport));
        return endpoints;
    }

    private static IMonitoringGrain FindMonitoring(IGrainFactory grains)
    {
        try
        {
            return grains.GetGrain<IMonitoringGrain>(0);
        }
        catch (ArgumentException exception)
        {
            throw new SiloUnavailableException("This gateway has not reached a server yet.", exception);
        }
    }
}
