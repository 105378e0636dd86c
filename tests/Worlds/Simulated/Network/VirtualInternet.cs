using System.Net;
using Bayou.Records.Network;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>
/// TCP and names between the machines of a simulation, which have IPv4 addresses other than loopback ones, such as 198.18.0.1. A machine exists from its first
/// mention, and refuses connections until a process listens on it.
/// </summary>
internal sealed class VirtualInternet(EventLoop loop, Random random)
{
    private readonly Dictionary<IPAddress, Kernel> _kernels = [];
    private readonly Dictionary<string, List<IPAddress>> _names = new(StringComparer.OrdinalIgnoreCase) { ["localhost"] = [IPAddress.Loopback] };

    public EventLoop Loop => loop;

    public Random Random => random;

    /// <summary>
    /// The network as a process on this machine sees it; a machine may have several. When the process ends, its ports and connections are closed. A silent
    /// machine answers again.
    /// </summary>
    public INetwork Attach(IPAddress machine, VirtualProcess process)
    {
        var kernel = KernelOf(machine);
        kernel.PowerOn();
        return new VirtualNetwork(this, kernel, process);
    }

    /// <summary>Cuts the power of a machine: it forgets its connections without a word, and answers nothing. Call just before its processes end.</summary>
    public void Silence(IPAddress machine) => KernelOf(machine).PowerOff();

    public bool IsSilent(IPAddress machine) => KernelOf(machine).IsSilent;

    /// <summary>Adds an address to a name, which may have several.</summary>
    public void AddName(string host, IPAddress address) => _names[host] = [.. _names.GetValueOrDefault(host, []), address];

    /// <summary>Holds all bytes between two machines back, or lets them flow again. Connections break after a long time, as TCP's do.</summary>
    public void SetCut(IPAddress one, IPAddress other, bool isCut) => WireOf(one, other).SetCut(isCut);

    public bool IsCut(IPAddress one, IPAddress other) => WireOf(one, other).IsCut;

    /// <summary>Resets the connections between two machines at both ends; bytes under way are lost.</summary>
    public void ResetConnections(IPAddress one, IPAddress other) => WireOf(one, other).ResetConnections();

    /// <summary>Sets the least time that bytes take in each direction.</summary>
    public void SetDelay(IPAddress one, IPAddress other, TimeSpan delay) => WireOf(one, other).Delay = delay;

    /// <summary>The time that one message takes, with jitter.</summary>
    public TimeSpan DrawDelay(IPAddress one, IPAddress other) => WireOf(one, other).DrawDelay();

    /// <summary>The addresses of a name; none if it is unknown.</summary>
    public IPAddress[] FindAddresses(string host) => IPAddress.TryParse(host, out var address) ? [address] : [.. _names.GetValueOrDefault(host, [])];

    public Kernel KernelOf(IPAddress machine)
    {
        if (!_kernels.TryGetValue(machine, out var kernel))
        {
            if (IPAddress.IsLoopback(machine))
            {
                throw new ArgumentException("A loopback address means the caller's own machine, so no machine can have it.", nameof(machine));
            }

            _kernels.Add(machine, kernel = new Kernel(this, machine));
        }

        return kernel;
    }

    private Wire WireOf(IPAddress one, IPAddress other) => KernelOf(one).WireTo(KernelOf(other));
}
