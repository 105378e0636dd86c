namespace Bayou.Links;

/// <summary>
/// Carries frames between the servers of a cluster, which are addressed by their configured names. It may lose, repeat and
/// reorder frames; it must not change them unnoticed. Received frames go to an <see cref="ILinkReceiver"/>.
/// </summary>
public interface IPeerNetwork
{
    /// <summary>
    /// Sends a frame, or drops it if sending would have to wait. Never blocks; any thread. The caller may reuse the bytes when the call returns.
    /// </summary>
    void Send(string peer, PeerLane lane, ReadOnlyMemory<byte> frame);
}

/// <summary>Receives the frames and events of this process's links. Called on any thread.</summary>
public interface ILinkReceiver
{
    /// <summary>Handles a frame that has arrived. The receiver owns its bytes from here on.</summary>
    /// <param name="peer">The name under which the sender's link is known.</param>
    /// <param name="frame">The bytes that the sender gave to <see cref="IPeerNetwork.Send"/>.</param>
    /// <exception cref="InvalidDataException">The frame is whole, and its content is not understood: the peer is of another version.</exception>
    void Receive(string peer, ReadOnlyMemory<byte> frame);

    /// <summary>The address of a peer has become known, or has changed.</summary>
    void OnPeerFound(string peer);

    /// <summary>The link to a peer broke, and it refuses a new one: its process is gone.</summary>
    void OnLinkDown(string peer);

    /// <summary>Handles a request that a process without replicas sent over a <see cref="RequestLink"/>. The receiver owns the frame's bytes.</summary>
    void OnRequest(OutboundFrames answers, ReadOnlyMemory<byte> frame);
}

/// <summary>The separate connections from one silo to another, so that urgent frames never wait behind large ones. There is no order between lanes.</summary>
public enum PeerLane
{
    /// <summary>Heartbeats, votes and everything else that is small and urgent.</summary>
    Control,

    /// <summary>Entries and their acknowledgements.</summary>
    Append,

    /// <summary>Snapshots and pieces of segments.</summary>
    Bulk,

    /// <summary>Requests of a process without replicas, and the answers, on one connection. Version 0.1.0 refuses it.</summary>
    Requests,
}

/// <summary>The network of a server alone.</summary>
public sealed class NoPeers : IPeerNetwork
{
    public static readonly NoPeers Instance = new();

    public void Send(string peer, PeerLane lane, ReadOnlyMemory<byte> frame) =>
        throw new InvalidOperationException($"There is no peer {peer}: this server is alone.");
}
