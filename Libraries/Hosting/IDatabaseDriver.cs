using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;

namespace Bayou.Hosting;

/// <summary>Validates and describes database settings, and locates a store in the database.</summary>
internal interface IDatabaseDriver
{
    /// <summary>Finds the mistake in the source of a SQL store; null if there is none. The text repeats nothing that may be secret.</summary>
    string? FindMistakeInSource(string source);

    /// <summary>Finds the mistake in a connection string; null if there is none. The text repeats nothing that may be secret.</summary>
    string? FindMistakeInConnection(string connectionString);

    /// <summary>Names the database and host of a valid source, without anything that may be secret.</summary>
    string Describe(string source);

    /// <summary>The place of the store that these options name.</summary>
    StoreLocation PlaceOf(ServerOptions options);
}
