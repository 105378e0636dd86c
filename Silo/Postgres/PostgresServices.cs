using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Health;
using Bayou.Postgres.Importing;
using Bayou.Storage.Postgres;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace Bayou.Silo.Postgres;

/// <summary>
/// Makes Orleans keep its membership and the clients' sessions in PostgreSQL, with its own providers, if configured. The list of channels and their content
/// stay with the replicas.
/// </summary>
internal static class PostgresServices
{
    private const string Invariant = "Npgsql";

    /// <summary>Adds the database services to the server, if the options ask for PostgreSQL.</summary>
    public static void AddPostgres(WebApplicationBuilder builder, ServerOptions options)
    {
        if (options.UsesPostgres)
        {
            AddDatabase(builder.Services, options);
        }
    }

    /// <summary>Sets up a silo for the database, if the options ask for PostgreSQL.</summary>
    public static void AddToSilo(ISiloBuilder silo, IServiceProvider server, ServerOptions options)
    {
        if (options.UsesPostgres)
        {
            var watch = server.GetRequiredService<DatabaseWatch>();
            silo.Services.AddSingleton(server.GetRequiredService<NpgsqlDataSource>()).AddSingleton<ISessionRows, PostgresSessions>();

            // In the first stage, since Orleans reads its membership early.
            silo.AddStartupTask((own, token) => watch.PrepareAsync(own.GetRequiredService<ILocalSiloDetails>(), token), ServiceLifecycleStage.First);
            UsePostgres(silo, options);
        }
    }

    /// <summary>Adds the data source and its watch.</summary>
    private static void AddDatabase(IServiceCollection services, ServerOptions options)
    {
        var connectionString = SqlSource.WithUsualMode(options.Postgres);
        services.AddSingleton(_ => DatabaseSessions.Open(
            new NpgsqlConnectionStringBuilder(connectionString) { ApplicationName = "bayou" }, PostgresSchema.Name));

        // During an outage these categories log every attempt several times, with stacks. The watch reports it once, as does the gateway whose request failed.
        services.AddLogging(static logging => logging.AddFilter("Orleans.Storage.AdoNetGrainStorage", LogLevel.Critical)
            .AddFilter(typeof(ClusterStorage).FullName, LogLevel.Critical).AddFilter("Orleans.Grain", LogLevel.Critical));
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<DatabaseWatch>(provider, connectionString));
        services.AddHostedService(static provider => provider.GetRequiredService<DatabaseWatch>());
        services.AddHealthChecks()
            .Add(new("database", static provider => provider.GetRequiredService<DatabaseWatch>(), failureStatus: null, tags: [HealthPages.Readiness]));
    }

    /// <summary>Points Orleans' clustering and storage providers at the database.</summary>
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
            (provider, _) => new ClusterStorage(
                provider.GetRequiredKeyedService<IGrainStorage>(Invariant), options.Streaming.ClusterId, provider.GetRequiredService<ReplicaHost>()));
    }
}
