using Bayou.Gateway.Channels;
using Bayou.Gateway.Peers.Routes;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Decides who serves a cluster id: a server without a <see cref="StreamingClaim"/> leaves to the others what they claim. They answer its clients too, so each
/// publish would be stored twice. It does not begin again when they are away, or it would acknowledge into a store that their subscribers never read. Any
/// thread.
/// </summary>
/// <param name="mesh">The routes.</param>
/// <param name="service">Has this server's subscriptions.</param>
/// <param name="logger">Tells the operator.</param>
/// <param name="store">This server's store; null for a gateway.</param>
public sealed class OtherClaims(RouteMesh mesh, StreamingService service, ILogger<StanGateway> logger, StoreMark? store = null)
{
    private readonly Lock _gate = new();
    private volatile ClaimedChannels _left = ClaimedChannels.None;
    private bool _hasRival;

    /// <summary>The channels that this server does not serve until it ends.</summary>
    public ClaimedChannels Left => _left;

    /// <summary>The channels that the servers on the routes claim now, and whether each of them has made itself clear.</summary>
    public (ClaimedChannels Claimed, bool IsClear) Survey()
    {
        // The server that holds the store of a standby goes on serving, in the group or not.
        var claims = mesh.ListClaims().FindAll(claim => !claim.IsStandby || claim.Store != store);
        var clear = claims.FindAll(claim => claim.Group is null ? claim.Channels is not null : !claim.IsStandby || WaitsForAnother(claim.Store));
        var group = clear.Select(static claim => claim.Group).OfType<string>().Min(StringComparer.Ordinal);
        return (new ClaimedChannels(group ?? "", clear.SelectMany(static claim => claim.Channels ?? [])), clear.Count == claims.Count);
    }

    /// <summary>Ceases to serve channels, for good.</summary>
    public void Leave(ClaimedChannels claimed)
    {
        lock (_gate)
        {
            var left = _left.With(claimed);
            if (left == _left)
            {
                return;
            }

            _left = left;
            if (left.Group.Length > 0)
            {
                service.Dismiss(static subscriber => subscriber is PublishSubscriber or RequestSubscriber or AckSubscriber or OtherClusters.Guarded);
            }

            StreamingLog.LeftToOthers(logger, left);
        }
    }

    /// <summary>Follows the routes from now on.</summary>
    internal void Watch()
    {
        mesh.Changed += Look;
        Look();
    }

    private bool WaitsForAnother(StoreMark? awaited) =>
        awaited is not null && store is not null && (awaited.Id != Guid.Empty || awaited.IsInDatabase != store.IsInDatabase);

    private void Look()
    {
        if (mesh.Claim is not { } own)
        {
            Leave(Survey().Claimed);
            return;
        }

        // Neither of two claims can yield, since each has acknowledged messages. Partitions check their channels among themselves.
        var hasRival = mesh.ListClaims().Exists(other => !other.IsStandby && (other.Group ?? own.Group) is not null && other.Store != own.Store);
        if (Interlocked.Exchange(ref _hasRival, hasRival) != hasRival && hasRival)
        {
            StreamingLog.RivalFound(logger);
        }
    }
}
