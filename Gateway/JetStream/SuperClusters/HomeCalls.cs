using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>Calls and messages to the clusters that share their JetStream with this one. Any thread.</summary>
/// <param name="mesh">The connections to all other clusters.</param>
/// <param name="isServing">Whether this server can answer calls.</param>
/// <param name="settings">Has the limit for the bytes that may wait for a connection.</param>
/// <param name="time">The clock for timeouts.</param>
internal sealed class HomeCalls(SuperClusterMesh mesh, Func<bool> isServing, CurrentSettings settings, TimeProvider time)
{
    /// <summary>How long a client waits for a full connection after each read.</summary>
    private static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(1);

    /// <summary>The clusters that can be called, nearest first.</summary>
    public IEnumerable<string> InReach => mesh.Clusters.Select(static cluster => cluster.Name).Where(Reaches);

    /// <summary>Whether a configured cluster has not been reached yet, and so may have streams that are unknown here.</summary>
    public bool AreSomeUnmet => mesh.Clusters.Any(static cluster => cluster is { IsConfigured: true, Terms: null });

    /// <summary>Whether messages may come from a cluster that does not share this one's JetStream.</summary>
    public bool MeetsOtherJetStream => mesh.Clusters.Any(static cluster => cluster is { Terms.SharesJetStream: false } or { Terms: null, InboundCount: > 0 });

    public bool Reaches(string cluster) => mesh.Find(cluster) is { Terms.SharesJetStream: true };

    /// <summary>Finds the connection to a Bayou cluster that has a JetStream of another domain; null for any other cluster.</summary>
    public ClusterPeer? FindApart(string cluster) => mesh.Find(cluster) is { Terms: { HasJetStream: true, SharesJetStream: false } } apart ? apart : null;

    /// <summary>Whether a cluster shares this one's JetStream, or may do so when it is in reach.</summary>
    public bool Knows(string cluster) => mesh.Clusters.Any(known => known.Name == cluster && known.Terms is null or { SharesJetStream: true });

    /// <summary>
    /// Calls any server of a cluster. Null if the cluster is out of reach, cannot answer, or times out; the call may still have taken effect.
    /// </summary>
    public async Task<byte[]?> CallAsync(string cluster, string verb, byte[] body, TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        try
        {
            return Reaches(cluster) ? await mesh.Calls.CallAsync(cluster, verb, body, deadline.Token) : null;
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Answers the calls with a verb. The handler gets the name of the calling cluster.</summary>
    public void Handle(string verb, Func<string, byte[], Task<byte[]>> handler) => mesh.Calls.Handle(verb, (cluster, body) =>
        isServing() && mesh.Find(cluster) is null or { Terms.SharesJetStream: true }
            ? handler(cluster, body)
            : Task.FromException<byte[]>(new IOException("JetStream is not available at this server")));

    /// <summary>Queues a message for a cluster, whatever its interest; false if it is out of reach, or its connection is full.</summary>
    public bool TrySend(string cluster, InternalPublishers account, in PublishedMessage message, ReadOnlySpan<byte> address)
    {
        if (mesh.Find(cluster) is not { Terms.SharesJetStream: true } connection)
        {
            return false;
        }

        var publisher = account.Rent();
        var isQueued = publisher.SendTo(connection, message, address).ReceiverCount > 0;
        publisher.FlushSoon();
        account.Return(publisher);
        return isQueued;
    }

    /// <inheritdoc cref="ClusterTerms.IsOlder"/>
    public bool IsOlder(string cluster) => mesh.Find(cluster) is { Terms.IsOlder: true };

    /// <summary>
    /// Slows a publisher down while the connection to a cluster fills up, before it starts to refuse messages. On the publisher's read loop only.
    /// </summary>
    public void HoldBack(IPublisher publisher, string cluster)
    {
        var room = settings.Options.MaxPendingBytes / 4;
        if (mesh.Find(cluster) is { } connection && connection.PendingBytes > room && publisher.ReadControl is { } reader)
        {
            reader.Hold(DrainAsync(connection, room), LongestHold);
        }
    }

    private async Task DrainAsync(Connection connection, long room)
    {
        using var deadline = new CancellationTokenSource(LongestHold, time);
        await connection.WaitUntilDrainedAsync(room, deadline.Token).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
