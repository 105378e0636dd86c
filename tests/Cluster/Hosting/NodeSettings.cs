using System.Net;
using Bayou.TestKit;
using Bayou.TestKit.Stan;

namespace Bayou.ClusterTests.Hosting;

/// <summary>Addresses, folder and configuration of a node.</summary>
public sealed record NodeSettings
{
    /// <summary>Its node id.</summary>
    public required string Name { get; init; }

    /// <summary>The folder of its files.</summary>
    public string Folder { get; init; } = "";

    /// <summary>Its data directory, seen from its folder.</summary>
    public string Data { get; init; } = "store";

    /// <summary>The streaming cluster's id.</summary>
    public string ClusterId { get; init; } = StanClient.Cluster;

    /// <summary>Servers that form the cluster with it; by default all others.</summary>
    public IReadOnlyList<string>? Peers { get; init; }

    /// <summary>Forms a cluster by itself.</summary>
    public bool Bootstraps { get; init; }

    /// <summary>Whether it has the file of nats-server: <c>jetstream</c> and routes, and no <c>streaming</c>.</summary>
    public bool HasNatsFile { get; init; }

    /// <summary>Whether it is a gateway in front of the others, which do not name it. Needs <see cref="HasNatsFile"/>.</summary>
    public bool IsGateway { get; init; }

    public IPAddress Address { get; init; } = IPAddress.Loopback;

    public int ClientPort { get; init; } = FreePort.Find();

    public int RoutePort { get; init; } = FreePort.Find();

    /// <summary>Port for monitoring on the loopback address.</summary>
    public int MonitoringPort { get; init; } = FreePort.Find();

    /// <summary>Password of the user <c>servers</c> on the routes; null for no login.</summary>
    public string? RoutePassword { get; init; }

    /// <summary>A second password that it accepts there.</summary>
    public string? OtherRoutePassword { get; init; }

    /// <summary>Its route port as others name it.</summary>
    public string Route => $"nats-route://{(RoutePassword is null ? "" : $"servers:{RoutePassword}@")}{Address}:{RoutePort}";

    /// <summary>The login in <c>cluster</c>.</summary>
    public string RouteLogin => RoutePassword is null ? ""
        : $"authorization {{ user: servers, password: {RoutePassword}{(OtherRoutePassword is null ? "" : $", other_password: '{OtherRoutePassword}'")} }}";

    /// <summary>More settings at the top level, in the configuration language.</summary>
    public string More { get; init; } = "";

    /// <summary>More settings in <c>cluster</c>.</summary>
    public string MoreCluster { get; init; } = "";

    /// <summary>More settings in <c>jetstream</c>, in the file of nats-server.</summary>
    public string MoreJetStream { get; init; } = "";

    /// <summary>More settings in <c>streaming</c>.</summary>
    public string MoreStreaming { get; init; } = "";

    /// <summary>By default the log says who leads which channel.</summary>
    public IReadOnlyList<string> Flags { get; init; } = ["-SD"];

    /// <summary>Programs that start the server in turn, such as one that enters a network namespace.</summary>
    public IReadOnlyList<string> Wrapper { get; init; } = [];

    public IPEndPoint Endpoint => new(Address, ClientPort);

    /// <summary>The configuration file of this node among others.</summary>
    public string ConfigurationFor(IEnumerable<NodeSettings> nodes)
    {
        NodeSettings[] others = [.. nodes.Where(node => node != this && !node.IsGateway)];
        var common = $$"""
            listen: {{Address}}:{{ClientPort}}
            http: 127.0.0.1:{{MonitoringPort}}
            {{More}}
            {{(IsGateway ? "bayou { role: gateway }" : "")}}
            cluster {
              listen: {{Address}}:{{RoutePort}}
              routes: [ {{string.Concat(others.Select(static node => $"\"{node.Route}\", "))}}]
              {{RouteLogin}}
              {{MoreCluster}}
            }
            """;
        return HasNatsFile ? $"server_name: {Name}\n{common}\njetstream {{ store_dir: {Data}\n{MoreJetStream} }}" : $$"""
            {{common}}
            streaming {
              id: {{ClusterId}}
              store: file
              dir: {{Data}}
              {{MoreStreaming}}
              cluster {
                node_id: "{{Name}}"
                {{Formation(others)}}
              }
            }
            """;
    }

    private string Formation(NodeSettings[] others) => Bootstraps
        ? "bootstrap: true"
        : $"peers: [ {string.Join(", ", (Peers ?? [.. others.Select(static node => node.Name)]).Select(static name => $"\"{name}\""))} ]";
}
