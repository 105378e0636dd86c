using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>
/// Finds out whether a nats-server would take Bayou's servers for members of its JetStream, as it does unless both have domains, and different ones. Its INFO
/// does not say, so it is asked in the system account. A server with another system account does not answer, and does not see Bayou's servers either.
/// </summary>
internal sealed class DomainCheck : IInternalSubscriber
{
    /// <summary>The answer needs a connection in the other direction, which may come later.</summary>
    private const int Attempts = 60;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly TaskCompletionSource<byte[]> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Returns what to write into which configuration; null if the two JetStreams are apart, or one side has none.</summary>
    public static async Task<string?> FindClashAsync(ClusterConnection connection, PeerServices services)
    {
        if (connection.Terms.IsBayou || services.Options.JetStream is not { IsEnabled: true, Domain: var own }
            || await AskAsync(connection, services) is not { Jetstream: true, Domain: var other })
        {
            return null;
        }

        var advice = string.IsNullOrEmpty(own) ? $"write jetstream {{ domain: {connection.OwnCluster} }} in this cluster"
            : string.IsNullOrEmpty(other) ? $"write jetstream {{ domain: {connection.Terms.Cluster} }} in that cluster"
            : own == other ? $"both have the domain {own}; write another into jetstream {{ domain: … }} of one cluster"
            : null;
        return advice is null
            ? null
            : $"nats-server would count Bayou's servers among those of its JetStream unless each side has a domain of its own: {advice}";
    }

    /// <summary>Whether the other end is a nats-server without JetStream, whose clients may use this one's since it has no domain.</summary>
    public static async Task<bool> IsBorrowerAsync(ClusterConnection connection, PeerServices services) =>
        !connection.Terms.IsBayou && services.Options.JetStream is { IsEnabled: true, Domain: null }
        && await AskAsync(connection, services) is { Jetstream: false };

    public void OnMessage(in PublishedMessage message) => _answer.TrySetResult(message.Payload.ToArray());

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: OnMessage has already handed over the answer.
    }

    private static async Task<ServerJetStream?> AskAsync(ClusterConnection connection, PeerServices services)
    {
        var (check, router, inbox) = (new DomainCheck(), services.Accounts.System.Router, Encoding.ASCII.GetBytes("_INBOX." + ServerIdentity.NewName()));
        var subscription = router.Subscribe(inbox, check, scope: InterestScope.Cluster);
        try
        {
            for (var attempt = 0; attempt < Attempts && !connection.IsClosed && !check._answer.Task.IsCompleted; attempt++)
            {
                new InternalPublishers(router).Send(Encoding.UTF8.GetBytes($"$SYS.REQ.SERVER.{connection.Terms.ServerId}.STATSZ"), inbox, payload: []);
                await ((Task)check._answer.Task).WaitAsync(Pause, services.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return check._answer.Task.IsCompleted ? ClusterJson.Read(await check._answer.Task, ClusterJson.Default.ServerAnswer).Server : null;
        }
        catch (IOException)
        {
            // A client of the system account has answered with something else.
            return null;
        }
        finally
        {
            router.Unsubscribe(subscription);
        }
    }
}
