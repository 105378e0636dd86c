using Bayou.Replication.Peers;

namespace Bayou.Replication.Formation;

/// <summary>The cluster of one that a server without peers founds.</summary>
public static class LoneCluster
{
    public static Guid IdOf(Guid silo) => ClusterFormation.ClusterOf([new PeerIdentity(ClusterSettings.Alone.Name, silo)]);
}
