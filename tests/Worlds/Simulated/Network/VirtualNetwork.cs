using System.Net;
using System.Net.Sockets;
using Bayou.Records.Network;
using Bayou.Simulation.Engine;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>The network of one process, for the server's own code and for Kestrel.</summary>
internal sealed class VirtualNetwork : INetwork, IConnectionListenerFactory
{
    /// <summary>Linux gives up a call after about as many seconds.</summary>
    private const int MaxTries = 127;

    private static readonly TimeSpan TryPause = TimeSpan.FromSeconds(1);

    private readonly VirtualInternet _internet;

    public VirtualNetwork(VirtualInternet internet, Kernel kernel, VirtualProcess process)
    {
        (_internet, Kernel, Process) = (internet, kernel, process);
        process.Ended += CloseAll;
    }

    public Kernel Kernel { get; }

    public VirtualProcess Process { get; }

    /// <summary>The sockets that the process has not closed.</summary>
    public HashSet<VirtualSocket> Sockets { get; } = [];

    public bool HasIPv6 => false;

    public IPort Listen(IPEndPoint address) => Bind(address, listens: true);

    public IPort Reserve(IPEndPoint address) => Bind(address, listens: false);

    public async Task<ISocket> ConnectAsync(EndPoint server, CallOptions options, CancellationToken cancellation)
    {
        IPEndPoint[] targets = server is DnsEndPoint named
            ? [.. Resolve(named.Host).Select(address => new IPEndPoint(address, named.Port))]
            : [(IPEndPoint)server];
        for (var next = 0; ; next++)
        {
            try
            {
                var socket = await CallAsync(targets[next], cancellation);
                if (options.Limits is { } limits)
                {
                    socket.LimitSilence(limits);
                }

                return socket;
            }
            catch (SocketException) when (next + 1 < targets.Length)
            {
                // The name has another address.
            }
        }
    }

    public Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation) => _internet.FindAddresses(host) is [_, ..] found
        ? Task.FromResult(found)
        : Task.FromException<IPAddress[]>(new SocketException((int)SocketError.HostNotFound));

    public IPAddress[] Resolve(string host) =>
        _internet.FindAddresses(host) is [_, ..] found ? found : throw new SocketException((int)SocketError.HostNotFound);

    public IEnumerable<IPAddress> FindOwnAddresses() => [IPAddress.Loopback, Kernel.Address];

    public IEnumerable<IPAddress> FindOutwardAddresses() => [Kernel.Address];

    public IPAddress FindAddressTowards(IPAddress target) => IPAddress.IsLoopback(target) ? IPAddress.Loopback : Kernel.Address;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        try
        {
            return new(new VirtualListener(Listen((IPEndPoint)endpoint)));
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new AddressInUseException(exception.Message, exception);
        }
    }

    /// <summary>Code that is unwound after the end of its process must not leave a port behind.</summary>
    private VirtualPort Bind(IPEndPoint address, bool listens) =>
        Process.IsAlive ? Kernel.Bind(address, this, listens) : throw new SocketException((int)SocketError.NetworkDown);

    private async Task<VirtualSocket> CallAsync(IPEndPoint target, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var address = target.Address.IsIPv4MappedToIPv6 ? target.Address.MapToIPv4() : Kernel.IsAny(target.Address) ? IPAddress.Loopback : target.Address;
        var (called, other) = (new IPEndPoint(address, target.Port), IPAddress.IsLoopback(address) ? Kernel : _internet.KernelOf(address));
        var (wire, answered) = (Kernel.WireTo(other), new Readiness(Process));
        var (socket, error) = ((VirtualSocket?)null, SocketError.ConnectionRefused);
        _internet.Loop.Schedule(wire.DrawDelay(), () => Arrive(tries: 1));
        using (answered.Watch(cancellation))
        {
            await answered;
        }

        if (cancellation.IsCancellationRequested)
        {
            socket?.Reset();
            cancellation.ThrowIfCancellationRequested();
        }

        return socket ?? throw new SocketException((int)error);

        void Arrive(int tries)
        {
            if (!Process.IsAlive || cancellation.IsCancellationRequested)
            {
                return;
            }

            if (!wire.IsOpen && tries < MaxTries)
            {
                _internet.Loop.Schedule(TryPause, () => Arrive(tries + 1));
                return;
            }

            if (!wire.IsOpen)
            {
                error = SocketError.TimedOut;
            }
            else if (other.FindListener(called) is { } port)
            {
                (socket, var taken) = VirtualSocket.Pair(wire, this, new IPEndPoint(FindAddressTowards(address), Kernel.NextCallerPort()), port.Owner, called);
                port.Take(taken);
            }

            _internet.Loop.Schedule(wire.DrawDelay(), answered.RaiseNow);
        }
    }

    private void CloseAll()
    {
        Kernel.ClosePortsOf(this);
        foreach (var socket in Sockets.ToList())
        {
            socket.Close(isReset: false);
        }
    }
}
