using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Adds the <see cref="Operations"/> to a server.</summary>
public static class AdministrationEndpoints
{
    private const string OpenApiResource = "Bayou.Gateway.Administration.openapi.json";

    /// <summary>Health probes use HEAD.</summary>
    private static readonly string[] Reading = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>Adds what a server needs to run the operations, for its own ports and for its gateways.</summary>
    public static IServiceCollection AddAdministration(this IServiceCollection services) => services
        .AddSingleton<JetStreamCalls>()
        .AddSingleton<AdministrationResponder>()
        .AddSingleton<IServerTroubles, ServerTroubles>()
        .AddSingleton<LocalPages>()
        .AddSingleton<IPageService>(static provider => provider.GetRequiredService<LocalPages>());

    /// <summary>Lets a gateway process report its hubs and regions to the servers.</summary>
    public static IServiceCollection AddGatewayTroubles(this IServiceCollection services) => services.AddSingleton<IGatewayTroubles, ServerTroubles>();

    /// <summary>Maps a route for each operation, and <c>GET /bayou/openapi.json</c>, which describes them all.</summary>
    public static IEndpointRouteBuilder MapAdministration(this IEndpointRouteBuilder endpoints)
    {
        var services = endpoints.ServiceProvider;
        var requests = new HttpRequests(
            new AdministrationAccess(services.GetRequiredService<CurrentSettings>()), services.GetRequiredService<AdministrationResponder>());
        foreach (var operation in Operations.All)
        {
            endpoints.MapMethods(operation.Path, operation.IsPosted ? [HttpMethods.Post] : Reading, context => requests.AnswerAsync(context, operation));
        }

        endpoints.MapMethods("/bayou/openapi.json", Reading, static context =>
            Results.Stream(typeof(AdministrationEndpoints).Assembly.GetManifestResourceStream(OpenApiResource)!, "application/json").ExecuteAsync(context));
        return endpoints;
    }
}
