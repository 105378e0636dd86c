using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Consumers;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Leaders;
using Bayou.Grains.Replicas;
using Bayou.Replication;
using Bayou.Simulation.Run;

namespace Bayou.Simulation.Hosting;

/// <summary>
/// Subscriptions, deliveries and administration of the server on a virtual machine. It takes the place of the grains, which in the server are the address of
/// a channel where its leader is, and make one change at a time. Every request may be repeated.
/// </summary>
internal sealed partial class HostChannelService : IDeliveryPort, IPublishPort, IDisposable
{
    private readonly SiloEnvironment _environment;
    private readonly ReplicaHost _host;
    private readonly SiloDeliveries _deliveries;
    private readonly Dictionary<string, Task> _changes = new(StringComparer.Ordinal);

    public HostChannelService(SiloEnvironment environment, ReplicaHost host)
    {
        _environment = environment;
        _host = host;
        _deliveries = new SiloDeliveries(host, this, this, new StrictLogger<SiloDeliveries>(environment));
    }

    public void Start() => _deliveries.Start();

    public void Dispose() => _deliveries.Dispose();

    IDeliveryWriter IDeliveryPort.Open(ChannelName channel, string inbox) => new GatheringWriter(channel, inbox, delivery =>
        _environment.Inboxes.DeliverAsync(_environment.Name, _environment.Process, delivery, isRelayed: _host.FindChannel(channel) is { IsLeading: false }));

    IReceiverWriter IDeliveryPort.Open(ChannelName channel, ConsumerSettings consumer, string inbox) =>
        new SimulatedReceiver(_environment, _host.FindChannel(channel)!.Group, consumer.Name, inbox);

    void IDeliveryPort.GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries) =>
        throw new SimulationFailureException($"{consumer.Name} gives up {sequence}, and has no limit on deliveries.");

    void IDeliveryPort.ExpectAcks(ChannelName channel, AckInbox inbox)
    {
        // Every client is one of this cluster's.
    }

    void IDeliveryPort.ForgetAcks(ChannelName channel, AckInbox inbox)
    {
        // Acks are never expected here.
    }

    /// <summary>The server calls the channel's grain, wherever that is. Here a silo without a replica reaches the channel over a link.</summary>
    async Task<PublishResult> IPublishPort.PublishAsync(ChannelName channel, BatchBytes batch) =>
        (_host.FindChannel(channel) is null ? await ((IChannelPorts)_host).TryForwardAsync(channel, batch) : null) is { Error: null } forwarded
            ? forwarded
            : await PublishHereAsync(channel, batch);

    Task IPublishPort.DeleteAsync(ChannelName channel, ulong sequence, long timestamp) => throw new NotSupportedException("No letter is sent again here.");

    private async Task<PublishResult> PublishHereAsync(ChannelName channel, BatchBytes batch)
    {
        try
        {
            IChannelPort local = (await _host.OpenChannelAsync(channel, maxChannels: 0)).Channel!;
            var answer = local.Enqueue(batch);
            local.Run();
            return await answer;
        }
        catch (ReplicaUnavailableException)
        {
            return PublishResult.Lost;
        }
    }

    public Task<ServiceReply> SubscribeAsync(string channel, SubscribeRequest request) => ChangeAsync(channel, async () =>
    {
        var opened = await _host.OpenChannelAsync(new ChannelName(channel), maxChannels: 0);
        if (opened.Channel is not { } replica)
        {
            return ServiceReply.Elsewhere(null);
        }

        await replica.RequireLeadingAsync();
        return new ServiceReply(IsServed: true, await SubscriptionsOf(replica).SubscribeAsync(request));
    });

    public Task<ServiceReply> UnsubscribeAsync(string channel, UnsubscribeRequest request) =>
        ChangeAsync(channel, replica => SubscriptionsOf(replica).UnsubscribeAsync(request));

    /// <summary>Ends the subscriptions of a session, or of an earlier one of the same client.</summary>
    public Task<ServiceReply> EndSessionAsync(string channel, ClientId client, SessionEpoch session) =>
        ChangeAsync(channel, replica => SubscriptionsOf(replica).EndSessionAsync(client, session));

    /// <summary>Starts deliveries after the member's client has learned of its subscription.</summary>
    public Task<ServiceReply> StartAsync(SubscriptionId subscription, MemberId member) =>
        DeliverAsync(subscription, delivery => delivery.Start(member));

    /// <summary>Takes acks from a gateway, which sends them to the leader.</summary>
    public async Task<ServiceReply> AcknowledgeAsync(SubscriptionId subscription, AckBatch acks) =>
        await ((IChannelPorts)_host).TryAcknowledgeAsync(subscription, acks) ? ServiceReply.Served : ServiceReply.Elsewhere(null);

    /// <summary>Removes the messages below a sequence, or as many of them as one entry of the log can.</summary>
    public Task<ServiceReply> PurgeAsync(string channel, ulong before) => ChangeAsync(channel, replica => replica.PurgeAsync(before));

    /// <summary>Newest committed message of a channel on this silo; 0 without a replica.</summary>
    public ulong LastSequenceOf(string channel) => _host.FindChannel(new ChannelName(channel))?.LastSequence ?? 0;

    private SubscriptionChanges SubscriptionsOf(ChannelReplica replica) => new(replica, _deliveries, replaceDurable: false, _environment.Time);

    private async Task<ServiceReply> DeliverAsync(SubscriptionId subscription, Action<SubscriptionDelivery> act)
    {
        try
        {
            if (await _deliveries.FindAsync(subscription) is { } delivery)
            {
                act(delivery);
            }

            return ServiceReply.Served;
        }
        catch (ReplicaUnavailableException e)
        {
            return ServiceReply.Elsewhere(e.Leader);
        }
    }

    private Task<ServiceReply> ChangeAsync(string channel, Func<ChannelReplica, Task> change) => ChangeAsync(channel, async () =>
    {
        if (_host.FindChannel(new ChannelName(channel)) is not { } replica)
        {
            return ServiceReply.Elsewhere(null);
        }

        await replica.RequireLeadingAsync();
        await change(replica);
        return ServiceReply.Served;
    });

    private async Task<ServiceReply> ChangeAsync(string channel, Func<Task<ServiceReply>> change)
    {
        var before = _changes.GetValueOrDefault(channel, Task.CompletedTask);
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _changes[channel] = ended.Task;
        await before;
        try
        {
            return await change();
        }
        catch (ReplicaUnavailableException e)
        {
            return ServiceReply.Elsewhere(e.Leader);
        }
        finally
        {
            ended.SetResult();
        }
    }
}
