using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Leaders;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.Monitoring;

/// <summary>
/// Finds the subscriptions and consumers that have work left, in the channels that this silo answers for. Reads the logs, and only when metrics are collected.
/// Any thread.
/// </summary>
public sealed class ConsumerBacklogs(ReplicaHost host, SiloDeliveries deliveries, TimeProvider time)
{
    /// <summary>A consumer that has had work for this long without finishing any is stalled.</summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromMinutes(1);

    /// <summary>A reading is used again for this many times as long as it took, so that collectors cannot keep a server with many consumers busy.</summary>
    private const int RestFactor = 20;

    private readonly Lock _gate = new();
    private Task<IReadOnlyList<Backlog>>? _reading;
    private long _restsUntil;
    private volatile IReadOnlyList<Backlog> _last = [];

    /// <summary>The last reading, for instruments, which cannot wait. Begins the next one.</summary>
    public IReadOnlyList<Backlog> Last
    {
        get
        {
            _ = ReadAsync();
            return _last;
        }
    }

    public Task<IReadOnlyList<Backlog>> ReadAsync()
    {
        lock (_gate)
        {
            if (_reading is null || (_reading.IsCompleted && time.GetTimestamp() >= Volatile.Read(ref _restsUntil)))
            {
                _reading = ReadAllAsync();
            }

            return _reading;
        }
    }

    private async Task<IReadOnlyList<Backlog>> ReadAllAsync()
    {
        var begun = time.GetTimestamp();
        var before = _last.ToDictionary(static backlog => backlog.Key);
        var all = new List<Backlog>();
        foreach (var backlog in (await Task.WhenAll(host.Answered.Select(ReadAsync))).SelectMany(static backlogs => backlogs))
        {
            var since = before.TryGetValue(backlog.Key, out var known) && known.Finished == backlog.Finished && !backlog.IsPaused ? known.Since : begun;
            all.Add(backlog with { Since = since, Idle = time.GetElapsedTime(since, begun) });
        }

        var end = time.GetTimestamp();
        Volatile.Write(ref _restsUntil, end + (RestFactor * (end - begun)));
        return _last = all;
    }

    private async Task<IEnumerable<Backlog>> ReadAsync(ChannelReplica channel)
    {
        var found = await channel.QueryFiguresAsync(machine => machine.Subscriptions.Concat(machine.Consumers)
            .Where(subscription => subscription.Consumer is not { IsVolatile: true }
                && (subscription.LastSent < machine.LastSequence || !subscription.Pending.IsEmpty))
            .Select(subscription => (Backlog: Describe(channel, machine, subscription), HasFilter: subscription.Consumer is { Filters.Count: > 0 }))
            .ToList());
        var backlogs = new List<Backlog>(found.Count);
        foreach (var (backlog, hasFilter) in found)
        {
            backlogs.Add(hasFilter && backlog.Lag > 0 ? backlog with { Lag = await CountMatchesAsync(channel, backlog.Consumer) } : backlog);
        }

        return backlogs.Where(static backlog => backlog.Lag + backlog.Pending > 0);
    }

    private Backlog Describe(ChannelReplica channel, ChannelStateMachine machine, SubscriptionState subscription)
    {
        var (key, after) = (ChannelKey.Parse(channel.Stream?.Name ?? channel.Name.Value), Math.Max(subscription.LastSent, machine.FirstSequence - 1));
        var owner = subscription.IsQueueGroup ? subscription.QueueGroup : ChannelKey.Parse(subscription.Client.Value).Name;
        var name = subscription.Consumer is not null ? subscription.DurableName
            : subscription.IsDurable ? $"{owner}/{subscription.DurableName}"
            : $"{owner}#{subscription.Number}";
        return new Backlog(key.Account, key.Name, name, channel.CountBetween(after, machine.LastSequence), subscription.Pending.Count)
        {
            Key = (channel.Group, subscription.Number),
            Finished = subscription.LastSent - subscription.Pending.Count,
            IsPaused = subscription.Consumer?.PausedUntil > UnixTime.ToNanoseconds(time.GetUtcNow()),
        };
    }

    /// <summary>Only a leader knows which messages match a filter; without one they count as none.</summary>
    private async Task<ulong> CountMatchesAsync(ChannelReplica channel, string consumer)
    {
        try
        {
            return channel.IsLeading && deliveries.ConsumersOf(channel.Group) is { } consumers && await consumers.InspectAsync(consumer) is [var figures]
                ? figures.PendingCount
                : 0;
        }
        catch (ReplicaUnavailableException)
        {
            return 0;
        }
    }
}

/// <summary>The work that a subscription or consumer has left.</summary>
/// <param name="Account">The account.</param>
/// <param name="Stream">The stream or channel.</param>
/// <param name="Consumer">The consumer; for a subscription its client or queue group, with the durable's name or the subscription's number.</param>
/// <param name="Lag">Messages that it has not been sent yet.</param>
/// <param name="Pending">Messages that wait for its ack.</param>
public sealed record Backlog(string Account, string Stream, string Consumer, ulong Lag, ulong Pending)
{
    /// <summary>For how long it has finished no message, counted from the first reading that saw it so.</summary>
    public TimeSpan Idle { get; init; }

    public bool IsStalled => Idle >= ConsumerBacklogs.StallTime;

    internal (GroupId Group, ulong Number) Key { get; init; }

    /// <summary>Messages that were sent and are no longer pending.</summary>
    internal ulong Finished { get; init; }

    internal bool IsPaused { get; init; }

    /// <summary>The timestamp from which <see cref="Idle"/> counts.</summary>
    internal long Since { get; init; }
}
