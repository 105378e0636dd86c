using Bayou.Grains.Interfaces.Messages;
using Bayou.Simulation.Engine;
using Bayou.Simulation.Run;

namespace Bayou.Simulation.Network;

/// <summary>
/// Way from silos to the inboxes of clients. A delivery arrives sooner than a channel could get another leader, and not at all once its process has ended: it
/// goes through the gateway of that process. Now and then a gateway is lost with it, or with its answer.
/// </summary>
public sealed class VirtualInboxes(EventLoop loop, VirtualNetwork network, RunStatistics statistics, Random random)
{
    private readonly Dictionary<string, Action<string, byte[]>> _listeners = new(StringComparer.Ordinal);

    /// <summary>Part of the deliveries that are lost, or whose answers are.</summary>
    public double LossRate { get; set; }

    /// <summary>Subscribes to an inbox; the handler gets the sender and the entries of a <see cref="DeliveryBuffer"/>.</summary>
    public void Listen(string inbox, Action<string, byte[]> onDelivery) => _listeners[inbox] = onDelivery;

    public void Desert(string inbox) => _listeners.Remove(inbox);

    /// <param name="silo">Whose gateway it goes through.</param>
    /// <param name="process">That silo's process.</param>
    /// <param name="delivery">What is delivered.</param>
    /// <param name="isRelayed">Another silo leads the channel, and this one is the client's own: the way is short, and what is sent to it overtakes what goes
    /// the long way.</param>
    internal Task<DeliveryOutcome> DeliverAsync(string silo, VirtualProcess process, Delivery delivery, bool isRelayed)
    {
        if (isRelayed)
        {
            statistics.Count(Happening.MessagesRelayed);
        }

        var answer = new TaskCompletionSource<DeliveryOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        var messages = delivery.Messages.Bytes.ToArray();
        loop.Schedule(network.Conditions.MinDelay * (isRelayed ? 1 : 2), () =>
        {
            if (process.IsAlive)
            {
                var outcome = Arrive(silo, delivery.Inbox, messages);
                process.Schedule(network.Conditions.MinDelay, () => answer.SetResult(outcome));
            }
        });
        return answer.Task;
    }

    private DeliveryOutcome Arrive(string silo, string inbox, byte[] messages)
    {
        if (!_listeners.TryGetValue(inbox, out var onDelivery))
        {
            statistics.Count(Happening.InboxDeserted);
            return DeliveryOutcome.NoInterest;
        }

        var isLost = LossRate > 0 && random.NextDouble() < LossRate;
        if (!isLost || random.Next(2) == 0)
        {
            onDelivery(silo, messages);
        }

        if (isLost)
        {
            statistics.Count(Happening.DeliveryLost);
        }

        return isLost ? DeliveryOutcome.GatewayLost : DeliveryOutcome.Delivered;
    }
}
