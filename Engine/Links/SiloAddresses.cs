using System.Collections.Concurrent;
using System.Net;

namespace Bayou.Links;

/// <summary>
/// Maps Orleans addresses to the addresses that other servers announced on the routes. Orleans names a silo by an address and a port, but the silo may accept
/// its connections on the route port. Any thread.
/// </summary>
public sealed class SiloAddresses
{
    private readonly ConcurrentDictionary<string, (IPEndPoint Name, LinkAddress Address)> _nodes = new(StringComparer.Ordinal);

    /// <summary>Records that a node accepts at <paramref name="address"/> the connections that Orleans makes to <paramref name="name"/>.</summary>
    public void Set(string node, IPEndPoint name, LinkAddress address) => _nodes[node] = (name, address);

    public void Remove(string node) => _nodes.TryRemove(node, out _);

    /// <summary>Where a node accepts connections; null if it has not announced that.</summary>
    public LinkAddress? Find(string node) => _nodes.TryGetValue(node, out var known) ? known.Address : null;

    /// <summary>Where calls to an address of Orleans go; null if no node has announced it.</summary>
    public LinkAddress? Find(EndPoint name) => _nodes.Values.FirstOrDefault(known => known.Name.Equals(name)).Address;
}
