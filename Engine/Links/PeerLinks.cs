using System.Collections.Concurrent;
using System.Net;
using Bayou.Records.Network;
using Microsoft.Extensions.Logging;

namespace Bayou.Links;

/// <summary>
/// The network between silos over TCP. To each peer this silo keeps one connection per lane and sends on it; the peer does the
/// same, so a connection carries frames one way. Addresses are supplied from outside, as they become known.
/// </summary>
public sealed class PeerLinks : IPeerNetwork, IAsyncDisposable
{
    private static readonly PeerLane[] LanesOfPeers = [PeerLane.Control, PeerLane.Append, PeerLane.Bulk];

    private readonly LinkOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger<PeerLinks> _logger;
    private readonly LinkListener _listener;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<string, Peer> _peers = new(StringComparer.Ordinal);
    private ILinkReceiver? _receiver;
    private bool _isDisposed;

    /// <summary>Binds the port at once. Throws <see cref="IOException"/> if the address is taken.</summary>
    public PeerLinks(LinkOptions options, TimeProvider time, ILogger<PeerLinks> logger)
    {
        _options = options;
        _time = time;
        _logger = logger;
        _listener = new LinkListener(
            options, (peer, frame) => _receiver!.Receive(peer, frame), (answers, frame) => _receiver!.OnRequest(answers, frame), time, logger);
    }

    /// <summary>Where this silo is listening; null without a port of its own.</summary>
    public IPEndPoint? Endpoint => _listener.Endpoint;

    /// <summary>Serves a connection that came in over the route port.</summary>
    public void Take(ISocket caller) => _listener.Take(caller);

    /// <summary>The address at which a peer cannot be reached, and why; null if it accepts connections, or was not tried yet. Any thread.</summary>
    public string? FailureOf(string peer) =>
        _peers.TryGetValue(peer, out var known) && known.Lanes[(int)PeerLane.Control].Failure is { } failure ? $"{known.Address}: {failure}" : null;

    /// <summary>Starts accepting connections, and passes their frames to <paramref name="receiver"/>.</summary>
    public void Start(ILinkReceiver receiver)
    {
        Volatile.Write(ref _receiver, receiver);
        _listener.Start();
        foreach (var peer in _peers.Keys)
        {
            receiver.OnPeerFound(peer);
        }
    }

    /// <summary>Sets or replaces the <paramref name="address"/> of a peer, and starts connecting to it. Any thread.</summary>
    public void SetAddress(string peer, LinkAddress address)
    {
        var entry = _peers.GetOrAdd(peer, static (name, links) => new Peer(name, links), this);
        entry.Address = address;
        entry.Start();
        Volatile.Read(ref _receiver)?.OnPeerFound(peer);
    }

    /// <inheritdoc />
    public void Send(string peer, PeerLane lane, ReadOnlyMemory<byte> frame)
    {
        if (_peers.TryGetValue(peer, out var known))
        {
            known.Lanes[(int)lane].Send(frame.Span);
        }
    }

    /// <summary>Closes all connections and the port.</summary>
    public async ValueTask DisposeAsync()
    {
        // A service container that registers the links under two types disposes of them twice.
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        await _stopping.CancelAsync();
        await _listener.DisposeAsync();
        await Task.WhenAll(_peers.Values.Select(peer => peer.Running));
        _stopping.Dispose();
    }

    private sealed class Peer
    {
        private readonly PeerLinks _links;
        private readonly Lock _gate = new();
        private LinkAddress? _address;
        private readonly PeerPresence _presence = new();

        public Peer(string name, PeerLinks links)
        {
            _links = links;
            Lanes =
            [
                .. LanesOfPeers.Select(lane =>
                    new LinkLane(name, lane, links._options, () => Address, links._time, begun => OnRefused(name, begun), _presence.OnConnected,
                        links._logger)),
            ];
        }

        public LinkLane[] Lanes { get; }

        public Task Running { get; private set; } = Task.CompletedTask;

        public LinkAddress? Address
        {
            get => Volatile.Read(ref _address);
            set => Volatile.Write(ref _address, value);
        }

        public void Start()
        {
            lock (_gate)
            {
                if (Running.IsCompleted)
                {
                    Running = Task.WhenAll(Lanes.Select(lane => Task.Run(() => lane.RunAsync(_links._stopping.Token))));
                }
            }
        }

        private void OnRefused(string name, long begun)
        {
            if (_presence.OnRefused(begun))
            {
                _links._receiver?.OnLinkDown(name);
            }
        }
    }
}
