using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Bayou.Gateway.Settings;

namespace Bayou.Hosting.Clustering;

/// <summary>Finds the address under which the other servers of the cluster reach this one.</summary>
internal static class AdvertisedAddress
{
    /// <summary>
    /// Returns the first that exists: the advertised address; the address on which this server listens for other servers; the local address towards the first
    /// route that resolves, or towards an uplink; the address of any network interface.
    /// </summary>
    public static IPAddress Find(ClusterOptions cluster, IReadOnlyList<RouteUrl> uplinks)
    {
        if (cluster.Advertise is { } advertise && IPEndPoint.TryParse(advertise, out var endpoint))
        {
            return endpoint.Address;
        }

        if (!cluster.Host.Equals(IPAddress.Any) && !cluster.Host.Equals(IPAddress.IPv6Any))
        {
            return cluster.Host;
        }

        // A NATS server on this machine says nothing about where the peers are.
        return cluster.Routes.Select(TowardsRoute).FirstOrDefault(static address => address is not null)
            ?? uplinks.Select(TowardsRoute).FirstOrDefault(static address => address is not null && !IPAddress.IsLoopback(address))
            ?? OfAnyInterface();
    }

    private static IPAddress? TowardsRoute(RouteUrl route)
    {
        try
        {
            return PreferIPv4(Dns.GetHostAddresses(route.Host)) is { } target ? Towards(target) : null;
        }
        catch (SocketException)
        {
            // The name is not known yet, as where containers start one after the other; another route may do.
            return null;
        }
    }

    /// <summary>Finds the local address that leads to a target. The system chooses the interface without sending anything.</summary>
    private static IPAddress Towards(IPAddress target)
    {
        using var probe = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        probe.Connect(target, 1);
        return ((IPEndPoint)probe.LocalEndPoint!).Address;
    }

    private static IPAddress OfAnyInterface() => PreferIPv4(NetworkInterface.GetAllNetworkInterfaces()
        .Where(network => network.OperationalStatus == OperationalStatus.Up && network.NetworkInterfaceType != NetworkInterfaceType.Loopback)
        .SelectMany(network => network.GetIPProperties().UnicastAddresses)
        .Select(address => address.Address)
        .Where(address => !address.IsIPv6LinkLocal)) ?? IPAddress.Loopback;

    private static IPAddress? PreferIPv4(IEnumerable<IPAddress> addresses) =>
        addresses.OrderBy(address => address.AddressFamily == AddressFamily.InterNetworkV6).FirstOrDefault();
}
