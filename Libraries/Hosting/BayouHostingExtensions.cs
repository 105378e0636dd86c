using System.Reflection;
using Bayou.Grains.Interfaces;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.Hosting;

/// <summary>Runs a server inside of an application.</summary>
public static class BayouHostingExtensions
{
    /// <summary>The server type of the <c>bayou</c> program, with all features, for applications that reference the program instead of this library.</summary>
    private static readonly Type? ProgramsServer = Type.GetType("Bayou.Silo.Hosting.BayouServer, bayou");

    /// <summary>
    /// Runs a Bayou server inside the application, for local and remote NATS and NATS Streaming clients. The server starts before the services that are added
    /// after it, stops after them, and logs through the application's logging. <see cref="BayouServer"/> tells where it listens.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="arguments">
    /// The server's command line, such as <c>"-p", "4222", "-dir", "data"</c> or <c>"-c", "bayou.conf"</c>; <c>-p -1</c> takes any free port.
    /// </param>
    /// <returns>The same builder.</returns>
    /// <exception cref="ArgumentException">
    /// The arguments, or the files that they name, are invalid, ask for a cluster, or need a package that was not added before; the message says what is wrong.
    /// </exception>
    public static IHostApplicationBuilder AddBayou(this IHostApplicationBuilder builder, params string[] arguments)
    {
        var features = FeaturesOf(builder);
        var environment = ConfigurationEnvironment.OfProcess() with { Databases = BayouServer.DriverIn(features) };
        var loaded = ServerConfiguration.Load(arguments, environment);
        if (loaded.Options is not { } options)
        {
            throw new ArgumentException($"No server can be started with these arguments. {loaded.ErrorOutput}{loaded.Output}".TrimEnd(), nameof(arguments));
        }

        if (options.Peers is { ByRoutes: true })
        {
            options = options with { Peers = null };
            const string warning = "a server in an application does not share its JetStream with those on its routes";
            loaded = loaded with { Options = options, Warnings = [.. loaded.Warnings, warning] };
        }

        if (options.Peers is not null || options.Role == ServerRole.Gateway || options.Streaming.FaultToleranceGroup.Length > 0)
        {
            throw new ArgumentException("A server of a cluster may have to start its process anew, so it is none for another application.", nameof(arguments));
        }

        if (FindMissing(options, features) is { } missing)
        {
            throw new ArgumentException(missing, nameof(arguments));
        }

        builder.Services.AddSingleton(provider => Create(options, loaded, provider.GetRequiredService<ILoggerFactory>(), features));
        if (ProgramsServer is not null)
        {
            builder.Services.AddSingleton(ProgramsServer, static provider => provider.GetRequiredService<BayouServer>());
        }

        builder.Services.AddHostedService(static provider => provider.GetRequiredService<BayouServer>());
        return builder;
    }

    /// <summary>Registers a package's feature for the server that is added next.</summary>
    /// <exception cref="InvalidOperationException">The server was added already.</exception>
    internal static IHostApplicationBuilder AddFeature(this IHostApplicationBuilder builder, ServerFeature feature)
    {
        if (builder.Services.Any(static service => service.ServiceType == typeof(BayouServer)))
        {
            throw new InvalidOperationException($"AddBayou{feature.Name}() must come before AddBayou().");
        }

        builder.Services.AddSingleton(feature);
        return builder;
    }

    private static List<ServerFeature> FeaturesOf(IHostApplicationBuilder builder)
    {
        var added = builder.Services.Where(static service => service.ServiceType == typeof(ServerFeature))
            .Select(static service => (ServerFeature)service.ImplementationInstance!);
        var programs = ProgramsServer?.GetProperty("Features", BindingFlags.NonPublic | BindingFlags.Static)!.GetValue(null);
        return [.. added.Concat((IEnumerable<ServerFeature>?)programs ?? []).DistinctBy(static feature => feature.Name, StringComparer.Ordinal)];
    }

    private static BayouServer Create(ServerOptions options, LoadResult loaded, ILoggerFactory logging, IReadOnlyList<ServerFeature> features) =>
        ProgramsServer is null
            ? new BayouServer(options, loaded, logging, features)
            : (BayouServer)Activator.CreateInstance(
                ProgramsServer, BindingFlags.NonPublic | BindingFlags.Instance, null, [options, loaded, logging, features], null)!;

    /// <summary>Finds a setting that needs a feature which is missing.</summary>
    private static string? FindMissing(ServerOptions options, List<ServerFeature> features)
    {
        (string Setting, string Name)[] asked =
        [
            (options.Streaming.Store == StoreKind.Sql ? "A store in PostgreSQL (store: sql)" : "", ServerFeature.Postgres),
            (options.Gateway.Dashboard is null ? "" : "The dashboard", ServerFeature.Dashboard),
            (options.Telemetry.Otlp is null ? "" : "The exporter (bayou { telemetry { otlp } })", ServerFeature.Telemetry),
        ];
        return asked.Where(setting => setting.Setting.Length > 0 && !features.Exists(feature => feature.Name == setting.Name))
            .Select(static missing =>
                $"{missing.Setting} is in a package of its own: add Bayou.{missing.Name}, and builder.AddBayou{missing.Name}() before AddBayou.")
            .FirstOrDefault();
    }
}
