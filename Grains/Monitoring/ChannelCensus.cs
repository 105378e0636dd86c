using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Leaders;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.Monitoring;

/// <summary>
/// Counts the channels that this silo answers for, with their subscriptions and consumers. Reads the logs, wakes no channel whose figures are as before, and
/// runs only when metrics or lists ask for it. Any thread.
/// </summary>
public sealed class ChannelCensus(ReplicaHost host, SiloDeliveries deliveries, TimeProvider time, StreamingOptions? options = null)
{
    /// <summary>A reading is used again for this many times as long as it took, so that collectors cannot keep a server with many consumers busy.</summary>
    private const int RestFactor = 20;

    /// <summary>The rest ends after this long, since a first reading, or one on a busy machine, takes far longer than it works.</summary>
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(1);

    /// <summary>Channels that a worker counts in one turn, during which its publishes wait.</summary>
    private const int ChannelsPerTurn = 256;

    private readonly Lock _gate = new();
    private Task<ChannelCount[]>? _reading;
    private Task? _placementsChanged;
    private long _restsUntil;
    private volatile ChannelCount[] _last = [];

    /// <summary>The last sighting of each reader that was behind. Only the one reading that is under way uses it.</summary>
    private Dictionary<(GroupId Group, ulong Number), ReaderSample> _sightings = [];

    /// <summary>The backlogs of the last reading, for instruments, which cannot wait. Begins the next one.</summary>
    public IEnumerable<Backlog> LastBacklogs
    {
        get
        {
            _ = ReadAsync();
            return BacklogsIn(_last);
        }
    }

    /// <summary>The subscriptions and consumers that have work left.</summary>
    public async Task<IReadOnlyList<Backlog>> ReadBacklogsAsync() => [.. BacklogsIn(await ReadAsync())];

    public Task<ChannelCount[]> ReadAsync()
    {
        lock (_gate)
        {
            if (_reading is null || (_reading.IsCompleted && (_placementsChanged!.IsCompleted || time.GetTimestamp() >= Volatile.Read(ref _restsUntil))))
            {
                _placementsChanged = host.Registry.Changed;
                _reading = ReadAllAsync();
            }

            return _reading;
        }
    }

    private static IEnumerable<Backlog> BacklogsIn(ChannelCount[] channels) =>
        from channel in channels
        from reader in channel.Readers
        where reader.HasWork
        let key = KeyOf(channel.Channel)
        let owner = reader.QueueGroup.Length > 0 ? reader.QueueGroup : ChannelKey.Parse(reader.Client).Name
        let name = reader.IsConsumer ? reader.Name : reader.Name.Length > 0 ? $"{owner}/{reader.Name}" : $"{owner}#{reader.Number}"
        select new Backlog(key.Account, key.Name, name, reader.Lag, reader.Pending, reader.Idle) { IsStuck = reader.IsStuck };

    private static ChannelKey KeyOf(string channel) => ChannelKey.Parse(StreamChannels.IsStream(channel) ? StreamChannels.StreamOf(channel) : channel);

    private async Task<ChannelCount[]> ReadAllAsync()
    {
        var (begun, now) = (time.GetTimestamp(), UnixTime.ToNanoseconds(time.GetUtcNow()));
        var (counts, sightings) = (new List<ChannelCount>(), new Dictionary<(GroupId, ulong), ReaderSample>());
        foreach (var turn in host.Answered.GroupBy(static channel => channel.Replica.Worker).SelectMany(static channels => channels.Chunk(ChannelsPerTurn)))
        {
            var ordered = new HashSet<(GroupId, ulong)>();
            var counted = await turn[0].Replica.Worker.ReadAsync(() => Array.ConvertAll(turn, channel => Count(channel, now, ordered)));
            counts.AddRange(counted);
            foreach (var (channel, count) in turn.Zip(counted))
            {
                for (var i = 0; i < count.Readers.Length; i++)
                {
                    if (count.Readers[i] is var reader && reader.HasWork)
                    {
                        var sighting = sightings[(channel.Group, reader.Number)] = await SightAsync(channel, count, reader, begun);
                        count.Readers[i] = reader with
                        {
                            Lag = sighting.Lag ?? 0,
                            Idle = time.GetElapsedTime(sighting.Since, begun),
                            BlockedFor = ordered.Contains((channel.Group, reader.Number)) ? await MeasureBlockAsync(channel, reader.Name, now) : default,
                        };
                    }
                }
            }
        }

        var end = time.GetTimestamp();
        Volatile.Write(ref _restsUntil, end + Math.Min(RestFactor * (end - begun), (long)(LongestRest.TotalSeconds * time.TimestampFrequency)));
        _sightings = sightings;
        return _last = [.. counts];
    }

    /// <summary>On the channel's worker. The lag includes messages that a consumer's filter leaves out.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="now">In Unix nanoseconds.</param>
    /// <param name="ordered">Gets the consumers that may have blocked keys.</param>
    private ChannelCount Count(ChannelReplica channel, long now, HashSet<(GroupId, ulong)> ordered)
    {
        var machine = channel.Foresee();
        var readers = machine.Subscriptions.Count + machine.Consumers.Count == 0 ? [] : CountReaders(channel, machine, now);
        ordered.UnionWith(machine.Consumers.Where(static reader => reader is { Consumer.OrderBy.Length: > 0, Pending.IsEmpty: false })
            .Where(reader => !(reader.Consumer!.PausedUntil > now)).Select(reader => (channel.Group, reader.Number)));
        return new ChannelCount(channel.Name.Value, machine.ReadableCount, (long)machine.Bytes, machine.FirstSequence, machine.LastSequence, readers)
        {
            Leader = channel.LeaderName ?? (channel.Replica is { IsAloneHere: true, IsStopped: false, IsDamaged: false } ? host.Name : null),
            HasQuorum = channel.Replica.ReachesMajority,
            IsStopped = channel.Replica.IsGroupStopped,
        };
    }

    private ReaderCount[] CountReaders(ChannelReplica channel, ChannelStateMachine machine, long now) =>
    [
        .. machine.Subscriptions.Concat(machine.Consumers).Where(static reader => reader.Consumer is not { IsVolatile: true })
            .Select(reader => CountReader(channel, machine, reader, now)),
    ];

    private ReaderCount CountReader(ChannelReplica channel, ChannelStateMachine machine, SubscriptionState reader, long now)
    {
        // Without letters, a message that was given up waits for nothing. It is pending in the log only so that retention keeps it.
        var givenUp = CountGivenUp(reader);
        var owed = reader.Consumer is { DeadLetters.Length: > 0 } ? givenUp : 0;
        return new ReaderCount
        {
            Number = reader.Number,
            Name = reader.DurableName,
            IsConsumer = reader.Consumer is not null,
            QueueGroup = reader.QueueGroup,
            Client = reader.Client.Value,
            Members = reader.Members.Count,
            Filters = reader.Consumer is { Filters: [_, ..] filters } ? [.. filters] : [],
            LastSent = reader.LastSent,
            Lag = channel.CountBetween(Math.Max(reader.LastSent, machine.FirstSequence - 1), machine.LastSequence) + CountHeld(reader),
            Pending = reader.Pending.Count - Math.Min(reader.Pending.Count, CountHeld(reader) + givenUp),
            GivenUp = owed,
            Abandoned = givenUp - owed,
            DeadLetters = reader.Consumer switch
            {
                null when options is { ChannelPolicies.Count: > 0 } => ChannelPolicyResolver.Resolve(options, channel.Name.Value).DeadLetters?.Value,
                { DeadLetters: { Length: > 0 } letters } => KeyOf(channel.Name.Value).Beside(letters).ToString(),
                _ => null,
            },
            Unfinished = reader.Pending.Count - Math.Min(reader.Pending.Count, givenUp - owed),
            FirstPending = reader.Pending.IsEmpty ? 0 : reader.FirstUnacknowledged,
            IsPaused = reader.Consumer?.PausedUntil > now,
        };
    }

    /// <summary>In the log of a consumer with order by key, a pending message without a count of deliveries was never delivered.</summary>
    private static ulong CountHeld(SubscriptionState reader) =>
        reader.Consumer is { OrderBy.Length: > 0 } ? reader.Pending.Count - Math.Min(reader.Pending.Count, (ulong)reader.Failed.Count) : 0;

    /// <summary>Messages that are pending in the log although no ack is awaited. <c>CONSUMER.INFO</c> leaves them out too.</summary>
    private static ulong CountGivenUp(SubscriptionState reader) => reader is { Consumer: not null, Failed.Count: > 0 }
        ? (ulong)FailedDeliveries.Of(new ChannelPolicy { MaxDeliveries = reader.Consumer.MaxDeliveries, CountsDeliveries = true }, reader.Failed).GivenUp.Count
        : 0;

    private async Task<ReaderSample> SightAsync(ChannelReplica channel, ChannelCount count, ReaderCount reader, long now)
    {
        var before = _sightings.GetValueOrDefault((channel.Group, reader.Number));
        var (finished, range) = (reader.LastSent - reader.Unfinished, (reader.LastSent, count.LastSequence, reader.Lag));
        var lag = reader.Filters.Length == 0 || reader.Lag == 0 ? reader.Lag
            : before is { Lag: { } known } && before.Range == range && before.Filters.AsSpan().SequenceEqual(reader.Filters) ? known
            : (await InspectAsync(channel, reader.Name))?.PendingCount;
        var hasWork = (lag ?? 0) + reader.Unfinished > 0 && !reader.IsPaused;
        var since = hasWork && before is { HasWork: true } && before.Finished == finished ? before.Since : now;
        return new ReaderSample(range, reader.Filters, lag, finished, hasWork, since);
    }

    private async Task<TimeSpan> MeasureBlockAsync(ChannelReplica channel, string consumer, long now) =>
        await InspectAsync(channel, consumer) is { Order.Blocked: [var longest, ..] }
            ? TimeSpan.FromTicks(Math.Max(0, now - longest.Since) / TimeSpan.NanosecondsPerTick)
            : default;

    /// <summary>Only a leader knows which messages match a filter, and which keys are blocked; null without one.</summary>
    private async Task<ConsumerStats?> InspectAsync(ChannelReplica channel, string consumer)
    {
        try
        {
            return channel.IsLeading && deliveries.ConsumersOf(channel.Group) is { } consumers && await consumers.InspectAsync(consumer) is [var stats]
                ? stats
                : null;
        }
        catch (ReplicaUnavailableException)
        {
            return null;
        }
    }

    /// <param name="Range">The messages that were counted against the filters.</param>
    /// <param name="Filters">The consumer's filters.</param>
    /// <param name="Lag">The messages that match; null if that is not known.</param>
    /// <param name="Finished">Messages that were sent and are no longer pending.</param>
    /// <param name="HasWork">Whether messages wait for the reader, and it is not paused.</param>
    /// <param name="Since">The timestamp since which it has had work and finished none.</param>
    private sealed record ReaderSample((ulong After, ulong Last, ulong Count) Range, string[] Filters, ulong? Lag, ulong Finished, bool HasWork, long Since);
}

/// <summary>The work that a subscription or consumer has left.</summary>
/// <param name="Account">The account.</param>
/// <param name="Stream">The stream or channel.</param>
/// <param name="Consumer">The consumer; for a subscription its client or queue group, with the durable's name or the subscription's number.</param>
/// <param name="Lag">Messages that it has not been sent yet.</param>
/// <param name="Pending">Messages that wait for its ack.</param>
/// <param name="Idle">For how long it has finished no message.</param>
public sealed record Backlog(string Account, string Stream, string Consumer, ulong Lag, ulong Pending, TimeSpan Idle)
{
    public bool IsStalled => Idle >= ReaderCount.StallTime;

    /// <inheritdoc cref="ReaderCount.IsStuck"/>
    public bool IsStuck { get; init; }
}
