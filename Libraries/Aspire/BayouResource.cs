using Aspire.Hosting.ApplicationModel;

namespace Bayou.Aspire;

// Resources that are .NET tools are new in Aspire, and that API may change. Users of this package should not be bothered with the warning.
#pragma warning disable ASPIREDOTNETTOOL
/// <summary>A Bayou server, for clients of NATS and NATS Streaming. Aspire fetches the program, which is the .NET tool <c>Bayou</c>, and runs it.</summary>
/// <param name="name">The name of the resource, and of its connection string.</param>
public sealed class BayouResource(string name) : DotnetToolResource(name, "Bayou"), IResourceWithConnectionString
#pragma warning restore ASPIREDOTNETTOOL
{
    internal const string ClientEndpoint = "nats";
    internal const string MonitoringEndpoint = "monitoring";

    /// <summary>Where clients connect.</summary>
    public EndpointReference Client => field ??= new EndpointReference(this, ClientEndpoint);

    /// <summary>The URL for clients, such as <c>nats://localhost:4222</c>.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        ReferenceExpression.Create($"nats://{Client.Property(EndpointProperty.Host)}:{Client.Property(EndpointProperty.Port)}");
}
