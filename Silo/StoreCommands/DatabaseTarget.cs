using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Postgres;
using Bayou.Storage;

namespace Bayou.Silo.StoreCommands;

/// <summary>The tables that an import fills. Their content counts only after the last transaction, which a failed import never commits.</summary>
internal sealed class DatabaseTarget : IImportTarget
{
    private readonly DatabaseLocation _place;

    private DatabaseTarget(DatabaseLocation place, ISiloStore store) => (_place, Store) = (place, store);

    public ISiloStore Store { get; }

    /// <exception cref="IOException">The store is not empty, or the database cannot be used.</exception>
    public static async Task<DatabaseTarget> CreateAsync(ServerOptions options)
    {
        // An import has no standby server.
        var place = new DatabaseLocation(options with { Streaming = options.Streaming with { FaultToleranceGroup = "" } });
        place.Notes.WriteTo(Console.Error.WriteLine);
        var target = new DatabaseTarget(place, await place.OpenAnyAsync(static failure => Environment.FailFast(failure.Message, failure)));
        if (target.Store.Groups.Count == 0)
        {
            return target;
        }

        await target.DisposeAsync();
        throw new IOException($"The store in {options.StoreLocation} is not empty. An import or a restore needs an empty store.");
    }

    public Task CompleteAsync() => Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        Store.Dispose();
        _place.Dispose();
        return ValueTask.CompletedTask;
    }
}
