using Bayou.Gateway.Routing;
using Bayou.Grains.Replicas;
using Bayou.Replication;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// The server that leads the metadata answers them. Its lease keeps two from taking the same publish, as after a server has stood
/// still. The host of the replicas is asked for late, since it needs what sends messages to clients.
/// </summary>
internal sealed class ForeignTurn(Lazy<ReplicaHost> replicas) : IForeignTurn
{
    public bool IsOurs => replicas.Value is { IsFormed: true, Metadata.IsLeading: true };

    public bool IsSure => replicas.Value is { IsFormed: true, Metadata.HoldsLease: true };

    public void PassOn() => replicas.Value.Metadata.HandOver();

    public async Task ConfirmAsync()
    {
        try
        {
            await replicas.Value.Metadata.ConfirmLeadingAsync();
        }
        catch (ReplicaUnavailableException)
        {
            // Another server may lead the metadata by now.
        }
    }
}
