using System.Net;
using System.Net.Sockets;

namespace Bayou.Records.Network;

/// <summary>
/// The server's way to sockets and names, so that a simulation can replace them. Failures are a <see cref="SocketException"/> with the code that the system
/// would give.
/// </summary>
public interface INetwork
{
    bool HasIPv6 { get; }

    /// <summary>Opens a port; 0 takes a free one. <see cref="IPAddress.IPv6Any"/> covers both families.</summary>
    IPort Listen(IPEndPoint address);

    /// <summary>Holds a port, so that no other program gets it. Callers are refused.</summary>
    IPort Reserve(IPEndPoint address);

    /// <summary>Opens a connection that sends without delay. The addresses of a <see cref="DnsEndPoint"/> are tried in turn.</summary>
    Task<ISocket> ConnectAsync(EndPoint server, CallOptions options, CancellationToken cancellation);

    /// <summary>All addresses of a host, which may be an address itself.</summary>
    Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation);

    /// <summary>Like <see cref="ResolveAsync"/>, for the start of the server, which may block.</summary>
    IPAddress[] Resolve(string host);

    /// <summary>The addresses of all interfaces of this machine.</summary>
    IEnumerable<IPAddress> FindOwnAddresses();

    /// <summary>The addresses of the interfaces that are up and lead to other machines.</summary>
    IEnumerable<IPAddress> FindOutwardAddresses();

    /// <summary>The address of this machine that leads to a target. Nothing is sent.</summary>
    IPAddress FindAddressTowards(IPAddress target);
}

/// <summary>Settings of a socket that must be made before it connects.</summary>
/// <param name="Family">The socket's family; null for both, with which an IPv4 peer has a mapped address.</param>
/// <param name="Limits">When a silent connection is given up; null for the system's defaults.</param>
public readonly record struct CallOptions(AddressFamily? Family = null, SilenceLimits? Limits = null);
