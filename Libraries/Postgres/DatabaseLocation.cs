using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Postgres.Importing;
using Bayou.Storage;
using Bayou.Storage.Postgres;
using Npgsql;

namespace Bayou.Postgres;

/// <summary>A store in tables of PostgreSQL.</summary>
internal sealed class DatabaseLocation : StoreLocation
{
    private readonly PostgresStoreOptions _options;
    private readonly StoreWatch _watch;

    public DatabaseLocation(ServerOptions options)
    {
        _options = new PostgresStoreOptions
        {
            ConnectionString = SqlSource.ToConnectionString(options.Sql.Source, SslMode.Prefer),
            MaxConnections = options.Sql.MaxConnections,
            Server = $"process {Environment.ProcessId} on {Environment.MachineName}",
            HasStandby = options.Streaming.FaultToleranceGroup.Length > 0,
        };
        _watch = new StoreWatch(_options, TimeProvider.System, Notes.Add);
    }

    public override async Task<ISiloStore> OpenAsync(Action<Exception> fail)
    {
        var store = await OpenAnyAsync(fail);
        if (store.Groups.Count > 0 || !SqlStore.Exists(_options.ConnectionString))
        {
            return store;
        }

        store.Dispose();
        throw NotTakenOver("--from-sql and what is the source of the database here", "the same configuration");
    }

    /// <summary>Opens the store, even if the database holds a store of nats-streaming-server that was not imported.</summary>
    public async Task<PostgresStore> OpenAnyAsync(Action<Exception> fail) =>
        await PostgresStore.OpenAsync(_options, _watch, fail, Notes.Add, TimeProvider.System);

    public override Task<bool> IsFreeAsync(CancellationToken cancellation) => _watch.IsFreeAsync(cancellation);

    public override Guid FindId() => _watch.Silo;

    public override void Dispose()
    {
        _watch.Dispose();
        base.Dispose();
    }
}
