using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;

namespace Bayou.Silo.StoreCommands;

/// <summary>Creates the store for an import or a restore.</summary>
internal static class ImportTargets
{
    /// <exception cref="IOException">The store is not empty, or cannot be created.</exception>
    public static async Task<IImportTarget> CreateAsync(ServerOptions options) => options.Streaming.Store switch
    {
        StoreKind.Memory => throw new IOException("An import or a restore needs a store on disk or in PostgreSQL, not in memory."),
        StoreKind.Sql => await DatabaseTarget.CreateAsync(options),
        _ => StagedStore.InEmptyDirectory(options.Streaming.Directory),
    };
}
