using System.Net;

namespace Bayou.Hosting.Configuration;

/// <summary>A port that the configuration makes the server listen on.</summary>
/// <param name="Setting">The path of its setting.</param>
/// <param name="Host">The address.</param>
/// <param name="Number">The port.</param>
internal sealed record ServerPort(string Setting, IPAddress Host, int Number)
{
    /// <summary>All but those whose number the system chooses.</summary>
    public static List<ServerPort> AllOf(ServerOptions options)
    {
        var gateway = options.Gateway;
        var (forPeers, hasPeers) = (gateway.Cluster?.Host ?? IPAddress.Loopback, options.Peers is not null);
        ServerPort[] all =
        [
            new("port", gateway.Host, gateway.Uplink.IsUsed ? 0 : gateway.Port),
            new(gateway.IsMonitoringEncrypted ? "https_port" : "http_port", gateway.MonitoringHost ?? gateway.Host, gateway.MonitoringPort ?? 0),
            new("websocket.port", gateway.WebSocket.Host, gateway.WebSocket.Port ?? 0),
            new("mqtt.port", gateway.Mqtt.Host, gateway.Mqtt.Port ?? 0),
            new("cluster.port", forPeers, gateway.Cluster?.Port ?? 0),
            new("leafnodes.port", gateway.Leaves.Host, gateway.Leaves.Port ?? 0),
            new("gateway.port", gateway.SuperCluster.Host, gateway.SuperCluster.Port ?? 0),
            new("bayou.dashboard", gateway.Dashboard?.Address ?? IPAddress.Loopback, gateway.Dashboard?.Port ?? 0),
            new("bayou.peer_port", forPeers, hasPeers ? options.PeerPort : 0),
            new("bayou.silo_port", forPeers, hasPeers ? options.SiloPort : 0),
            new("bayou.gateway_port", forPeers, hasPeers ? options.GatewayPort : 0),
        ];
        return [.. all.Where(static port => port.Number > 0)];
    }

    private bool IsOnAllAddresses => Host.Equals(IPAddress.Any) || Host.Equals(IPAddress.IPv6Any);

    public bool Clashes(ServerPort other) => Number == other.Number && (Host.Equals(other.Host) || IsOnAllAddresses || other.IsOnAllAddresses);
}
