using System.Diagnostics;
using System.Text.Json.Serialization;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Silos;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Dashboard;

namespace Bayou.Dashboard;

/// <summary>
/// The server's own page, and Orleans' dashboard: grains, their calls, silos. Off unless it is given a port, since it watches every grain call while a user has
/// the dashboard open.
/// </summary>
internal static partial class DashboardPages
{
    public const string Path = "/dashboard";

    /// <summary>The dashboard as a feature of the server.</summary>
    public static ServerFeature Feature { get; } = new(ServerFeature.Dashboard, AddDashboardPages, MapDashboardPages, AddToSilo: AddToSilo);

    /// <summary>Collects what the server's own page shows.</summary>
    private static void AddDashboardPages(WebApplicationBuilder builder, ServerOptions options)
    {
        if (options.Gateway.Dashboard is not null)
        {
            builder.Services.AddSingleton<StreamHistory>();
            builder.Services.AddSingleton(static provider => new RateHistory(
                async () => provider.GetRequiredService<StreamHistory>().Add(await provider.GetRequiredService<IChannelAdministration>().CountAsync()),
                provider.GetRequiredService<TimeProvider>()));
            builder.Services.AddHostedService(static provider => provider.GetRequiredService<RateHistory>());
        }
    }

    /// <summary>Collects the data for Orleans' pages. Every silo of a cluster has to, or the pages cannot show that silo.</summary>
    private static void AddToSilo(ISiloBuilder silo, IServiceProvider server, ServerOptions options)
    {
        if (options.Gateway.Dashboard is not null)
        {
            // Orleans' live log would show every log line of this server to each visitor.
            silo.AddDashboard(static dashboard => dashboard.HideTrace = true);
            silo.Services.AddRouting().AddSingleton(server.GetRequiredService<DiagnosticListener>());
            silo.Services.AddSingleton(static provider =>
                new OrleansPages(new ApplicationBuilder(provider).UseRouting().UseEndpoints(static pages => pages.MapOrleansDashboard(Path)).Build()));
        }
    }

    /// <summary>Serves the pages on their port.</summary>
    private static void MapDashboardPages(WebApplication app, ServerOptions options)
    {
        if (options.Gateway.Dashboard is not null)
        {
            app.Use(new DashboardAccess(app.Services.GetRequiredService<CurrentSettings>()).InvokeAsync);
            app.MapGet(BayouPage.Rates, static context =>
                context.Response.WriteAsJsonAsync(context.RequestServices.GetRequiredService<RateHistory>().Rates, RateJson.Default.DoubleArray));
            app.Map(Path + "/{**page}", AnswerFromSiloAsync);
        }
    }

    /// <summary>Answers Orleans' pages from the silo's services, which end with the silo.</summary>
    private static Task AnswerFromSiloAsync(HttpContext context)
    {
        try
        {
            context.RequestServices = context.RequestServices.GetRequiredService<SiloHost>().Services;
        }
        catch (SiloUnavailableException exception)
        {
            return Results.Text(exception.Message, statusCode: StatusCodes.Status503ServiceUnavailable).ExecuteAsync(context);
        }

        context.SetEndpoint(endpoint: null);
        context.Request.RouteValues.Clear();
        return context.RequestServices.GetRequiredService<OrleansPages>().Answer(context);
    }

    private sealed record OrleansPages(RequestDelegate Answer);

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
    [JsonSerializable(typeof(double[]))]
    private sealed partial class RateJson : JsonSerializerContext;
}
