using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Replication;
using Bayou.Simulation.Run;
using Bayou.Simulation.Workload;
using Bayou.Storage;

namespace Bayou.Simulation.Hosting;

/// <summary>Requests of JetStream clients to a silo.</summary>
internal sealed partial class HostChannelService
{
    /// <summary>Creates a stream, unless there is one of its name.</summary>
    public Task<ServiceReply> CreateStreamAsync(StreamSettings stream) => ChangeStreamAsync(stream, () => _host.Metadata.CreateStreamAsync(stream));

    public Task<ServiceReply> UpdateStreamAsync(StreamSettings stream) => ChangeStreamAsync(stream, () => _host.Metadata.UpdateStreamAsync(stream));

    /// <summary>Reads the newest message of a subject, as the channel's grain does.</summary>
    public Task<ServiceReply> ReadAsync(string channel, string subject) => AskAsync(
        channel,
        async replica => ServiceReply.Served with { Message = await MessageLookup.FindAsync(replica, new MessageQuery(Subject: subject)) },
        underLease: true);

    /// <summary>The same as a gateway does with a replica in its own process.</summary>
    public async Task<ServiceReply> ReadDirectlyAsync(string channel, string subject) =>
        _host.FindChannel(new ChannelName(channel)) is IChannelPort local && await local.TryReadAsync(new MessageQuery(Subject: subject)) is { } message
            ? ServiceReply.Served with { Message = message }
            : ServiceReply.Elsewhere(null);

    /// <summary>Reads all messages of a stream.</summary>
    public Task<ServiceReply> ScanAsync(string channel) => AskAsync(channel, async replica =>
    {
        var asked = _environment.Time.GetUtcNow();
        var page = await MessageScans.ReadAsync(replica, new MessageScan { Filters = [ChannelPattern.All], Count = int.MaxValue });
        return ServiceReply.Served with { Scan = new StreamScan(page.Messages, asked, replica.CountAfter(0)) };
    });

    /// <summary>Stores a batch; served once the stream has stored or refused its messages.</summary>
    public async Task<ServiceReply> StoreAsync(string channel, byte[] batch) =>
        await PublishHereAsync(new ChannelName(channel), new BatchBytes(batch)) switch
        {
            { Error: null } => ServiceReply.Served,
            { Retry: PublishRetry.No } => ServiceReply.Served with { IsRefused = true },
            _ => ServiceReply.Elsewhere(null),
        };

    public Task<ServiceReply> PutConsumerAsync(string channel, ConsumerSettings consumer) => ChangeAsync(channel, replica =>
        ConsumersOf(replica).PutAsync(consumer, ConsumerIntent.CreateOrUpdate));

    public Task<ServiceReply> PullAsync(string channel, string consumer, PullOrder order) =>
        AskConsumerAsync(channel, consumer, delivery => delivery.PullAsync(order));

    /// <summary>Takes acks; with <paramref name="isConfirmed"/> the answer comes when they are in the log.</summary>
    public Task<ServiceReply> AcknowledgeAsync(string channel, string consumer, ConsumerAck[] acks, bool isConfirmed) =>
        AskConsumerAsync(channel, consumer, delivery => delivery.AcknowledgeAsync(acks, isConfirmed));

    /// <summary>Takes acks as a gateway does while its silo is being replaced.</summary>
    public async Task<ServiceReply> AcknowledgeByLinkAsync(string channel, string consumer, ConsumerAck[] acks) =>
        await ((IChannelPorts)_host).TryAcknowledgeAsync(new ChannelName(channel), consumer, acks, isConfirmed: true)
            ? ServiceReply.Served
            : ServiceReply.Elsewhere(null);

    /// <summary>The same for a request for messages.</summary>
    public async Task<ServiceReply> PullByLinkAsync(string channel, string consumer, PullOrder order) =>
        await ((IChannelPorts)_host).TryPullAsync(new ChannelName(channel), consumer, order) ? ServiceReply.Served : ServiceReply.Elsewhere(null);

    /// <summary>Takes a batch as a gateway without a replica does while its silo is being replaced.</summary>
    public async Task<ServiceReply> PublishByLinkAsync(string channel, byte[] batch) =>
        await ((IChannelPorts)_host).TryForwardAsync(new ChannelName(channel), new BatchBytes(batch)) is { Error: null }
            ? ServiceReply.Served
            : ServiceReply.Elsewhere(null);

    public Task<ServiceReply> InspectAsync(string channel, string consumer) => AskAsync(channel, async replica =>
        ServiceReply.Served with { Consumer = await (await FindAsync(replica, consumer)).InspectAsync() });

    private async Task<ServiceReply> ChangeStreamAsync(StreamSettings stream, Func<Task<MetadataResult>> change)
    {
        var level = stream.Name == SimulatedOrderService.Name ? FormatLevels.KeysAndLetters
            : stream.AllowsTtl ? FormatLevels.CurrentJetStream
            : FormatLevels.Streams;
        try
        {
            return await _host.RequireLevelAsync(level) is null && (await change()).Error is null
                ? ServiceReply.Served
                : ServiceReply.Elsewhere(null);
        }
        catch (ReplicaUnavailableException e)
        {
            return ServiceReply.Elsewhere(e.Leader);
        }
    }

    private static async Task<ConsumerDelivery> FindAsync(ChannelConsumers consumers, string name) =>
        await consumers.FindAsync(name) ?? throw new SimulationFailureException($"Consumer {name} was created, and is gone.");

    private Task<ConsumerDelivery> FindAsync(ChannelReplica channel, string consumer) => FindAsync(ConsumersOf(channel), consumer);

    private ChannelConsumers ConsumersOf(ChannelReplica channel) => _deliveries.ConsumersOf(channel.Group)!;

    /// <summary>Sends a request to a consumer that delivers, which the leader serves under its lease as well.</summary>
    private Task<ServiceReply> AskConsumerAsync(string channel, string consumer, Func<ConsumerDelivery, Task> ask) => AskAsync(
        channel,
        async replica =>
        {
            await ask(await FindAsync(replica, consumer));
            return ServiceReply.Served;
        },
        underLease: true);

    /// <summary>Sends a request to the leader of a channel that need not wait for its turn.</summary>
    private async Task<ServiceReply> AskAsync(string channel, Func<ChannelReplica, Task<ServiceReply>> ask, bool underLease = false)
    {
        if (_host.FindChannel(new ChannelName(channel)) is not { } replica)
        {
            return ServiceReply.Elsewhere(null);
        }

        try
        {
            await replica.RequireLeadingAsync(underLease);
            return await ask(replica);
        }
        catch (ReplicaUnavailableException e)
        {
            return ServiceReply.Elsewhere(e.Leader);
        }
        catch (UnreadableException)
        {
            // The disk is damaged there, and is being mended.
            return ServiceReply.Elsewhere(null);
        }
    }
}
