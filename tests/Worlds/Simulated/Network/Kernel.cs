using System.Net;
using System.Net.Sockets;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>The ports and wires of one machine. A kernel works on while its processes are paused.</summary>
internal sealed class Kernel(VirtualInternet internet, IPAddress address)
{
    private const int FirstFreePort = 32768;
    private const int FreePorts = 28232;

    private readonly Dictionary<Kernel, Wire> _wires = [];
    private readonly List<VirtualPort> _ports = [];
    private int _calls;

    public IPAddress Address => address;

    public bool IsSilent { get; private set; }

    public static bool IsAny(IPAddress one) => one.Equals(IPAddress.Any) || one.Equals(IPAddress.IPv6Any);

    public Wire WireTo(Kernel other)
    {
        if (!_wires.TryGetValue(other, out var wire))
        {
            _wires[other] = other._wires[this] = wire = new Wire(internet, this, other);
        }

        return wire;
    }

    public VirtualPort Bind(IPEndPoint wanted, VirtualNetwork owner, bool listens)
    {
        if (!IsAny(wanted.Address) && !IPAddress.IsLoopback(wanted.Address) && !wanted.Address.Equals(address))
        {
            throw new SocketException((int)SocketError.AddressNotAvailable);
        }

        var number = wanted.Port;
        while (wanted.Port == 0 && (number == 0 || _ports.Exists(port => port.Endpoint.Port == number)))
        {
            number = FirstFreePort + internet.Random.Next(FreePorts);
        }

        if (_ports.Exists(port => port.Endpoint.Port == number && (IsAny(wanted.Address) || port.Covers(wanted.Address))))
        {
            throw new SocketException((int)SocketError.AddressAlreadyInUse);
        }

        var bound = new VirtualPort(owner, new IPEndPoint(wanted.Address, number), listens);
        _ports.Add(bound);
        return bound;
    }

    public void Unbind(VirtualPort port) => _ports.Remove(port);

    public VirtualPort? FindListener(IPEndPoint called) =>
        _ports.Find(port => port.Listens && port.Endpoint.Port == called.Port && port.Covers(called.Address));

    /// <summary>The number of the local port of a new connection.</summary>
    public int NextCallerPort() => FirstFreePort + (_calls++ % FreePorts);

    public void ClosePortsOf(VirtualNetwork owner) => _ports.FindAll(port => port.Owner == owner).ForEach(static port => port.Dispose());

    public void PowerOn()
    {
        if (IsSilent)
        {
            IsSilent = false;
            foreach (var wire in _wires.Values)
            {
                wire.OnChanged();
            }
        }
    }

    public void PowerOff()
    {
        IsSilent = true;
        foreach (var wire in _wires.Values)
        {
            wire.ForgetSocketsOf(this);
        }

        _ports.ToList().ForEach(static port => port.Dispose());
    }
}
