using System.Reflection;
using Aspire.Hosting.ApplicationModel;
using Bayou.Aspire;

namespace Aspire.Hosting;

/// <summary>Adds Bayou servers to an Aspire application.</summary>
public static class BayouResourceExtensions
{
    /// <summary>
    /// Adds a server that keeps its channels in memory. It is healthy when clients are served. Projects get its URL by <c>WithReference</c>, as the connection
    /// string of its name.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">The name of the resource, and of its connection string.</param>
    /// <param name="port">The port for clients; null for any free one.</param>
    public static IResourceBuilder<BayouResource> AddBayou(this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null)
    {
        var version = typeof(BayouResource).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];
#pragma warning disable ASPIREDOTNETTOOL // As BayouResource says.
        return builder.AddDotnetTool(new BayouResource(name)).WithToolVersion(version)
#pragma warning restore ASPIREDOTNETTOOL
            .WithEnvironment("BAYOU__HOST", "127.0.0.1")
            .WithEnvironment("BAYOU__STREAMING__STORE", "memory")
            .WithEndpoint(port: port, scheme: "nats", name: BayouResource.ClientEndpoint, env: "BAYOU__PORT")
            .WithHttpEndpoint(name: BayouResource.MonitoringEndpoint, env: "BAYOU__HTTP_PORT")
            .WithHttpHealthCheck("/readyz", endpointName: BayouResource.MonitoringEndpoint);
    }

    /// <summary>Has the server keep its channels in a directory, from one run of the application to the next.</summary>
    /// <param name="server">The server.</param>
    /// <param name="directory">The directory; a relative one is beside the application host.</param>
    public static IResourceBuilder<BayouResource> WithDataDirectory(this IResourceBuilder<BayouResource> server, string directory) => server
        .WithEnvironment("BAYOU__STREAMING__STORE", "file")
        .WithEnvironment("BAYOU__STREAMING__DIR", Path.GetFullPath(directory, server.ApplicationBuilder.AppHostDirectory));
}
