using Bayou.Hosting.Configuration;
using Bayou.Hosting.Silos;
using Microsoft.AspNetCore.Builder;

namespace Bayou.Hosting;

/// <summary>
/// Optional part that a program or a package adds to the server, such as a dashboard or a database. An application that embeds the server thus does not depend
/// on the packages of features that it does not use.
/// </summary>
/// <param name="Name">Name of the feature; its package, if it has one, is <c>Bayou.</c> plus this name.</param>
/// <param name="Add">Adds its services, or replaces existing ones.</param>
/// <param name="Map">Adds its pages, ahead of the server's own.</param>
/// <param name="Databases">Its database driver, if any.</param>
/// <param name="AddToSilo">Adds to each silo that the server runs; it is given the server's services.</param>
/// <param name="Grains">Runs the grains in place of Orleans.</param>
internal sealed record ServerFeature(
    string Name, Action<WebApplicationBuilder, ServerOptions>? Add = null, Action<WebApplication, ServerOptions>? Map = null,
    IDatabaseDriver? Databases = null, Action<ISiloBuilder, IServiceProvider, ServerOptions>? AddToSilo = null, IGrainHosting? Grains = null)
{
    public const string Dashboard = "Dashboard";
    public const string Postgres = "Postgres";
    public const string Telemetry = "Telemetry";

    /// <summary>The replacement for Orleans that one of the features brings; null if Orleans runs.</summary>
    public static IGrainHosting? FindGrainHosting(IReadOnlyList<ServerFeature> features) =>
        features.FirstOrDefault(static feature => feature.Grains is not null)?.Grains;
}
