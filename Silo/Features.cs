using Bayou.Dashboard;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Postgres;
using Bayou.Silo.Postgres;
using Bayou.Silo.Signals;
using Bayou.Telemetry;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.WindowsServices;

namespace Bayou.Silo;

/// <summary>The features that this program adds for each role, and for applications that embed it.</summary>
internal static class Features
{
    private static readonly ServerFeature Lifetime = new(nameof(Lifetime), AddLifetime);
    private static readonly ServerFeature Metadata = new(nameof(Metadata), PostgresServices.AddPostgres, AddToSilo: PostgresServices.AddToSilo);

    public static IReadOnlyList<ServerFeature> OfApplication { get; } = [TelemetryServices.Feature, DashboardPages.Feature, PostgresDriver.Feature];

    public static IReadOnlyList<ServerFeature> OfServer { get; } = [Lifetime, .. OfApplication, Metadata];

    public static IReadOnlyList<ServerFeature> OfGateway { get; } = [Lifetime, TelemetryServices.Feature];

    public static IReadOnlyList<ServerFeature> OfStandby { get; } = [Lifetime];

    private static void AddLifetime(WebApplicationBuilder builder, ServerOptions options)
    {
        builder.Services.AddHostedService<IdleMemory>();
        if (WindowsServiceHelpers.IsWindowsService())
        {
            builder.Services.AddWindowsService(static service => service.ServiceName = "bayou");
        }
        else
        {
            builder.Services.AddSingleton<IHostLifetime, SignalLifetime>();
        }
    }
}
