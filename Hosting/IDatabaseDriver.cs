using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;

namespace Bayou.Hosting;

/// <summary>Knows the database that may have a store, and understands how a program is told where it is.</summary>
internal interface IDatabaseDriver
{
    /// <summary>Finds the mistake in the source of a SQL store; null if nothing is. It repeats nothing that may be secret.</summary>
    string? FindMistakeInSource(string source);

    /// <summary>Finds the mistake in a connection string; null if nothing is. It repeats nothing that may be secret.</summary>
    string? FindMistakeInConnection(string connectionString);

    /// <summary>The database and its host in a source without mistakes, and nothing that may be secret.</summary>
    string Describe(string source);

    /// <summary>Where these options have the store.</summary>
    StorePlace PlaceOf(ServerOptions options);
}
