using Bayou.Postgres;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds stores in PostgreSQL to a server in an application.</summary>
public static class BayouPostgresExtensions
{
    /// <summary>
    /// Lets the server that <c>AddBayou()</c> adds next keep its store in PostgreSQL, if its configuration says so: <c>streaming { store: sql, sql { source:
    /// "..." } }</c>.
    /// </summary>
    /// <exception cref="InvalidOperationException"><c>AddBayou()</c> came first.</exception>
    public static IHostApplicationBuilder AddBayouPostgres(this IHostApplicationBuilder builder) => builder.AddFeature(PostgresDriver.Feature);
}
