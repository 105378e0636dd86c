using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Grains.Shared.Loading;
using Bayou.Grains.Streams;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Leaders;

/// <summary>The channel as a stream. Reads, pulls and acks interleave with everything else, and so keep nothing in fields.</summary>
public sealed partial class ChannelGrain : IStreamGrain
{
    /// <summary>A purge beyond the end moves the next sequence by this much at most. A client that names a larger sequence just means all messages.</summary>
    private const ulong MaxSkipped = 1UL << 36;

    /// <summary>How long a copy request waits for a new message. No setting lengthens it: the caller would take a quiet stream for a lost one.</summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromSeconds(2);

    public Task<StreamStats?> InspectAsync(StreamQuestion question) => ReadStreamAsync(async (channel, hasStopped) =>
    {
        if (hasStopped)
        {
            return await StreamInspection.ReadStoppedAsync(host, deliveries, channel, question);
        }

        // A change of settings is answered with these figures. By then no message may still be removed under the former settings.
        await host.Metadata.PassBarrierAsync();
        var stats = await StreamInspection.ReadAsync(host, deliveries, channel, question);
        return (StreamStats?)(question.GoneIdsAfter is { } after && await channel.HasIdsBeforeAsync(ulong.MaxValue)
            ? stats with { GoneIds = await ReadAsync(() => channel.ReadGoneIds(after)) }
            : stats);
    });

    public Task<StoredMessage?> ReadAsync(MessageQuery query) =>
        AskStreamAsync(async channel => (StoredMessage?)query.Shorten(await MessageLookup.FindAsync(channel, query)), underLease: true);

    public Task<ScanPage?> ScanAsync(MessageScan scan) =>
        AskStreamAsync(async channel => (ScanPage?)await MessageScans.ReadAsync(channel, scan), underLease: true);

    public Task<StreamExcerpt?> CopyAsync(ExcerptRequest request) => ReadStreamAsync(async (channel, _) =>
    {
        if (channel.Stream?.Allows(StreamUse.Read) == false)
        {
            return null;
        }

        var origin = new StreamIncarnation(channel.Group.Value, channel.Stream?.Created ?? 0);
        var after = request.Since == 0 ? request.After : StreamExcerpts.FindBefore(channel, request.Since);
        if (request.Report is { } report && report.Origin != origin)
        {
            return await StreamExcerpts.IntroduceAsync(channel, origin, report, after);
        }

        if (request.Copier.Length > 0 || request.Consumer is not null)
        {
            await channel.NoteCopiedAsync(request with { After = after });
        }

        // A consumer is moved on after the answer, which therefore does not wait.
        await channel.WaitForMessageAsync(after, request is { Consumer: not null, Report.Stored.Length: > 0 } ? TimeSpan.Zero : WatchTime);
        var excerpt = channel.IsEnded ? null : StreamExcerpts.Read(channel, after, request.Filters) with { Origin = origin };
        return request.WantsGoneIds && excerpt is not null && (ulong)excerpt.Messages.Length < excerpt.Last - after
            ? await ReadAsync(() => StreamExcerpts.WithGoneIds(channel, after, excerpt))
            : excerpt;
    });

    public Task<ulong?> PurgeAsync(StreamPurge purge, ulong group = 0, TimeSpan? timeLeft = null) => ChangeStreamAsync(timeLeft, group, async channel =>
    {
        var filter = purge.Subject is { } subject ? new SubjectFilter(Encoding.UTF8.GetBytes(subject)) : SubjectFilter.All;
        var next = purge.Subject is null or ChannelPattern.All && purge.Before <= channel.LastSequence + MaxSkipped ? purge.Before : 0;
        var count = await channel.RemoveAsync(
            stream => stream.Purge(filter, purge.Before, purge.Keep, channel.Machine.Deleted) + PurgeOthers(stream, purge), next);
        await channel.ReachesAsync(Math.Max(next, 1) - 1, channel.Mirror == MirrorStage.Copying ? TimeSpan.Zero : channel.CommitTimeout);
        var purgedTo = await channel.QueryStreamAsync(stream => stream.Subjects.TryFindNext(filter, 0, out var left) ? left - 1 : channel.LastSequence);
        await deliveries.ConsumersOf(channel.Group)!.PassPurgedAsync(purge.Subject ?? ChannelPattern.All, purgedTo);
        return (ulong?)count;
    });

    public Task<bool?> RemoveAsync(ulong sequence, bool isErasure, TimeSpan? timeLeft = null, ulong[]? others = null) =>
        ChangeStreamAsync(timeLeft, group: 0, async channel => (bool?)await MessageRemoval.RemoveAsync(channel, [sequence, .. others ?? []], isErasure));

    public Task<bool?> RestoreAsync(StoredMessage[] messages, NextFiring[]? schedules = null, ulong group = 0) => AskGroupAsync(group, async channel =>
    {
        if (group != 0 && channel.Mirror == MirrorStage.Finished)
        {
            return false;
        }

        var copy = new StreamCopy(channel);
        await copy.BeginAsync();

        // During an upgrade the backup is restored anyway, with its increments readable.
        if (Array.Exists(messages, message => channel.Encryption.ShowsCounter(message.Headers)))
        {
            await host.RequireLevelAsync(FormatLevels.EncryptedCounters);
        }

        // A call that is repeated after a change of leader finds some of its messages stored.
        if (Array.FindAll(messages, message => message.Sequence > copy.Last) is { Length: > 0 } missing)
        {
            await channel.RestoreSchedulesAsync(schedules ?? []);

            // Messages of a NATS Streaming channel are stored without a subject: it is the channel's name.
            await copy.AppendAsync(channel.Stream is null ? Array.ConvertAll(missing, static message => message.WithSubject([])) : missing);
        }

        return (bool?)true;
    });

    public Task<bool?> RestoreSourcesAsync(SourceOffset[] sources, ulong group = 0) => AskGroupAsync(group, async channel =>
    {
        await channel.LogSourcesAsync(stream => stream.Sources.Restore(sources));
        return (bool?)true;
    });

    public Task<bool?> EndRestoreAsync(ulong last, long lastTime, ulong group = 0) => EndChannelRestoreAsync(last, lastTime, [], group);

    public Task<bool?> EndChannelRestoreAsync(ulong last, long lastTime, MirroredDurable[] durables, ulong group = 0) => AskGroupAsync(group, async channel =>
    {
        var copy = new StreamCopy(channel);
        await copy.BeginAsync();
        if (copy.Last < last)
        {
            await copy.SkipAsync(last, lastTime);
        }

        if (channel.Stream is not null)
        {
            await channel.LogSourcesAsync(stream => stream.Sources.Restore(new RestoreMark(channel.Group.Value, copy.Last).ToOffsets()));
        }

        var account = ChannelKey.Parse(Name.Value);
        var records = durables.Select(durable => ToRecord(durable with { ClientId = account.Beside(durable.ClientId).ToString() }));
        await channel.ProposeAsync(new Channels.Log.ChannelCommand { EndMirror = new Channels.Log.EndMirror { Durables = { records } } });
        return (bool?)true;
    });

    public Task<MirroredDurable[]?> InspectDurablesAsync() => ReadStreamAsync(async (channel, _) => (MirroredDurable[]?)await channel.QueryAsync(
        static machine => machine.Subscriptions.Where(static subscription => subscription.IsDurable).Select(ToDurable).ToArray()));

    public Task<ConsumerChange?> PutConsumerAsync(ConsumerSettings consumer, ConsumerIntent intent, ulong group = 0, TimeSpan? timeLeft = null)
    {
        var arrived = time.GetTimestamp();
        return AskGroupAsync(group, async channel =>
        {
            if (!consumer.IsVolatile && await host.RequireLevelAsync(FormatLevels.Of(consumer)) is { } obstacle)
            {
                return new ConsumerChange(ConsumerOutcome.Unavailable, Reason: obstacle);
            }

            RequireTime(arrived, timeLeft);
            var change = await deliveries.ConsumersOf(channel.Group)!.PutAsync(consumer, intent);
            if (change.Outcome == ConsumerOutcome.Done && consumer.StartProgress is not null && channel.Stream?.Phase == StreamPhase.Migrating)
            {
                var saved = SavedProgress.Read(consumer, channel, channel.NowNanoseconds);
                change = change with { HasProgress = await channel.QueryAsync(machine => SavedProgress.IsHeldBy(machine.FindConsumer(consumer.Name), saved)) };
            }

            return await WithGroupAsync(change, channel);
        });
    }

    public Task<bool?> DeleteConsumerAsync(string name, TimeSpan? timeLeft = null) => ChangeStreamAsync(timeLeft, group: 0, async channel =>
    {
        var isDeleted = await deliveries.ConsumersOf(channel.Group)!.DeleteAsync(name);

        // A consumer that is made next must not get what only this one wanted.
        await channel.WhenRemovedAsync();
        return (bool?)isDeleted;
    });

    public Task<ConsumerChange?> ResetConsumerAsync(string name, ulong sequence, TimeSpan? timeLeft = null, ulong group = 0) => ChangeStreamAsync(
        timeLeft, group, async channel => await WithGroupAsync(await deliveries.ConsumersOf(channel.Group)!.ResetAsync(name, sequence), channel));

    public Task<ConsumerChange?> SettleLetterAsync(string consumer, StoredMessage letter, bool isDropped, bool deletesLetter = false) =>
        AskStreamAsync(async channel =>
        {
            // During an upgrade the letter is sent anyway, and the caller deletes it at once.
            var deletesLater = !isDropped && await host.RequireLevelAsync(FormatLevels.ResentLetters) is null && deletesLetter;
            return (ConsumerChange?)await deliveries.ConsumersOf(channel.Group)!.SettleLetterAsync(consumer, letter, isDropped, deletesLater);
        });

    public Task<bool?> UnpinAsync(string consumer, TimeSpan? timeLeft = null)
    {
        var arrived = time.GetTimestamp();
        return AskConsumerAsync(consumer, delivery =>
        {
            RequireTime(arrived, timeLeft);
            return delivery.UnpinAsync();
        });
    }

    public Task<ConsumerStats[]?> InspectConsumersAsync(string? name, bool withProgress = false) => ReadStreamAsync(async (channel, hasStopped) =>
    {
        var group = await host.DescribeAsync(channel);
        var consumers = await (hasStopped
            ? channel.QueryAsync(machine => StoppedInspection.ConsumersOf(machine, name, withProgress))
            : deliveries.ConsumersOf(channel.Group)!.InspectAsync(name, withProgress));
        return (ConsumerStats[]?)[.. consumers.Select(consumer => StreamInspection.WithGroup(consumer, group))];
    });

    public Task<bool?> PullAsync(string consumer, PullOrder order) =>
        AskConsumerAsync(consumer, delivery => delivery.PullAsync(order));

    public Task<bool?> AcknowledgeAsync(string consumer, ConsumerAck[] acks, bool isConfirmed) =>
        AskConsumerAsync(consumer, delivery => delivery.AcknowledgeAsync(acks, isConfirmed));

    internal static MirroredDurable ToDurable(SubscriptionState subscription)
    {
        var member = subscription.Members.Count > 0 ? subscription.Members[^1] : subscription.LastMember;
        return new MirroredDurable
        {
            DurableName = subscription.DurableName,
            QueueGroup = subscription.QueueGroup,
            ClientId = ChannelKey.Parse((member?.Client ?? subscription.Client).Value).Name,
            Inbox = member?.Inbox ?? string.Empty,
            MaxInFlight = member?.MaxInFlight ?? 1,
            AckWaitSeconds = (int)(member?.AckWait.TotalSeconds ?? 1),
            LastSent = subscription.LastSent,
            Pending = subscription.Pending.Ranges.ToArray(),
            PendingCount = (int)subscription.Pending.Count,
        };
    }

    private async Task<ConsumerChange?> WithGroupAsync(ConsumerChange change, ChannelReplica channel) =>
        change.Consumer is { } consumer ? change with { Consumer = StreamInspection.WithGroup(consumer, await host.DescribeAsync(channel)) } : change;

    /// <summary>
    /// Passes a request to a consumer's delivery; the leader's lease suffices. False if there is no such consumer, null if there is no channel.
    /// </summary>
    private Task<bool?> AskConsumerAsync(string name, Func<ConsumerDelivery, Task<bool>> ask) => AskStreamAsync(
        async channel => (bool?)(await deliveries.ConsumersOf(channel.Group)!.FindAsync(name) is { } delivery && await ask(delivery)),
        underLease: true);

    /// <summary>Runs a read that a backup needs, and that a stream answers even when it has stopped; null if there is no such channel.</summary>
    private Task<T?> ReadStreamAsync<T>(Func<ChannelReplica, bool, Task<T?>> read) => LeadAsync(async () =>
    {
        if (host.FindChannel(Name) is not { } channel)
        {
            await host.LocateAsync(Name);
            return default;
        }

        return await read(channel, await channel.RequireNewestAsync());
    });

    /// <summary>Makes a change, unless its caller has given up while this server made sure that it leads.</summary>
    private Task<T?> ChangeStreamAsync<T>(TimeSpan? timeLeft, ulong group, Func<ChannelReplica, Task<T?>> change)
    {
        var arrived = time.GetTimestamp();
        return AskGroupAsync(group, channel =>
        {
            RequireTime(arrived, timeLeft);
            return change(channel);
        });
    }

    private static ulong PurgeOthers(StreamTail stream, StreamPurge purge)
    {
        var count = 0UL;
        foreach (var (subject, before) in purge.Others ?? [])
        {
            count += stream.Purge(new SubjectFilter(Encoding.UTF8.GetBytes(subject)), before, keep: 0);
        }

        return count;
    }

    /// <summary>Runs a request that is meant for one group only, or with 0 for any; null if the channel has another.</summary>
    private Task<T?> AskGroupAsync<T>(ulong group, Func<ChannelReplica, Task<T?>> ask) =>
        AskStreamAsync(channel => group == 0 || channel.Group.Value == group ? ask(channel) : Task.FromResult<T?>(default));

    /// <summary>Runs a request on the channel's leader; null if there is no such channel.</summary>
    private Task<T?> AskStreamAsync<T>(Func<ChannelReplica, Task<T?>> ask, bool underLease = false) => LeadAsync(async () =>
    {
        if (host.FindChannel(Name) is not { } channel)
        {
            await host.LocateAsync(Name);
            return default;
        }

        await channel.RequireLeadingAsync(underLease);
        return channel.IsStill ? throw ChannelReplica.Moving() : await ask(channel);
    });
}
