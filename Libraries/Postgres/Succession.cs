using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Storage.Postgres;
using Microsoft.Extensions.Hosting;

namespace Bayou.Postgres;

/// <summary>
/// Tells the former owner of a store that a standby has taken over. One that has lost only the database cannot read that there, and would go on answering
/// the clients of both from its old sessions. The message is the former owner's claim, which clients cannot know.
/// </summary>
internal sealed class Succession(PostgresStore store, StreamingOptions options, SubjectRouter router, TimeProvider time)
    : BackgroundService, IInternalSubscriber
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    public void OnMessage(in PublishedMessage message)
    {
        if (Guid.TryParse(message.Payload, out var claim))
        {
            store.GiveWay(claim);
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each message is handled on arrival.
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var subject = Encoding.UTF8.GetBytes($"_STAN.ft.{options.ClusterId}");
        router.Subscribe(subject, this, scope: InterestScope.Cluster);
        if (store.FormerClaim is not { } former)
        {
            return;
        }

        // Without end, since the former owner may be cut off from this server too, and come back at any time.
        var (sender, payload) = (new InternalPublishers(router), Encoding.ASCII.GetBytes(former.ToString()));
        using var timer = new PeriodicTimer(Interval, time);
        do
        {
            sender.Send(subject, replyTo: [], payload);
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }
}
