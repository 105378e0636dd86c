using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan.Wire;
using Google.Protobuf;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Lets in the clients of the other clusters of a super-cluster, unless one of those has this cluster id too. Both would then store every publish of a third
/// cluster's client, so each keeps to its own clients. Any thread.
/// </summary>
internal sealed class OtherClusters
{
    /// <summary>Null while the id is unique.</summary>
    private volatile string? _refusal;

    public OtherClusters(SuperClusterMesh mesh, string clusterId)
    {
        var gate = new Lock();
        mesh.Changed += Look;
        Look();

        void Look()
        {
            lock (gate)
            {
                _refusal = mesh.Clusters.FirstOrDefault(cluster => cluster.Terms?.StreamingId == clusterId) is { } twin
                    ? $"stan: clusters {mesh.Name} and {twin.Name} both have the cluster id {clusterId}; "
                        + $"give each its own, as in streaming {{ cluster_id: {mesh.Name} }}"
                    : null;
            }
        }
    }

    /// <summary>Passes messages on while the id is unique. Otherwise connect requests are refused through <paramref name="replies"/>.</summary>
    public IInternalSubscriber Guard(IInternalSubscriber subscriber, InternalPublishers? replies) => new Guarded(this, subscriber, replies);

    internal sealed class Guarded(OtherClusters clusters, IInternalSubscriber subscriber, InternalPublishers? replies) : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message)
        {
            if (clusters._refusal is { } refusal)
            {
                replies?.Send(message.ReplyTo, replyTo: [], new ConnectResponse { Error = refusal }.ToByteArray());
            }
            else
            {
                subscriber.OnMessage(message);
            }
        }

        public void OnReadCompleted(IPublisher publisher) => subscriber.OnReadCompleted(publisher);
    }
}
