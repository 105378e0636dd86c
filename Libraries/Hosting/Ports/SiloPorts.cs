using System.Net;
using Bayou.Links;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Bayou.Hosting.Ports;

/// <summary>The ports on which other silos and gateways call the silo of this process. They stay open while the silo is replaced.</summary>
internal sealed class SiloPorts : IConnectionListenerFactory, IAsyncDisposable
{
    private readonly SiloSockets _sockets;
    private readonly TimeProvider _time;
    private readonly Entrance _silos;
    private readonly Entrance _gateways;
    private readonly List<IPort> _reserved = [];

    /// <param name="advertised">The address in Orleans' names for this silo.</param>
    /// <param name="silos">Where to listen for silos; null where they call on the port of the routes alone.</param>
    /// <param name="gateways">Where to listen for gateways; null where they call on the port of the routes alone.</param>
    /// <param name="sockets">Wraps sockets as connections.</param>
    /// <param name="authenticator">Admits the callers of these ports.</param>
    /// <param name="network">Opens the ports.</param>
    /// <param name="time">Times pauses.</param>
    /// <param name="logger">Logs connections that could not be accepted.</param>
    /// <exception cref="IOException">A port is taken.</exception>
    public SiloPorts(
        IPAddress advertised, IPEndPoint? silos, IPEndPoint? gateways, SiloSockets sockets, PortAuthenticator authenticator, INetwork network,
        TimeProvider time, ILogger<SiloPorts> logger)
    {
        (_sockets, _time) = (sockets, time);
        _silos = new Entrance(Open("silos (bayou.silo_port)", silos), PortUse.Silo, authenticator);
        _gateways = new Entrance(Open("gateways (bayou.gateway_port)", gateways), PortUse.Gateway, authenticator);

        Silo = new IPEndPoint(advertised, _silos.Port ?? ReserveNumber(network));
        Gateway = new IPEndPoint(advertised, _gateways.Port ?? ReserveNumber(network));

        PeerPort? Open(string callers, IPEndPoint? address) => address is null ? null : PeerPort.Open(callers, address, network, time, logger);
    }

    /// <summary>Orleans' name for this silo among silos.</summary>
    public IPEndPoint Silo { get; }

    /// <summary>Orleans' name for this silo among gateways.</summary>
    public IPEndPoint Gateway { get; }

    /// <summary>The port for one kind of calls; null where there is none.</summary>
    public int? PortOf(PortUse use) => EntranceOf(use).Port;

    /// <summary>Hands a connection to the silo, or closes it while there is no silo.</summary>
    public void Take(PortUse use, ISocket caller) => EntranceOf(use).Take(caller);

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        // A silo that joins accepts late. If it took a gateway's abandoned call after the present one, it would take the gateway for gone.
        var listener = new SocketListener(endpoint, _sockets.Open, _time) { Patience = ConnectionOptions.DEFAULT_OPENCONNECTION_TIMEOUT };
        (endpoint.Equals(Silo) ? _silos : _gateways).Listener = listener;
        return new(listener);
    }

    public async ValueTask DisposeAsync()
    {
        await _silos.DisposeAsync();
        await _gateways.DisposeAsync();
        _reserved.ForEach(static port => port.Dispose());
    }

    /// <summary>
    /// Without a port the number is only a name, which tells apart servers that advertise the same address. A socket that never listens holds it, so that no
    /// other server of this machine gets the same one.
    /// </summary>
    private int ReserveNumber(INetwork network)
    {
        var port = network.Reserve(new IPEndPoint(IPAddress.Loopback, 0));
        _reserved.Add(port);
        return port.Endpoint.Port;
    }

    private Entrance EntranceOf(PortUse use) => use == PortUse.Silo ? _silos : _gateways;

    private sealed class Entrance : IAsyncDisposable
    {
        private readonly PeerPort? _port;
        private volatile SocketListener? _listener;

        public Entrance(PeerPort? port, PortUse use, PortAuthenticator authenticator)
        {
            _port = port;
            port?.Start(caller => authenticator.Admit(use, caller, Take));
        }

        public int? Port => _port?.Endpoint.Port;

        public SocketListener? Listener
        {
            get => _listener;
            set => _listener = value;
        }

        public void Take(ISocket caller)
        {
            if (Listener is { } listener)
            {
                listener.Take(caller);
            }
            else
            {
                caller.Dispose();
            }
        }

        public ValueTask DisposeAsync() => _port?.DisposeAsync() ?? ValueTask.CompletedTask;
    }
}
