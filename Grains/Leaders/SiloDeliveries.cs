using System.Collections.Concurrent;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Leaders;

/// <summary>
/// The deliveries of all channels that this silo leads. They start as soon as the silo leads, since their clients may not have noticed the change, and end when
/// it stops leading. Neither step waits for Orleans to find out which silos are alive.
/// </summary>
public sealed class SiloDeliveries(ReplicaHost host, IDeliveryPort port, IPublishPort channels, ILogger<SiloDeliveries> logger)
    : ISubscriptionServer, IDisposable
{
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(2);

    private readonly MessageRelay _relay = new(host.Services, port, logger);
    private readonly ConcurrentDictionary<GroupId, ChannelDeliveries> _channels = new();

    /// <summary>Starts the deliveries of the channels that this silo already leads, and of those that it leads later.</summary>
    public void Start()
    {
        host.Subscriptions.Server = this;
        host.ChannelLed += Begin;
        foreach (var channel in host.Channels)
        {
            // Check on the channel's worker, where leadership begins and ends, so that an ended term is not mistaken for a new one.
            channel.Replica.Post(new WorkerAction(_ => BeginIfLed(channel)));
        }
    }

    /// <summary>
    /// As this silo stops, ends the deliveries that no other silo has taken over. Completes when all accepted acks are in the logs, or after a short timeout if
    /// a log accepts nothing.
    /// </summary>
    public Task EndAsync() => Task.WhenAll(_channels.Values.Select(static led => led.EndAsync())).EndsWithinAsync(EndTimeout, host.Services.Time);

    /// <summary>Ends the deliveries of a channel that this silo goes on leading. Completes when all accepted acks are in its log.</summary>
    internal Task EndAsync(GroupId channel) => _channels.TryGetValue(channel, out var led) ? led.EndAsync() : Task.CompletedTask;

    public void Dispose() => host.ChannelLed -= Begin;

    /// <summary>The delivery of a subscription; null if there is no such subscription.</summary>
    /// <exception cref="ReplicaUnavailableException">Another silo leads the channel, or none.</exception>
    internal async Task<SubscriptionDelivery?> FindAsync(SubscriptionId id) => Led(id.Group) is { } led ? await led.FindAsync(id.Number) : null;

    /// <summary>The consumers of a channel; null if there is no such channel.</summary>
    /// <exception cref="ReplicaUnavailableException">Another silo leads the channel, or none.</exception>
    internal ChannelConsumers? ConsumersOf(GroupId channel) => Led(channel)?.Consumers;

    /// <summary>Counts the volatile consumers of a channel; 0 if this silo does not lead it.</summary>
    internal int CountVolatileConsumers(GroupId channel) => _channels.TryGetValue(channel, out var led) ? led.Consumers.VolatileCount : 0;

    /// <summary>Passes acks to the channel's subscription whose member has their secret, if there is one.</summary>
    /// <exception cref="ReplicaUnavailableException">Another silo leads the channel, or none.</exception>
    internal async Task AcknowledgeAsync(GroupId channel, AckBatch acks)
    {
        if (Led(channel) is { } led)
        {
            await led.AcknowledgeAsync(acks);
        }
    }

    /// <summary>Takes over the members of a subscription as the log has them now; members that are new do not receive yet.</summary>
    internal async Task RefreshAsync(SubscriptionId id)
    {
        if (Led(id.Group) is { } led)
        {
            await led.RefreshAsync(id.Number);
        }
    }

    /// <inheritdoc cref="ChannelDeliveries.MoveAsync"/>
    internal Task MoveAsync(SubscriptionId id, Func<Task> change) => Led(id.Group) is { } led ? led.MoveAsync(id.Number, change) : Task.CompletedTask;

    /// <summary>Completed when everything acknowledged so far is in the log.</summary>
    internal async Task FlushAsync(SubscriptionId id)
    {
        if (await FindAsync(id) is { } delivery)
        {
            await delivery.FlushAsync();
        }
    }

    async Task<bool> ISubscriptionServer.TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks, SiloNumber from)
    {
        try
        {
            (await FindAsync(subscription))?.Acknowledge(acks, from);
            return true;
        }
        catch (Exception)
        {
            // The sender of the acks tries the subscription's grain next, which reports what is wrong.
            return false;
        }
    }

    async Task<bool> ISubscriptionServer.TryAskAsync(GroupId channel, string consumer, Func<ConsumerDelivery, Task<bool>> ask)
    {
        try
        {
            if (host.FindChannel(channel) is { } replica)
            {
                await replica.RequireLeadingAsync(underLease: true);
            }

            return ConsumersOf(channel) is { } consumers && await consumers.FindAsync(consumer) is { } delivery && await ask(delivery);
        }
        catch (Exception)
        {
            // The sender tries the channel's grain next, which reports what is wrong.
            return false;
        }
    }

    Task ISubscriptionServer.CloseAsync() =>
        Task.WhenAll(_channels.Values.Select(static led => led.Consumers.CloseAsync())).EndsWithinAsync(EndTimeout, host.Services.Time);

    SubscriptionDelivery? ISubscriptionServer.Find(SubscriptionId subscription) =>
        _channels.TryGetValue(subscription.Group, out var led) ? led.Find(subscription.Number) : null;

    async Task<Relayed> ISubscriptionServer.RelayAsync(SiloNumber from, Relay order) =>
        host.FindChannel(new GroupId(order.Group)) is { } channel ? await _relay.SendAsync(channel, from, order) : new Relayed();

    /// <summary>The deliveries of a channel that is led here; null if there is no such channel.</summary>
    private ChannelDeliveries? Led(GroupId group)
    {
        var channel = host.FindChannel(group);
        if (channel is null && host.Registry.PlacementOf(group) is null)
        {
            return null;
        }

        return channel is { IsLeading: true } && _channels.TryGetValue(group, out var led)
            ? led
            : channel is { Replica.IsGroupStopped: true } ? throw ReplicaUnavailableException.Stopped()
            : throw new ReplicaUnavailableException("Another server is the leader.")
            {
                Reason = ReplicaUnavailability.NotLeader,
                Leader = host.Registry.LeaderCandidates(host.Registry.PlacementOf(group)).FirstOrDefault(),
            };
    }

    private void BeginIfLed(ChannelReplica channel)
    {
        if (channel.IsLeading)
        {
            Begin(channel);
        }
    }

    /// <summary>Starts a channel's deliveries, unless it stands still for a move. On the channel's worker.</summary>
    private void Begin(ChannelReplica channel)
    {
        channel.Replica.Staying = () => BeginIfLed(channel);
        if (channel.IsStill)
        {
            return;
        }

        var begun = new ChannelDeliveries(
            channel, new DeliveryWays(port, host.Subscriptions), channels, host.Registry.Streams.Find, host.Services, host.RequireLevelAsync, logger);
        if (_channels.TryAdd(channel.Group, begun))
        {
            begun.Begin(() => _channels.TryRemove(new(channel.Group, begun)));
        }
    }
}
