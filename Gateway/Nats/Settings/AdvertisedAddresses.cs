using System.Net;
using System.Net.Sockets;
using Bayou.Records.Network;

namespace Bayou.Gateway.Settings;

/// <summary>The addresses that this server advertises: the configured ones, or else the listening addresses.</summary>
internal sealed class AdvertisedAddresses(CurrentSettings settings, Func<int> clientPort, Func<int> clusterPort)
{
    /// <summary>Knows the addresses of this machine.</summary>
    public INetwork Network { private get; init; } = SystemNetwork.Instance;

    /// <summary>The port for clients that speak WebSocket.</summary>
    public Func<int> WebSocketPort { private get; init; } = static () => 0;

    /// <summary>The port for leaves.</summary>
    public Func<int> LeafPort { private get; init; } = static () => 0;

    /// <summary>The port for other clusters.</summary>
    public Func<int> SuperClusterPort { private get; init; } = static () => 0;

    /// <summary>The address advertised to clients.</summary>
    public HostPort Client => Find(settings.Options.ClientAdvertise, clientPort()) ?? new HostPort(settings.Options.Host.ToString(), clientPort());

    /// <summary>The address advertised to WebSocket clients.</summary>
    public HostPort WebSocket =>
        Find(settings.Options.WebSocket.Advertise, WebSocketPort()) ?? new HostPort(settings.Options.WebSocket.Host.ToString(), WebSocketPort());

    /// <summary>The address advertised to other servers.</summary>
    public HostPort Cluster => ClusterAdvertise ?? new HostPort(settings.Options.Cluster!.Host.ToString(), clusterPort());

    /// <summary>The configured advertise address for other servers; null if the listening address is used.</summary>
    public HostPort? ClusterAdvertise => Find(settings.Options.Cluster?.Advertise, clusterPort());

    /// <summary>All URLs for clients: several if the server listens on every address of the machine, none if it accepts no clients.</summary>
    public IReadOnlyList<string> FindClientUrls()
    {
        var options = settings.Options;
        if (options.Uplink.IsUsed)
        {
            return [];
        }

        return !string.IsNullOrEmpty(options.ClientAdvertise) || !IsAny(options.Host) ? [Client.ToString()] : FindAll(clientPort());
    }

    /// <summary>All URLs for WebSocket clients: several if the server listens on every address of the machine.</summary>
    public IReadOnlyList<string> FindWebSocketUrls()
    {
        var options = settings.Options.WebSocket;
        return !string.IsNullOrEmpty(options.Advertise) || !IsAny(options.Host) ? [WebSocket.ToString()] : FindAll(WebSocketPort());
    }

    /// <summary>The address advertised to leaves: one of the machine's, if the server listens on all.</summary>
    public HostPort FindLeafAddress() => FindOne(settings.Options.Leaves.Advertise, settings.Options.Leaves.Host, LeafPort());

    /// <summary>The same for other clusters.</summary>
    public HostPort FindSuperClusterAddress() => FindOne(settings.Options.SuperCluster.Advertise, settings.Options.SuperCluster.Host, SuperClusterPort());

    /// <summary>Whether a route leads to this server, as far as its address shows that without a call.</summary>
    public bool IsOwnRoute(RouteUrl route, ClusterOptions cluster) =>
        route.Port == cluster.Port && IPAddress.TryParse(route.Host == "localhost" ? "127.0.0.1" : route.Host, out var address)
        && (address.Equals(cluster.Host) || (IsAny(cluster.Host) && (IPAddress.IsLoopback(address) || Network.FindOwnAddresses().Contains(address))));

    private HostPort FindOne(string? advertise, IPAddress host, int port) =>
        Find(advertise, port) ?? (IsAny(host) ? Find(FindAll(port).FirstOrDefault(), port) : null) ?? new HostPort(host.ToString(), port);

    private string[] FindAll(int port) =>
    [
        .. Network.FindOwnAddresses()
            .Where(static address => !IPAddress.IsLoopback(address) && !IsLinkLocal(address))
            .Select(address => new HostPort(address.ToString(), port).ToString()),
    ];

    private static HostPort? Find(string? advertise, int port) => HostPort.TryParse(advertise ?? "", port, out var found) ? found : null;

    private static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static bool IsLinkLocal(IPAddress address) =>
        address.IsIPv6LinkLocal || (address.AddressFamily == AddressFamily.InterNetwork && address.GetAddressBytes() is [169, 254, ..]);
}
