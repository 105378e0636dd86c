using Bayou.Gateway.Routing;
using Bayou.Grains.Replicas;
using Bayou.Replication;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Gives the clients of foreign servers to the metadata leader. Its lease keeps two servers from taking the same publish, for example after a process pause.
/// The replica host is resolved late, since it depends on the services that send messages to clients.
/// </summary>
internal sealed class ResponderLease(Lazy<ReplicaHost> replicas) : IResponderLease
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
