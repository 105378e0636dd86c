using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages and actions under <c>/bayou</c> on the monitoring port, which show and change the cluster, its groups and its channels.</summary>
public static class AdministrationEndpoints
{
    private const string OpenApiResource = "Bayou.Gateway.Administration.openapi.json";

    /// <summary>
    /// Maps the pages, which anybody may read; the actions, for callers that <see cref="GatewayOptions.AllowRemoteAdministration"/> admits; and <c>GET
    /// /bayou/openapi.json</c>, which describes them all.
    /// </summary>
    public static IEndpointRouteBuilder MapAdministration(this IEndpointRouteBuilder endpoints)
    {
        var responder = ActivatorUtilities.CreateInstance<AdministrationResponder>(
            endpoints.ServiceProvider, new AdministrationAccess(endpoints.ServiceProvider.GetRequiredService<CurrentSettings>()));
        var jetStream = new JetStreamCalls(endpoints.ServiceProvider.GetService<IStreamAdministration>());
        ActivatorUtilities.CreateInstance<ClusterEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<ChannelEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<MessageEndpoints>(endpoints.ServiceProvider, jetStream).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<BucketEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<ObjectEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<MirrorEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<ClientEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<ListEndpoints>(endpoints.ServiceProvider).Map(endpoints);
        ActivatorUtilities.CreateInstance<RegionEndpoints>(endpoints.ServiceProvider).Map(endpoints);
        ActivatorUtilities.CreateInstance<StreamEndpoints>(endpoints.ServiceProvider, jetStream).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<ConsumerEndpoints>(endpoints.ServiceProvider, jetStream).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<DeadLetterEndpoints>(endpoints.ServiceProvider, jetStream).Map(endpoints, responder);
        new BackupEndpoints(endpoints.ServiceProvider).Map(endpoints, responder);
        endpoints.MapMethods("/bayou/openapi.json", AdministrationResponder.Reading, static context =>
            Results.Stream(OpenApi(), "application/json").ExecuteAsync(context));
        return endpoints;
    }

    /// <summary>Opens the OpenAPI description of the pages and actions.</summary>
    internal static Stream OpenApi() => typeof(AdministrationEndpoints).Assembly.GetManifestResourceStream(OpenApiResource)!;
}
