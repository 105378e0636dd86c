using Bayou.Grains.Interfaces;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Health;
using Bayou.Hosting.Stores;
using Bayou.Import;
using Bayou.Postgres.Importing;
using Bayou.Storage;
using Bayou.Storage.Postgres;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Bayou.Postgres;

/// <summary>Validates settings as Npgsql would, before anything connects, and locates the store.</summary>
internal sealed class PostgresDriver : IDatabaseDriver
{
    private PostgresDriver()
    {
    }

    public static PostgresDriver Instance { get; } = new();

    /// <summary>The feature that adds stores in PostgreSQL.</summary>
    public static ServerFeature Feature { get; } = new(ServerFeature.Postgres, AddServices, Databases: Instance);

    public string? FindMistakeInSource(string source)
    {
        try
        {
            _ = SqlSource.ToConnectionString(source);
            return null;
        }
        catch (SourceException exception)
        {
            return exception.Message;
        }
    }

    public string? FindMistakeInConnection(string connectionString)
    {
        try
        {
            return new NpgsqlConnectionStringBuilder(SqlSource.WithUsualMode(connectionString)).Host is { Length: > 0 } ? null : "Host is missing";
        }
        catch (SourceException exception)
        {
            return exception.Message;
        }
        catch (ArgumentException)
        {
            // The exception's message would quote what may be a password.
            return "it must be of the form \"Host=...;Username=...;Password=...;Database=...\"";
        }
    }

    public string Describe(string source) => SqlSource.Describe(source);

    public StoreLocation PlaceOf(ServerOptions options) => new DatabaseLocation(options);

    private static void AddServices(WebApplicationBuilder builder, ServerOptions options)
    {
        if (options.Streaming.Store == StoreKind.Sql)
        {
            builder.Services.AddHealthChecks().Add(new(
                "store", static provider => new StoreCheck((PostgresStore)provider.GetRequiredService<ISiloStore>()), failureStatus: null,
                tags: [HealthPages.Readiness]));
        }

        if (options.Streaming is { Store: StoreKind.Sql, FaultToleranceGroup.Length: > 0 })
        {
            builder.Services.AddHostedService(
                static provider => ActivatorUtilities.CreateInstance<Succession>(provider, (PostgresStore)provider.GetRequiredService<ISiloStore>()));
        }
    }
}
