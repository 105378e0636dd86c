using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo.Hosting;

/// <summary>
/// The server of an application that references this program instead of the library: with dashboard, PostgreSQL and exporters. <c>AddBayou</c> finds this type
/// and its <see cref="Features"/> by name.
/// </summary>
public sealed class BayouServer : Bayou.Hosting.BayouServer
{
    internal BayouServer(ServerOptions options, LoadResult loaded, ILoggerFactory logging, IReadOnlyList<ServerFeature> features)
        : base(options, loaded, logging, features)
    {
    }

    internal static IReadOnlyList<ServerFeature> Features => Silo.Features.OfApplication;
}
