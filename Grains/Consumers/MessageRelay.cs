using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Sends messages from this silo's replicas to subscribers, on the orders of the channels' leaders. An order is valid only while no other silo can have become
/// the leader: a new leader flags its redeliveries, and an old order must not arrive after them.
/// </summary>
internal sealed partial class MessageRelay(ReplicaServices services, IDeliveryPort port, ILogger logger)
{
    /// <summary>Sends as much of an order as it can.</summary>
    public async Task<Relayed> SendAsync(ChannelReplica channel, SiloNumber from, Relay order)
    {
        var relayed = new Relayed();
        try
        {
            if (!channel.IsStopped && await channel.ReachesAsync(RelayOrderMessages.LastOf(order), Rest(channel, from, order)))
            {
                await SendAsync(channel, from, order, relayed);
            }
        }
        catch (Exception exception)
        {
            // The leader has the messages too, and sends the rest itself.
            LogFailed(exception, channel.Name.Described);
        }

        return relayed;
    }

    private async Task SendAsync(ChannelReplica channel, SiloNumber from, Relay order, Relayed relayed)
    {
        var messages = new RelayOrderMessages(order, relayed.Missing);
        using var sender = new DeliverySender(channel.OpenScan(), channel.IsDeleted, port.Open(channel.Name, order.Inbox));
        while (Rest(channel, from, order) > TimeSpan.Zero && await sender.SendAsync(messages) is { } outcome)
        {
            if (outcome != DeliveryOutcome.Delivered)
            {
                relayed.IsLost = outcome == DeliveryOutcome.GatewayLost;
                return;
            }

            relayed.Count = messages.Count;
        }

        // Also counts messages that were dropped after the last send.
        relayed.Count = messages.Count;
    }

    /// <summary>How much longer an order is valid. Its sender was sure to lead after this silo sent the heartbeat that the order echoes.</summary>
    private TimeSpan Rest(ChannelReplica channel, SiloNumber from, Relay order) =>
        order.Echo != 0 && order.Echo <= services.Now && channel.RemoteLeader == from
            ? services.Liveness.Grace - TimeSpan.FromTicks(services.Now - order.Echo)
            : TimeSpan.Zero;

    [LoggerMessage(2005, LogLevel.Warning, "Sending messages of {Channel} from this replica failed; the leader sends them")]
    private partial void LogFailed(Exception exception, string channel);
}

/// <summary>
/// The messages that an order names, in the order in which they are to be sent. Those that do not exist are added to <paramref name="missing"/>.
/// </summary>
internal sealed class RelayOrderMessages(Relay order, ICollection<ulong> missing) : IOutgoing
{
    private int _run;
    private ulong _place;

    /// <summary>How many messages were taken or dropped.</summary>
    public uint Count { get; private set; }

    /// <summary>The highest sequence that an order names.</summary>
    public static ulong LastOf(Relay order) => order.Runs.Max(static run => run.First + run.Count - 1);

    /// <summary>Adds a message to an order.</summary>
    public static void Add(Relay order, ulong sequence, uint redeliveryCount)
    {
        if (order.Runs.Count > 0 && order.Runs[^1] is var last && last.First + last.Count == sequence && last.RedeliveryCount == redeliveryCount)
        {
            last.Count++;
        }
        else
        {
            order.Runs.Add(new Relay.Types.Run { First = sequence, Count = 1, RedeliveryCount = redeliveryCount });
        }
    }

    public bool TryPeek(out ulong sequence, out uint redeliveryCount)
    {
        (sequence, redeliveryCount) = _run < order.Runs.Count ? (order.Runs[_run].First + _place, order.Runs[_run].RedeliveryCount) : default;
        return _run < order.Runs.Count;
    }

    public void Take()
    {
        Count++;
        if (++_place == order.Runs[_run].Count)
        {
            (_run, _place) = (_run + 1, 0);
        }
    }

    public void Drop()
    {
        missing.Add(order.Runs[_run].First + _place);
        Take();
    }
}

/// <summary>
/// Remembers other silos' relay orders that are running, or ran within the last <paramref name="span"/>, with their results. A frame may arrive twice, or its
/// answer get lost, and messages must be sent only once. Any thread.
/// </summary>
internal sealed class RecentOrders(TimeSpan span)
{
    private readonly Lock _gate = new();
    private Dictionary<(SiloNumber From, ulong Request), Relayed?> _current = [];
    private Dictionary<(SiloNumber From, ulong Request), Relayed?> _former = [];
    private long _turned;

    /// <summary>Notes an order; false if it was noted before. Time is in ticks of 100 ns from any fixed origin.</summary>
    public bool TryBegin(SiloNumber from, ulong request, long now)
    {
        lock (_gate)
        {
            if (now - _turned > span.Ticks)
            {
                Turn(now);
            }

            return !_former.ContainsKey((from, request)) && _current.TryAdd((from, request), null);
        }
    }

    /// <summary>Records the result of an order.</summary>
    public void End(SiloNumber from, ulong request, Relayed answer)
    {
        lock (_gate)
        {
            _former.Remove((from, request));
            _current[(from, request)] = answer;
        }
    }

    /// <summary>Whether an order is known, and its result, which is null while the order is running.</summary>
    public bool TryFind(SiloNumber from, ulong request, out Relayed? answer)
    {
        lock (_gate)
        {
            return _current.TryGetValue((from, request), out answer) || _former.TryGetValue((from, request), out answer);
        }
    }

    private void Turn(long now)
    {
        var next = _former;
        foreach (var (order, answer) in next.Where(static pair => pair.Value is null))
        {
            _current.TryAdd(order, answer);
        }

        next.Clear();
        (_former, _current, _turned) = (_current, next, now);
    }
}
