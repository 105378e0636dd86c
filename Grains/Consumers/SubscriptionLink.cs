using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Links;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Exchanges frames about subscriptions between silos, over the replica links. Acks go to the channel's leader, which learns from them where a subscriber's
/// gateway is. If that silo has a replica, the leader lets it send the messages, so that many subscribers do not load the leader alone.
/// </summary>
internal sealed class SubscriptionLink(ReplicaServices services, ChannelRegistry channels, Func<GroupId, ReplicaWorker> workerOf)
{
    /// <summary>The shortest time for which relay orders are remembered. An unanswered order is repeated several times within a link's timeout.</summary>
    private static readonly TimeSpan OrderMemory = CallTimes.Default.LinkTimeout;

    /// <summary>How long to wait for the result of a relay order: longer than a gateway waits for room in a connection.</summary>
    private static readonly TimeSpan RelayTimeout = TimeSpan.FromSeconds(15);

    private readonly OpenRequests<bool> _acks = new(services.Time, CallTimes.Of(services.Time).LinkTimeout, services.Peers.Current.FirstRequest, lost: false);
    private readonly OpenRequests<Relayed> _relays =
        new(services.Time, RelayTimeout, services.Peers.Current.FirstRequest, lost: new Relayed { IsLost = true });

    private readonly RecentOrders _orders = new(TimeSpan.FromTicks(Math.Max(OrderMemory.Ticks, CallTimes.Of(services.Time).LinkTimeout.Ticks)));

    /// <summary>Handles the requests that reach this silo; null until the silo begins to deliver.</summary>
    public ISubscriptionServer? Server { get; set; }

    /// <summary>Passes acks to the channel's leader; false if the leader is not known here, or has changed. Any thread.</summary>
    public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks)
    {
        if (channels.Find(subscription.Group) is not { } channel || Server is not { } server)
        {
            return Task.FromResult(false);
        }

        if (channel.IsLeading)
        {
            return server.TryAcknowledgeAsync(subscription, acks, SiloNumber.None);
        }

        return AskLeader(channel, channel.RemoteLeader, new SubscriptionWord { Acks = Encode(subscription, acks) });
    }

    /// <summary>Forwards acks to the channel's leader when this silo has no replica of the channel.</summary>
    public Task<bool> TryForwardAsync(SubscriptionId subscription, AckBatch acks) =>
        AskCandidatesAsync(subscription.Group, new SubscriptionWord { Acks = Encode(subscription, acks) }, level: 0);

    /// <summary>Passes acks to a consumer; false if they may not have reached it. Any thread.</summary>
    public Task<bool> TryAcknowledgeAsync(GroupId group, string consumer, ConsumerAck[] acks, bool isConfirmed) => AskConsumerAsync(group, new SubscriptionWord
    {
        StreamAcks = new StreamAcks { Group = group.Value, Consumer = consumer, IsConfirmed = isConfirmed, Acks = { acks.Select(ToWire) } },
    });

    /// <summary>Passes a pull request to a consumer; false if it may not have reached it. Any thread.</summary>
    public Task<bool> TryPullAsync(GroupId group, string consumer, PullOrder order) => AskConsumerAsync(group, new SubscriptionWord
    {
        Pull = new Pull
        {
            Group = group.Value,
            Consumer = consumer,
            Inbox = order.Inbox,
            Batch = order.Batch,
            MaxBytes = order.MaxBytes,
            ExpiresTicks = order.Expires.Ticks,
            HasToWait = order.HasToWait,
            HeartbeatTicks = order.Heartbeat.Ticks,
            PriorityGroup = order.Rank?.Group ?? string.Empty,
            PinId = order.Rank?.PinId ?? string.Empty,
            MinPending = order.Rank?.MinPending ?? 0,
            MinAckPending = order.Rank?.MinAckPending ?? 0,
            Priority = order.Rank?.Priority ?? 0,
        },
    });

    /// <summary>Encodes a subscription's acks for the wire.</summary>
    public static Acks Encode(SubscriptionId subscription, AckBatch acks)
    {
        var content = new Acks { Group = subscription.Group.Value, Subscription = subscription.Number, Secret = acks.Secret };
        foreach (var range in acks.Ranges)
        {
            content.Bounds.Add(range.First);
            content.Bounds.Add(range.Last);
        }

        return content;
    }

    /// <summary>Reverses <see cref="Encode"/>.</summary>
    public static AckBatch Decode(Acks acks)
    {
        var ranges = new SequenceRange[acks.Bounds.Count / 2];
        for (var i = 0; i < ranges.Length; i++)
        {
            ranges[i] = new SequenceRange(acks.Bounds[2 * i], acks.Bounds[(2 * i) + 1]);
        }

        return new AckBatch(acks.Secret, ranges);
    }

    /// <inheritdoc cref="Interfaces.IChannelPorts.TryFollow"/>
    public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next)
    {
        if (channels.Find(subscription.Group) is not { IsLeading: true } channel || Server?.Find(subscription) is not { } delivery)
        {
            return false;
        }

        // The worker answers publishers before it tells subscriptions of the commit, so this call is queued there to come after both.
        channel.Replica.Post(new WorkerAction(_ => delivery.Follow(sequence, next)));
        return true;
    }

    /// <summary>Whether a silo is alive.</summary>
    public bool Reaches(SiloNumber silo) => services.Liveness.IsAlive(silo);

    /// <summary>The time of the last frame heard from a silo, by that silo's clock. A fact checked after this call held at or after that time.</summary>
    public long EchoFor(SiloNumber silo) => services.Liveness.EchoFor(silo);

    /// <summary>Orders another silo to send messages of a channel that this silo leads, and returns the result.</summary>
    public Task<Relayed> RelayAsync(SiloNumber target, Relay order)
    {
        // A silo whose link is down may only be cut off. While the order is valid, its deliveries could follow the flagged repeats of this silo.
        var validUntil = services.Now + services.Liveness.Grace.Ticks;
        var (request, answer) = _relays.Add(
            () => services.Liveness.IsDead(target) && services.Now >= validUntil,
            number => Say(target, new GroupId(order.Group), new SubscriptionWord { Request = number, Relay = new Relay(order) { IsRepeated = true } }));
        Say(target, new GroupId(order.Group), new SubscriptionWord { Request = request, Relay = order });
        return answer;
    }

    /// <summary>Handles a frame from another silo. Any thread.</summary>
    public void OnWord(SiloNumber from, SubscriptionWord word)
    {
        services.Liveness.OnSent(from, word.Sent);
        switch (word.WordCase)
        {
            case SubscriptionWord.WordOneofCase.Acks:
                _ = AnswerAsync(from, word.Request, word.Acks);
                break;
            case SubscriptionWord.WordOneofCase.StreamAcks or SubscriptionWord.WordOneofCase.Pull:
                _ = AnswerAsync(from, new GroupId(word.Pull?.Group ?? word.StreamAcks.Group), word);
                break;
            case SubscriptionWord.WordOneofCase.AcksTaken:
                _acks.Answer(word.Request, word.AcksTaken.IsTaken);
                break;
            case SubscriptionWord.WordOneofCase.Relay when word.Relay.IsRepeated:
                AnswerAgain(from, word.Request, word.Relay);
                break;
            case SubscriptionWord.WordOneofCase.Relay when _orders.TryBegin(from, word.Request, services.Now):
                // Relaying may have to read from the disk.
                services.Scheduler.RunLong(() => AnswerAsync(from, word.Request, word.Relay));
                break;
            case SubscriptionWord.WordOneofCase.Relayed:
                _relays.Answer(word.Request, word.Relayed);
                break;
        }
    }

    /// <summary>Gives up forwarded acks and relay orders that the other silo will no longer answer.</summary>
    public void Tick()
    {
        _acks.Tick();
        _relays.Tick();
    }

    private static StreamAcks.Types.Ack ToWire(ConsumerAck ack) =>
        new() { Sequence = ack.Sequence, Meaning = (uint)ack.Meaning, DelayTicks = ack.Delay.Ticks, Deliveries = ack.Deliveries, Reason = ack.Reason ?? "" };

    private static ConsumerAck FromWire(StreamAcks.Types.Ack ack) =>
        new(ack.Sequence, (AckMeaning)ack.Meaning, new TimeSpan(ack.DelayTicks), ack.Deliveries, ack.Reason.Length > 0 ? ack.Reason : null);

    private static PullOrder FromWire(Pull pull) =>
        new(pull.Inbox, pull.Batch, pull.MaxBytes, new TimeSpan(pull.ExpiresTicks), pull.HasToWait, new TimeSpan(pull.HeartbeatTicks))
        {
            Rank = pull.PriorityGroup.Length > 0 ? new(pull.PriorityGroup, pull.PinId, pull.MinPending, pull.MinAckPending, pull.Priority) : null,
        };

    private Task<bool> AskConsumerAsync(GroupId group, SubscriptionWord word) => channels.Find(group) switch
    {
        null => AskCandidatesAsync(group, word, FormatLevels.LinkedAcks),
        { IsLeading: true } => ServeConsumerAsync(group, word),
        { RemoteLeader: var leader } channel when services.Level.KnownBy(leader) >= FormatLevels.LinkedAcks => AskLeader(channel, leader, word),
        _ => Task.FromResult(false),
    };

    private Task<bool> ServeConsumerAsync(GroupId group, SubscriptionWord word) => Server is not { } server ? Task.FromResult(false)
        : word.Pull is { } pull ? server.TryAskAsync(group, pull.Consumer, consumer => consumer.PullAsync(FromWire(pull)))
        : server.TryAskAsync(
            group, word.StreamAcks.Consumer, consumer => consumer.AcknowledgeAsync([.. word.StreamAcks.Acks.Select(FromWire)], word.StreamAcks.IsConfirmed));

    private Task<bool> AskLeader(ChannelReplica channel, SiloNumber leader, SubscriptionWord word)
    {
        if (leader == SiloNumber.None)
        {
            return Task.FromResult(false);
        }

        (word.Request, var answer) = _acks.Add(() => channel.RemoteLeader != leader);
        Say(leader, channel.Group, word);
        return answer;
    }

    /// <summary>Offers acks or a pull to each candidate leader that knows the format level, until one accepts.</summary>
    private async Task<bool> AskCandidatesAsync(GroupId group, SubscriptionWord word, int level)
    {
        foreach (var silo in channels.RemoteCandidates(group).Where(silo => services.Level.KnownBy(silo) >= level))
        {
            var (request, answer) = _acks.Add(() => !Reaches(silo));
            Say(silo, group, new SubscriptionWord(word) { Request = request });
            if (await answer)
            {
                return true;
            }
        }

        return false;
    }

    private async Task AnswerAsync(SiloNumber from, GroupId group, SubscriptionWord word)
    {
        var isTaken = await ServeConsumerAsync(group, word);
        Say(from, group, new SubscriptionWord { Request = word.Request, AcksTaken = new AcksTaken { IsTaken = isTaken } });
    }

    private async Task AnswerAsync(SiloNumber from, ulong request, Acks acks)
    {
        var group = new GroupId(acks.Group);
        var isTaken = Server is { } server
            && await server.TryAcknowledgeAsync(new SubscriptionId(group, acks.Subscription), Decode(acks), from);
        Say(from, group, new SubscriptionWord { Request = request, AcksTaken = new AcksTaken { IsTaken = isTaken } });
    }

    private async Task AnswerAsync(SiloNumber from, ulong request, Relay order)
    {
        var relayed = Server is { } server ? await server.RelayAsync(from, order) : new Relayed();
        _orders.End(from, request, relayed);
        Say(from, new GroupId(order.Group), new SubscriptionWord { Request = request, Relayed = relayed });
    }

    /// <summary>
    /// Answers a leader that asks again about an order. An unknown order never arrived, or was carried out too long ago: the leader has to assume that its
    /// messages were sent.
    /// </summary>
    private void AnswerAgain(SiloNumber from, ulong request, Relay order)
    {
        if (!_orders.TryFind(from, request, out var relayed))
        {
            relayed = new Relayed { IsLost = true };
        }

        if (relayed is not null)
        {
            Say(from, new GroupId(order.Group), new SubscriptionWord { Request = request, Relayed = relayed });
        }
    }

    private void Say(SiloNumber target, GroupId group, SubscriptionWord word)
    {
        word.Sent = services.Now;
        workerOf(group).Post(new Sending(target, PeerLane.Append, ChannelFrames.Subscription, word));
    }
}

/// <summary>Requests between silos about subscriptions. No call throws.</summary>
internal interface ISubscriptionServer
{
    /// <summary>Accepts acks for a subscription that is served here; false if it is not. <c>from</c> is the silo that forwarded them, or none.</summary>
    Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks, SiloNumber from);

    /// <summary>Gives acks or a pull to a consumer that is served here; false if it is not.</summary>
    Task<bool> TryAskAsync(GroupId channel, string consumer, Func<ConsumerDelivery, Task<bool>> ask);

    /// <summary>A delivery that is under way here; null if there is none.</summary>
    SubscriptionDelivery? Find(SubscriptionId subscription);

    /// <summary>Tells waiting pull requests that this silo is stopping, on the channels that no other silo has taken over.</summary>
    Task CloseAsync();

    /// <summary>Sends messages to a subscriber on the order of the channel's leader.</summary>
    Task<Relayed> RelayAsync(SiloNumber from, Relay order);
}
