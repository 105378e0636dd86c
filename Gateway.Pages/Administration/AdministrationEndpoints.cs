using Bayou.Gateway.Stan;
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
        var responder = new AdministrationResponder(new AdministrationAccess(endpoints.ServiceProvider.GetRequiredService<CurrentSettings>()));
        ActivatorUtilities.CreateInstance<ClusterEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<ChannelEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<MessageEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<BucketEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<ObjectEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        ActivatorUtilities.CreateInstance<MirrorEndpoints>(endpoints.ServiceProvider).Map(endpoints, responder);
        var clients = endpoints.ServiceProvider.GetRequiredService<IClientAdministration>();
        responder.MapAction<CloseClientRequest>(endpoints, "/bayou/clients/close", request => StanNames.IsClientId(request.ClientId ?? "")
            ? clients.CloseAsync(request.ClientId!, request.DryRun)
            : AdministrationResponder.Missing("client_id"));
        var backups = endpoints.ServiceProvider.GetRequiredService<IBackupAdministration>();
        responder.MapFile(endpoints, "/bayou/backup", (query, file, cancellation) =>
            backups.WriteAsync(ChannelFilter.Parse(query).Pattern, file, cancellation));
        endpoints.MapMethods("/bayou/openapi.json", AdministrationResponder.Reading, static context =>
            Results.Stream(OpenApi(), "application/json").ExecuteAsync(context));
        return endpoints;
    }

    /// <summary>Opens the OpenAPI description of the pages and actions.</summary>
    internal static Stream OpenApi() => typeof(AdministrationEndpoints).Assembly.GetManifestResourceStream(OpenApiResource)!;
}
