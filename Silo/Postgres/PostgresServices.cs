using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Health;
using Bayou.Storage.Postgres;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace Bayou.Silo.Postgres;

/// <summary>
/// Has Orleans keep its membership and the clients' sessions in PostgreSQL, with its own providers, where that is wanted. Which channels there are, and
/// everything in them, stays with the replicas.
/// </summary>
internal static class PostgresServices
{
    private const string Invariant = "Npgsql";

    /// <summary>Adds to the server what the options ask for.</summary>
    public static void AddPostgres(WebApplicationBuilder builder, ServerOptions options)
    {
        if (options.UsesPostgres)
        {
            AddDatabase(builder.Services, options);
        }
    }

    /// <summary>The same for a silo.</summary>
    public static void AddToSilo(ISiloBuilder silo, IServiceProvider server, ServerOptions options)
    {
        if (options.UsesPostgres)
        {
            var watch = server.GetRequiredService<DatabaseWatch>();
            silo.Services.AddSingleton(server.GetRequiredService<NpgsqlDataSource>()).AddSingleton<ISessionRows, PostgresSessions>();

            // Orleans reads its membership early on.
            silo.AddStartupTask((own, token) => watch.PrepareAsync(own.GetRequiredService<ILocalSiloDetails>(), token), ServiceLifecycleStage.First);
            UsePostgres(silo, options);
        }
    }

    /// <summary>Adds the database, and what watches it.</summary>
    private static void AddDatabase(IServiceCollection services, ServerOptions options)
    {
        services.AddSingleton(_ => DatabaseSessions.Open(
            new NpgsqlConnectionStringBuilder(options.Postgres) { ApplicationName = "bayou" }, PostgresSchema.Name));

        // While the database is away they report every try with its whole stack, several times; the watch says it once, and the gateway whose request failed.
        services.AddLogging(static logging => logging.AddFilter("Orleans.Storage.AdoNetGrainStorage", LogLevel.Critical)
            .AddFilter("Orleans.Grain", LogLevel.Critical));
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<DatabaseWatch>(provider, options.Postgres));
        services.AddHostedService(static provider => provider.GetRequiredService<DatabaseWatch>());
        services.AddHealthChecks()
            .Add(new("database", static provider => provider.GetRequiredService<DatabaseWatch>(), failureStatus: null, tags: [HealthPages.Readiness]));
    }

    /// <summary>Has the providers use it.</summary>
    private static void UsePostgres(ISiloBuilder silo, ServerOptions options)
    {
        silo.UseAdoNetClustering(builder => builder.Configure<NpgsqlDataSource>(
            static (clustering, database) => (clustering.Invariant, clustering.DataSource) = (Invariant, database)));
        silo.AddAdoNetGrainStorage(Invariant, builder => builder.Configure<NpgsqlDataSource>(static (storage, database) =>
        {
            (storage.Invariant, storage.DataSource) = (Invariant, database);
            storage.DeleteStateOnClear = true;
        }));
        silo.Services.AddGrainStorage(
            MetadataGrainStorage.SessionProviderName,
            (provider, _) => new ClusterStorage(provider.GetRequiredKeyedService<IGrainStorage>(Invariant), options.Streaming.ClusterId));
    }
}
