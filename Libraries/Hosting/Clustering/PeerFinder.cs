using System.Net;
using System.Text;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Records.Retries;
using Microsoft.Extensions.Hosting;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Lets the servers of a streaming cluster find each other through the NATS system whose clients they are: each periodically publishes its route address, and
/// servers without a route to it dial it. Everything else goes over the routes, as in any cluster.
/// </summary>
internal sealed class PeerFinder(RouteMesh mesh, SubjectRouter router, GatewayEndpoints endpoints, IPAddress address, string clusterId, TimeProvider time)
    : BackgroundService, IInternalSubscriber
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await endpoints.ListeningAsync().WaitAsync(stoppingToken);
        }
        catch (IOException)
        {
            // A port is in use; the code that starts the server reports that.
            return;
        }

        // This is among the subjects that a streaming server needs permission for anyway.
        var subject = Encoding.UTF8.GetBytes($"_STAN.peers.{clusterId}");
        router.Subscribe(subject, this, scope: InterestScope.Cluster);
        var publisher = router.CreatePublisher();
        var backoff = new Backoff(CallTimes.Of(time).JobPause, CallTimes.Of(time).JobPause * 16);
        while (true)
        {
            publisher.Publish(subject, replyTo: [], mesh.Invite(address));
            publisher.Flush();
            await Task.Delay(backoff.Next(), time, stoppingToken);
        }
    }

    public void OnMessage(in PublishedMessage message) => mesh.OnInvited(message.Payload);

    public void OnReadCompleted(IPublisher publisher)
    {
        // Messages are handled one by one, so there is nothing to flush.
    }
}
