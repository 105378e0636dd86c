using System.Net;
using Bayou.Records.Network;

namespace Bayou.Links;

/// <summary>How this silo talks to the other silos of its cluster.</summary>
public sealed record LinkOptions
{
    /// <summary>The streaming cluster's id; a silo of another cluster is turned away.</summary>
    public required string ClusterId { get; init; }

    /// <summary>This silo's name among its peers.</summary>
    public required string Name { get; init; }

    /// <summary>Opens the port and the connections. Default: the system's sockets.</summary>
    public INetwork Network { get; init; } = SystemNetwork.Instance;

    /// <summary>Where to listen, if the process listens. Port 0 takes a free port; null if all connections come over the route port.</summary>
    public IPEndPoint? Listen { get; init; } = new(IPAddress.Loopback, 0);

    /// <summary>Takes each caller of <see cref="Listen"/>, and closes it or passes it to the given action. Default: all are passed.</summary>
    public Action<ISocket, Action<ISocket>> Admit { get; init; } = static (caller, take) => take(caller);

    /// <summary>How links are encrypted; null for not at all.</summary>
    public LinkEncryption? Encryption { get; init; }

    /// <summary>Bytes that may wait to be sent on one lane to one peer; further frames are dropped, and consensus sends them again. Default 64 MiB.</summary>
    public int MaxQueuedBytes { get; init; } = 64 << 20;

    /// <summary>Largest frame that is taken, in bytes. A snapshot of the metadata must fit. Default 256 MiB.</summary>
    public int MaxFrameBytes { get; init; } = 256 << 20;

    /// <summary>How long a connection attempt may take. Default 1 s.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long the handshake and the greeting may take, which can be long on a busy machine. Default 10 s.</summary>
    public TimeSpan GreetingTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The longest pause between two attempts to reach a peer. Default 500 ms.</summary>
    public TimeSpan MaxPause { get; init; } = TimeSpan.FromMilliseconds(500);
}
