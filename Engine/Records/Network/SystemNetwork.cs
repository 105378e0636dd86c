using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Bayou.Records.Network;

/// <summary>The sockets, names and interfaces of the operating system.</summary>
public sealed class SystemNetwork : INetwork
{
    private SystemNetwork()
    {
    }

    public static INetwork Instance { get; } = new SystemNetwork();

    public bool HasIPv6 => Socket.OSSupportsIPv6;

    public IPort Listen(IPEndPoint address) => Bind(address, listens: true);

    public IPort Reserve(IPEndPoint address) => Bind(address, listens: false);

    public async Task<ISocket> ConnectAsync(EndPoint server, CallOptions options, CancellationToken cancellation)
    {
        var socket = new SystemSocket(
            options.Family is { } family ? new Socket(family, SocketType.Stream, ProtocolType.Tcp) : new Socket(SocketType.Stream, ProtocolType.Tcp));
        try
        {
            socket.SetNoDelay();
            if (options.Limits is { } limits)
            {
                socket.LimitSilence(limits);
            }

            await socket.Socket.ConnectAsync(server, cancellation);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation) => Dns.GetHostAddressesAsync(host, cancellation);

    public IPAddress[] Resolve(string host) => Dns.GetHostAddresses(host);

    public IEnumerable<IPAddress> FindOwnAddresses() => AddressesOf(NetworkInterface.GetAllNetworkInterfaces());

    public IEnumerable<IPAddress> FindOutwardAddresses() => AddressesOf(NetworkInterface.GetAllNetworkInterfaces()
        .Where(static one => one.OperationalStatus == OperationalStatus.Up && one.NetworkInterfaceType != NetworkInterfaceType.Loopback));

    public IPAddress FindAddressTowards(IPAddress target)
    {
        using var probe = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        probe.Connect(target, 1);
        return ((IPEndPoint)probe.LocalEndPoint!).Address;
    }

    private static IEnumerable<IPAddress> AddressesOf(IEnumerable<NetworkInterface> interfaces) =>
        interfaces.SelectMany(static one => one.GetIPProperties().UnicastAddresses).Select(static unicast => unicast.Address);

    private static Port Bind(IPEndPoint address, bool listens)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (listens && address.Address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = true;
            }

            socket.Bind(address);
            if (listens)
            {
                socket.Listen();
            }

            return new Port(socket);
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    private sealed class Port(Socket socket) : IPort
    {
        public IPEndPoint Endpoint { get; } = (IPEndPoint)socket.LocalEndPoint!;

        public async ValueTask<ISocket> AcceptAsync(CancellationToken cancellation) => new SystemSocket(await socket.AcceptAsync(cancellation));

        public void Dispose() => socket.Dispose();
    }
}
