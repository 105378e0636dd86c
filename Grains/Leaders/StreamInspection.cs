using System.Text;
using System.Text.Unicode;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Loading;
using Bayou.Grains.Streams;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Leaders;

/// <summary>Reads the figures of a stream on its leader.</summary>
internal static class StreamInspection
{
    /// <summary>Most subjects, or runs of removed messages, in one answer.</summary>
    private const int MaxListed = 100_000;

    /// <summary>The caller has made sure that this silo leads the channel and knows its newest settings.</summary>
    public static async Task<StreamStats> ReadAsync(ReplicaHost host, SiloDeliveries deliveries, ChannelReplica channel, StreamQuestion question)
    {
        await (question.FollowsChange ? channel.EnforceLimitsAsync() : channel.ExpireAsync());
        await channel.WhenRemovedAsync();
        await channel.FinishPromotionAsync();
        var sources = question.WantsMemory && channel.Stream is not null ? await channel.ReadSourcesAsync() : null;
        var stats = await channel.QueryAsync(machine => Read(host, deliveries, channel, machine, question) with
        {
            Memory = sources is null ? null
                : new(sources, [.. machine.Schedules.ToRecords().Select(static time => new NextFiring(time.Sequence, time.Next))]) { Cluster = host.Cluster },
        });
        stats = WithTimes(stats, channel);
        if (question.ConsumerLimit > 0)
        {
            var (count, page) = await deliveries.ConsumersOf(channel.Group)!.InspectAsync(question.ConsumerOffset, question.ConsumerLimit);
            stats = stats with
            {
                ConsumerCount = count,
                Consumers = [.. page.Select(consumer => WithGroup(consumer, stats.Group!))],
            };
        }

        return channel.Stream is null ? WithSubject(stats, channel.Subjects.Default, question)
            : await channel.QueryStreamAsync(stream => WithSubjects(stats, stream, question));
    }

    /// <summary>The figures of a stream that has stopped. Only a leader knows its subjects.</summary>
    public static async Task<StreamStats> ReadStoppedAsync(ReplicaHost host, SiloDeliveries deliveries, ChannelReplica channel, StreamQuestion question) =>
        WithTimes(
            await channel.QueryAsync(machine => Read(host, deliveries, channel, machine, question) with
            {
                Consumers = [.. StoppedInspection.ConsumersOf(machine, name: null).Skip(question.ConsumerOffset).Take(question.ConsumerLimit)],
            }),
            channel);

    /// <summary>For lists: reads streams of one worker in a single turn, and wakes none. Null for each stream that needs <see cref="ReadAsync"/>.</summary>
    public static async Task<StreamStats?[]> ReadSettledAsync(ReplicaHost host, SiloDeliveries deliveries, ChannelReplica[] channels)
    {
        var question = new StreamQuestion();
        var found = await channels[0].Replica.Worker.ReadAsync(() => Array.ConvertAll(channels, channel =>
            channel.ReadSettled((machine, stream) => WithSubjects(Read(host, deliveries, channel, machine, question), stream, question))
            ?? channel.ReadBlank(machine => Read(host, deliveries, channel, machine, question))));
        return [.. found.Zip(channels, static (stats, channel) => stats is null ? null : WithTimes(stats, channel))];
    }

    /// <summary>On the channel's worker.</summary>
    private static StreamStats Read(ReplicaHost host, SiloDeliveries deliveries, ChannelReplica channel, ChannelStateMachine machine, StreamQuestion question)
    {
        if (question.Pin is { } snapshot && machine.MessageCount > 0)
        {
            host.Pins.PinSnapshot(snapshot, channel);
        }

        var group = host.Describe(channel);
        return new StreamStats
        {
            PinnedCount = question.Pin is null ? null : machine.ReadableCount,
            Messages = machine.ReadableCount,
            HasDeleted = machine.CountsDeleted,
            Bytes = machine.Bytes,
            FirstSequence = machine.FirstSequence,
            LastSequence = machine.LastSequence,
            LastTimestamp = machine.NewestTimestamp,
            IsLastTimeOfBatch = machine.LastMessageTimestamp is null,
            ConsumerCount = machine.LastingConsumerCount + deliveries.CountVolatileConsumers(channel.Group),
            SubjectCount = machine.ReadableCount > 0 ? 1 : 0,
            RemovedCount = (long)machine.Removed.Count,
            Removed = question.ListsRemoved
                ? [.. machine.Removed.Ranges().Take(MaxListed).Select(static range => new SequenceRange(range.First, range.Last))]
                : [],
            Leader = group.Leader ?? string.Empty,
            Followers = FollowersOf(group),
            Group = group,
            RestoredTo = RestoreMark.Read(machine.Sources) is var restored && restored.Group == channel.Group.Value ? restored.Last : null,
            Origins = [.. channel.Feeds],
            Move = channel.Stream?.Move is null ? null : channel.MoveProgress,
        };
    }

    /// <summary>May read from the disk, so not on the worker.</summary>
    private static StreamStats WithTimes(StreamStats stats, ChannelReplica channel) => stats.LastSequence == 0 ? stats : stats with
    {
        FirstTimestamp = MessageLookup.Read(channel, stats.FirstSequence)?.Timestamp ?? 0,
        LastTimestamp = (stats.IsLastTimeOfBatch ? MessageLookup.Read(channel, stats.LastSequence)?.Timestamp : null) ?? stats.LastTimestamp,
        IsLastTimeOfBatch = false,
    };

    /// <summary>All messages of a channel of NATS Streaming have the same subject.</summary>
    private static StreamStats WithSubject(StreamStats stats, ReadOnlySpan<byte> subject, StreamQuestion question)
    {
        var isFound = stats.Messages > 0 && question.SubjectFilter is { } filter && new SubjectFilter(Encoding.UTF8.GetBytes(filter)).Matches(subject);
        return !isFound ? stats : stats with
        {
            Subjects = question.Offset > 0 ? [] : new() { [Encoding.UTF8.GetString(subject)] = stats.Messages },
            FoundSubjectCount = 1,
        };
    }

    private static StreamStats WithSubjects(StreamStats stats, StreamTail stream, StreamQuestion question)
    {
        var (found, counts) = (0L, new Dictionary<string, long>(StringComparer.Ordinal));
        if (question.SubjectFilter is { } filter)
        {
            var limit = question.Limit > 0 ? question.Limit : MaxListed;
            var subjects = stream.Subjects.Subjects(new SubjectFilter(Encoding.UTF8.GetBytes(filter)), Encoding.UTF8.GetBytes(question.Behind ?? ""));
            var oddNames = new HashSet<string>(StringComparer.Ordinal);
            while ((question.Limit == 0 || found <= limit) && subjects.MoveNext())
            {
                // Subjects that are not UTF-8 can have one name, under which they count as one.
                var odd = !Utf8.IsValid(subjects.Subject) || subjects.Subject.IndexOf("\uFFFD"u8) >= 0 ? Encoding.UTF8.GetString(subjects.Subject) : null;
                if (odd is null || oddNames.Add(odd))
                {
                    if (found++ >= question.Offset && counts.Count < limit)
                    {
                        counts.Add(odd ?? Encoding.UTF8.GetString(subjects.Subject), subjects.Count);
                    }
                }
                else if (counts.TryGetValue(odd, out var count))
                {
                    counts[odd] = count + subjects.Count;
                }
            }
        }

        return stats with { SubjectCount = stream.Subjects.SubjectCount, Subjects = counts, FoundSubjectCount = found };
    }

    /// <summary>Adds the channel's replicas to a consumer's figures, also in the form that older gateways read.</summary>
    public static ConsumerStats WithGroup(ConsumerStats consumer, GroupStats group) =>
        consumer with { Group = group, Leader = group.Leader ?? string.Empty, Followers = FollowersOf(group) };

    private static Dictionary<string, bool> FollowersOf(GroupStats group) =>
        group.Followers.ToDictionary(static follower => follower.Name, static follower => follower.IsAlive, StringComparer.Ordinal);
}
