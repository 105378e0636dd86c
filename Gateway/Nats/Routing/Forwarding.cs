using System.Diagnostics;
using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The one table of which kind of connection forwards to which kind of peer. Messages follow it, and interest follows it backwards. The subscribers on
/// this server get messages from every kind, and a message of the server itself travels like a client's.
/// </summary>
internal static class Forwarding
{
    private const int NoPeers = 0;
    private const int Routes = 1 << (int)ConnectionKind.Route;
    private const int Uplinks = 1 << (int)ConnectionKind.Uplink;
    private const int Leaves = 1 << (int)ConnectionKind.Leaf;
    private const int Clusters = 1 << (int)ConnectionKind.SuperCluster;

    /// <summary>Whether a message that came over one kind of connection goes on to a peer of another.</summary>
    public static bool Allows(ConnectionKind from, ConnectionKind to) => (TargetsOf(from) & (1 << (int)to)) != 0;

    /// <summary>Whether a message that came over this kind of connection goes on to any peer.</summary>
    public static bool LeavesServer(ConnectionKind from) => TargetsOf(from) != NoPeers;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int TargetsOf(ConnectionKind from) => from switch
    {
        ConnectionKind.Client => Routes | Uplinks | Leaves | Clusters,

        // The servers of a cluster are all connected, so the publisher's server has reached every one that wants the message.
        ConnectionKind.Route => Leaves,

        // Peer.ForwardsTo narrows both rows: a server of a cluster usually has its own connection to a hub.
        ConnectionKind.Leaf => Routes | Leaves | Clusters,

        // The publisher's server has a connection to every cluster, and reaches one server of each.
        ConnectionKind.SuperCluster => Routes | Leaves,

        // The NATS system delivers to its other subscribers itself.
        ConnectionKind.Uplink => NoPeers,
        _ => throw new UnreachableException(),
    };
}
