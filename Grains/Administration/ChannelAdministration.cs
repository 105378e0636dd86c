using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Monitoring;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Administration;

/// <summary>
/// Looks a channel up in the metadata, and passes the operator's action to its grain on the leader. Every call carries the group that was found, so that a
/// retry cannot hit a newer channel of the same name.
/// </summary>
public sealed partial class ChannelAdministration(
    ReplicaHost host, IGrainFactory grains, OperatorPublisher publisher, StreamingOptions options, TimeProvider time, ILogger<ChannelAdministration> logger,
    ChannelCensus census, SiloCalls silos) : IChannelAdministration
{
    private volatile Counting? _counting;

    public Task<StatsPage<ChannelStats>> ListAsync(string pattern, int offset, int limit) =>
        LeaderCalls.RetryAsync(time, () => grains.GetGrain<IMonitoringGrain>(0).FindChannelsAsync(pattern, offset, limit));

    /// <summary>The requests of one refresh of a page come together, and share a census unless channels have come or gone.</summary>
    public Task<Census> CountAsync()
    {
        if (_counting is not { Census.IsCompleted: false, PlacementsChanged.IsCompleted: false } counting)
        {
            _counting = counting = new Counting(host.Registry.Changed, CountAllAsync());
        }

        return counting.Census;
    }

    public Task<AdminResult> CreateAsync(string channel, bool dryRun) => DecideAsync(channel, async () =>
    {
        if (await host.Metadata.FindChannelAsync(channel) is not null)
        {
            return ChannelAnswers.Unchanged(channel, $"Channel {channel} exists already.");
        }

        var replicas = host.Services.Options.Replicas;
        var command = new MetadataCommand { CreateChannel = new CreateChannel { Name = channel, MaxChannels = options.MaxChannels, Replicas = replicas } };
        var error = await host.Metadata.QueryAsync(machine =>
        {
            machine.Preview(command, out var result);
            return result.Error;
        });
        if (!dryRun && error is null)
        {
            await host.PrepareZonesAsync();
            error = (await host.Metadata.CreateChannelAsync(channel, options.MaxChannels, replicas)).Error;
            await host.Metadata.PassBarrierAsync();
        }

        return error is null
            ? new AdminResult
            {
                Outcome = AdminOutcome.Done,
                Message = $"Channel {channel} is created.",
                Effect = new ChannelEffect { Channel = channel },
            }
            : new AdminResult
            {
                Outcome = AdminOutcome.Refused,
                Message = $"Channel {channel} cannot be created: {error}.",
                Allowed = error == Refusals.TooManyChannels ? [$"{options.MaxChannels} channels (max_channels)"] : [],
            };
    });

    public Task<AdminResult> PurgeAsync(string channel, ulong? before, ulong? keep, bool dryRun) => DecideAsync(channel, async () =>
    {
        if (await host.Metadata.FindChannelAsync(channel) is not { } group)
        {
            return await NotFoundAsync(channel);
        }

        if (RefuseRemoval(channel, "deny_purge") is { } refusal)
        {
            return refusal;
        }

        // The target is decided once, so that later messages stay, and a repeated step removes nothing more.
        var now = await CallAsync(channel, grain => grain.PurgeAsync(group.Value, before: 0, before, keep));
        if (now.Outcome == ChannelChangeOutcome.Gone)
        {
            return await NotFoundAsync(channel);
        }

        var wanted = now.FirstToStay ?? PurgePlan.FirstToStay(now.FirstSequence, now.LastSequence, now.Lost, before, keep);
        if (wanted == now.FirstSequence)
        {
            return ChannelAnswers.Unchanged(channel, $"Channel {channel} holds no such messages.");
        }

        var count = now.Messages ?? wanted - now.FirstSequence;
        var effect = new ChannelEffect { Channel = channel, Messages = count, FirstSeq = wanted, LastSeq = now.LastSequence };
        if (!dryRun)
        {
            var left = await PurgeAsync(channel, group, now.FirstSequence, wanted);
            LogPurged(channel, left);
            if (left < wanted)
            {
                return new AdminResult
                {
                    Outcome = AdminOutcome.Unavailable,
                    Message =
                        $"Message {left} of channel {channel} is damaged where it is led, and stays until it is mended; "
                        + "what is older is gone. Ask again later.",
                };
            }
        }

        return ChannelAnswers.Purged(effect, dryRun);
    });

    public Task<AdminResult> PublishAsync(string channel, ReadOnlyMemory<byte> payload, bool dryRun) => DecideAsync(channel, async () =>
    {
        if (await host.Metadata.FindChannelAsync(channel) is null)
        {
            return await NotFoundAsync(channel);
        }

        if (dryRun)
        {
            return ChannelAnswers.Published(channel, sequence: null);
        }

        var result = await publisher.PublishAsync(channel, subject: "", headers: default, payload);
        return (result.Error ?? (result.Verdicts is [_, ..] ? "its settings refuse the message" : null)) is { } error
            ? ChannelAnswers.NotPublished(channel, error)
            : ChannelAnswers.Published(channel, result.FirstSequence);
    });

    public Task<AdminResult> DeleteMessageAsync(string channel, ulong sequence, bool dryRun) => DecideAsync(channel, async () =>
    {
        if (await host.Metadata.FindChannelAsync(channel) is not { } group)
        {
            return await NotFoundAsync(channel);
        }

        if (RefuseRemoval(channel, "deny_delete") is { } refusal)
        {
            return refusal;
        }

        var change = await CallAsync(channel, grain => grain.DeleteMessageAsync(group.Value, sequence, dryRun));
        if (!dryRun && change.Outcome == ChannelChangeOutcome.Done)
        {
            LogMessageDeleted(sequence, channel);
        }

        return ChannelAnswers.MessageDeleted(channel, sequence, change, dryRun);
    });

    public Task<AdminResult> DeleteAsync(string channel, bool force, bool dryRun) => DecideAsync(channel, async () =>
    {
        if (await host.Metadata.FindChannelAsync(channel) is not { } group)
        {
            return ChannelAnswers.Deleted(channel, ChannelChange.None);
        }

        ChannelChange change;
        try
        {
            change = await CallAsync(channel, grain => grain.DeleteAsync(group.Value, force, dryRun));
        }
        catch (Exception exception) when (exception.IsFailedCall() && host.ReachesMajority)
        {
            if (force && !dryRun)
            {
                LogDeleted(channel);
                await ChannelDeletion.DeleteAsync(host, grains, new ChannelName(channel), group);
            }

            return ChannelAnswers.DeletedUnseen(channel, force, dryRun);
        }

        if (!dryRun && change.Outcome == ChannelChangeOutcome.Done)
        {
            // The channel's leader reports the deletion to the metadata, too; doing it here ensures that the next request to this silo does not find the
            // channel.
            LogDeleted(channel);
            await host.Metadata.DeleteChannelAsync(group);
            await host.Metadata.PassBarrierAsync();
        }

        return ChannelAnswers.Deleted(channel, change, dryRun);
    });

    public Task<AdminResult> DeleteDurableAsync(string channel, DurableKey durable, bool force, bool dryRun) => DecideAsync(channel, async () =>
    {
        if (WildcardRow.HasWildcard(ChannelKey.Parse(channel).Name))
        {
            return await DeleteWildcardDurableAsync(channel, durable, force, dryRun);
        }

        if (await host.Metadata.FindChannelAsync(channel) is not { } group)
        {
            return await NotFoundAsync(channel);
        }

        var change = await CallAsync(channel, grain => grain.DeleteDurableAsync(group.Value, durable, force, dryRun));
        if (!dryRun && change.Outcome == ChannelChangeOutcome.Done)
        {
            LogDurableDeleted(change.Durables[0], channel);
        }

        var result = ChannelAnswers.DurableDeleted(channel, durable, change, dryRun);
        return change.Outcome == ChannelChangeOutcome.Done && FindStream(channel) is { Retention: StreamRetention.Interest }
            ? result with { Warnings = [.. result.Warnings, "The stream has interest retention, so it loses the messages that no other reader wants."] }
            : result;
    });

    public Task<AdminResult> MoveDurableAsync(string channel, DurableKey durable, DurablePosition position, bool dryRun) => DecideAsync(channel, async () =>
    {
        var since = position.Time is { } moment ? UnixTime.ToNanoseconds(moment) : (long?)null;
        if (await host.Metadata.FindChannelAsync(channel) is not { } group
            || await LeaderCalls.RetryAsync(time, () => grains.GetChannel(channel).FindMessagesAsync(group.Value, since)) is not { } held)
        {
            return await NotFoundAsync(channel);
        }

        // Resolve the position once, so that a retry means the same message.
        var next = MessagePlan.Find(held, position);
        var change = await CallAsync(channel, grain => grain.MoveDurableAsync(group.Value, durable, next, dryRun));
        if (!dryRun && change.Outcome == ChannelChangeOutcome.Done)
        {
            LogDurableMoved(change.Durables[0], channel, next);
        }

        return ChannelAnswers.DurableMoved(channel, durable, next, change);
    });

    /// <summary>Purges in steps of one log entry; returns the sequence of the oldest remaining message.</summary>
    private async Task<ulong> PurgeAsync(string channel, GroupId group, ulong first, ulong wanted)
    {
        while (first < wanted)
        {
            var change = await CallAsync(channel, grain => grain.PurgeAsync(group.Value, wanted));
            if (change.Outcome == ChannelChangeOutcome.Gone)
            {
                // The whole channel was deleted meanwhile.
                return wanted;
            }

            if (change.FirstSequence <= first)
            {
                break;
            }

            first = change.FirstSequence;
        }

        return first;
    }

    private StreamSettings? FindStream(string channel) => host.Registry.PlacementOf(new ChannelName(channel))?.Stream;

    private AdminResult? RefuseRemoval(string channel, string denyingFlag)
    {
        var stream = FindStream(channel);

        // A stream without a creation time began as a channel. It inherits both flags, which there only keep JetStream's clients out.
        var obstacle = stream is null ? null
            : !stream.Allows(StreamUse.Change) ? $"is {stream.Phase.Describe()}"
            : stream.IsSealed ? "is sealed"
            : stream.Created > 0 && stream.HasFlag(denyingFlag) ? $"has {denyingFlag}"
            : null;
        return obstacle is null ? null : new AdminResult { Outcome = AdminOutcome.Refused, Message = $"Stream {stream!.Name} {obstacle}." };
    }

    private async Task<AdminResult> NotFoundAsync(string channel) =>
        ChannelAnswers.NotFound(channel, await host.Metadata.QueryAsync(machine => machine.Channels.Select(known => known.Key).ToList()));

    private Task<ChannelChange> CallAsync(string channel, Func<IChannelGrain, Task<ChannelChange>> call) =>
        LeaderCalls.RetryAsync(time, () => call(grains.GetChannel(channel)));

    private async Task<AdminResult> DecideAsync(string channel, Func<Task<AdminResult>> decide)
    {
        if (!host.IsFormed)
        {
            return new AdminResult { Outcome = AdminOutcome.Unavailable, Message = "This server does not belong to a cluster yet." };
        }

        try
        {
            return await decide();
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return new AdminResult
            {
                Outcome = AdminOutcome.Unavailable,
                Message = $"The result for {new ChannelName(channel).Described} is unknown: {exception.Message} "
                    + "Repeat the command; it changes nothing that is done.",
            };
        }
    }

    [LoggerMessage(2208, LogLevel.Information, "Channel \"{Channel}\" purged by an operator; its first sequence is {First}")]
    private partial void LogPurged(string channel, ulong first);

    [LoggerMessage(2209, LogLevel.Information, "Channel \"{Channel}\" deleted by an operator")]
    private partial void LogDeleted(string channel);

    [LoggerMessage(2211, LogLevel.Information, "Message {Sequence} of channel \"{Channel}\" deleted by an operator")]
    private partial void LogMessageDeleted(ulong sequence, string channel);

    [LoggerMessage(2213, LogLevel.Information, "Durable {Durable} of channel \"{Channel}\" moved by an operator; its next sequence is {Next}")]
    private partial void LogDurableMoved(DurableKey durable, string channel, ulong next);

    [LoggerMessage(2210, LogLevel.Information, "Durable {Durable} of channel \"{Channel}\" deleted by an operator")]
    private partial void LogDurableDeleted(DurableKey durable, string channel);

    private async Task<Census> CountAllAsync()
    {
        var unanswered = new List<string>();
        var alive = host.Services.Peers.Current.Silos.Values.Select(static silo => silo.Name).Except(host.AbsentPeers);
        var answers = await silos.AskAsync(alive, unanswered, _ => census.ReadAsync(), static (_, silo) => silo.CountChannelsAsync());
        var counts = new Dictionary<string, ChannelCount>(host.Registry.PlacementCount, StringComparer.Ordinal);
        foreach (var (silo, count) in answers.SelectMany(static answer => answer.Value.Select(count => (answer.Key, count))))
        {
            // While a leadership moves, two silos may answer for one channel.
            if (!counts.TryAdd(count.Channel, count) && count.Leader == silo)
            {
                counts[count.Channel] = count;
            }
        }

        return new Census([.. host.Registry.Placements.Select(placement => Describe(placement.Key.Value, placement.Value))], unanswered);

        CountedChannel Describe(string channel, ChannelPlacement placement) => new(
            channel,
            placement.Stream?.Name ?? StreamChannels.Of(channel),
            StreamChannels.IsStream(channel),
            placement.Stream?.Subjects ?? [],
            placement.Replicas.Count,
            counts.GetValueOrDefault(channel))
        {
            Config = placement.Stream?.Config,
        };
    }

    private sealed record Counting(Task PlacementsChanged, Task<Census> Census);
}
