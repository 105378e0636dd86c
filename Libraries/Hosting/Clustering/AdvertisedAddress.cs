using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Settings;
using Bayou.Records.Network;

namespace Bayou.Hosting.Clustering;

/// <summary>Finds the address under which the other servers of the cluster reach this one.</summary>
internal static class AdvertisedAddress
{
    /// <summary>
    /// Returns the first that exists: the advertised address; the address on which this server listens for other servers; the local address towards the first
    /// route that resolves, or towards an uplink; the address of any network interface.
    /// </summary>
    public static IPAddress Find(ClusterOptions cluster, IReadOnlyList<RouteUrl> uplinks, INetwork network)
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
        return cluster.Routes.Select(route => Towards(route, network)).FirstOrDefault(static address => address is not null)
            ?? uplinks.Select(uplink => Towards(uplink, network)).FirstOrDefault(static address => address is not null && !IPAddress.IsLoopback(address))
            ?? PreferIPv4(network.FindOutwardAddresses().Where(static address => !address.IsIPv6LinkLocal))
            ?? IPAddress.Loopback;
    }

    private static IPAddress? Towards(RouteUrl route, INetwork network)
    {
        try
        {
            return PreferIPv4(network.Resolve(route.Host)) is { } target ? network.FindAddressTowards(target) : null;
        }
        catch (SocketException)
        {
            // The name is not known yet, as where containers start one after the other; another route may do.
            return null;
        }
    }

    private static IPAddress? PreferIPv4(IEnumerable<IPAddress> addresses) =>
        addresses.OrderBy(address => address.AddressFamily == AddressFamily.InterNetworkV6).FirstOrDefault();
}
