using System.Net;
using Bayou.Records.Network;

namespace Bayou.Unit.Gateway.Peers.Routes;

/// <summary>The system's sockets, with names that a test answers.</summary>
internal sealed class NamedNetwork(Func<string, CancellationToken, Task<IPAddress[]>> lookup) : INetwork
{
    private readonly INetwork _system = SystemNetwork.Instance;

    public bool HasIPv6 => _system.HasIPv6;

    public IPort Listen(IPEndPoint address) => _system.Listen(address);

    public IPort Reserve(IPEndPoint address) => _system.Reserve(address);

    public Task<ISocket> ConnectAsync(EndPoint server, CallOptions options, CancellationToken cancellation) =>
        _system.ConnectAsync(server, options, cancellation);

    public Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation) => lookup(host, cancellation);

    public IPAddress[] Resolve(string host) => throw new NotSupportedException("Routes do not block on a name.");

    public IEnumerable<IPAddress> FindOwnAddresses() => _system.FindOwnAddresses();

    public IEnumerable<IPAddress> FindOutwardAddresses() => _system.FindOutwardAddresses();

    public IPAddress FindAddressTowards(IPAddress target) => _system.FindAddressTowards(target);
}
