using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;

namespace Bayou.Grains.Leaders;

/// <summary>
/// Actions of an operator on the channel. The group says which channel of this name is meant: a request that is repeated, because its answer got lost, must not
/// hit the successor.
/// </summary>
public sealed partial class ChannelGrain
{
    /// <summary>Most ranges of deleted messages: each takes 20 bytes in every checkpoint of the channel. Adjacent messages form one range.</summary>
    private const int MaxDeletedRanges = 10_000;

    public Task<ChannelChange> PurgeAsync(ulong group, ulong before, ulong? askedBefore = null, ulong? askedKeep = null) => OperateAsync(group, async channel =>
    {
        await channel.PurgeAsync(before);
        return await channel.QueryAsync(machine =>
        {
            var (first, end) = (machine.FirstSequence, machine.LastSequence + 1);
            var staying = askedKeep is { } count ? machine.FindFirstOfNewest(count) : Math.Clamp(askedBefore ?? end, first, end);
            return new ChannelChange
            {
                FirstSequence = first,
                LastSequence = machine.LastSequence,
                Lost = [.. machine.Lost.Ranges],
                FirstToStay = staying,
                Messages = machine.CountMessages(first, staying - 1),
            };
        });
    });

    public Task<ChannelChange> DeleteMessageAsync(ulong group, ulong sequence, bool dryRun) => OperateAsync(group, async channel =>
    {
        var change = await channel.QueryAsync(machine => new ChannelChange
        {
            Outcome = !machine.Holds(sequence) ? ChannelChangeOutcome.Gone
                : channel.Stream is null && machine.Deleted is { Ranges.Count: >= MaxDeletedRanges } deleted
                    && !deleted.Contains(sequence - 1) && !deleted.Contains(sequence + 1) ? ChannelChangeOutcome.TooMany
                : ChannelChangeOutcome.Done,
            FirstSequence = machine.FirstSequence,
            LastSequence = machine.LastSequence,
        });
        if (!dryRun && change.Outcome == ChannelChangeOutcome.Done)
        {
            await channel.DeleteMessageAsync(sequence);
        }

        return change;
    });

    public Task<ChannelChange> DeleteAsync(ulong group, bool withReceivers, bool dryRun) => OperateAsync(group, async channel =>
    {
        var (holdings, change) = await LookAsync(channel, static _ => true, withReceivers);
        if (dryRun || change.Outcome != ChannelChangeOutcome.Done)
        {
            return change;
        }

        foreach (var holding in holdings.Where(static holding => holding.Clients.Count > 0))
        {
            await Subscriptions.RemoveAsync(holding.Number);
        }

        // Clients cannot subscribe while this request runs, but they can still publish. An ordered consumer that they have created before may be entered
        // into the log meanwhile, which voids the end: it is proposed again then.
        ulong next;
        do
        {
            next = await channel.QueryAsync(static machine => machine.NextNumber);
            await channel.ProposeAsync(new ChannelCommand { End = new End { NextNumber = next, WithMessages = true } });
        }
        while (await channel.QueryAsync(machine => !machine.IsEnded && machine.NextNumber != next));

        if (!await channel.QueryAsync(static machine => machine.IsEnded))
        {
            return change with { Outcome = ChannelChangeOutcome.InUse };
        }

        DeactivateOnIdle();
        return change;
    });

    public Task<ChannelChange> DeleteDurableAsync(ulong group, DurableKey durable, bool withReceivers, bool dryRun) => OperateAsync(group, async channel =>
    {
        var (found, change) = await LookAsync(channel, holding => holding.IsMeantBy(durable), withReceivers);
        var expected = await FindExpectedAsync(channel, durable);
        change = change with { Durables = [.. change.Durables.Union(expected.Select(static row => row.Durable))] };
        if (change.Durables.Count != 1)
        {
            return change with { Outcome = change.Durables.Count == 0 ? ChannelChangeOutcome.Gone : ChannelChangeOutcome.Ambiguous };
        }

        if (!dryRun && change.Outcome == ChannelChangeOutcome.Done)
        {
            // Or the channel would keep its messages for the durable's return.
            await Task.WhenAll(expected.Select(row => row.ExcuseAsync(host.Metadata, channel.Group)));
            foreach (var record in found)
            {
                await Subscriptions.RemoveAsync(record.Number);
            }
        }

        return change;
    });

    public Task<ChannelChange> MoveDurableAsync(ulong group, DurableKey durable, ulong next, bool dryRun) => OperateAsync(group, async channel =>
    {
        var (found, change) = await LookAsync(channel, holding => holding.IsMeantBy(durable), withReceivers: true);
        if (change.Durables.Count != 1)
        {
            return change with { Outcome = found.Count == 0 ? ChannelChangeOutcome.Gone : ChannelChangeOutcome.Ambiguous };
        }

        // Flush first: the log lags a little behind the clients' acks.
        await deliveries.FlushAsync(new SubscriptionId(channel.Group, found[0].Number));
        var (again, skipped) = await channel.QueryAsync(machine => DurableMove.Count(machine, machine.Find(found[0].Number)!, next));
        if (!dryRun && (again > 0 || skipped > 0 || found.Count > 1))
        {
            await Subscriptions.MoveAsync([.. found.Select(static record => record.Number)], next);
        }

        return change with { Again = again, Skipped = skipped };
    });

    public Task<ChannelChange> EndMirrorAsync(ulong group, ulong nextSequence, IReadOnlyList<MirroredDurable> durables) => OperateAsync(group, async channel =>
    {
        if (channel.Mirror == MirrorStage.Copying && nextSequence > channel.LastSequence + 1)
        {
            await channel.BeginMirrorAsync(nextSequence);
        }

        await channel.ProposeAsync(new ChannelCommand { EndMirror = new EndMirror { Durables = { durables.Select(ToRecord) } } });
        return await channel.QueryAsync(static machine => new ChannelChange { FirstSequence = machine.FirstSequence, LastSequence = machine.LastSequence });
    });

    private static SubscriptionRecord ToRecord(MirroredDurable durable) => new()
    {
        DurableName = durable.DurableName,
        QueueGroup = durable.QueueGroup,
        ClientId = durable.ClientId,
        LastSent = durable.LastSent,
        ReservedTo = durable.LastSent,
        Pending = { durable.Pending.Select(static range => new Channels.Log.Range { First = range.First, Last = range.Last }) },
        LastMember = new MemberRecord
        {
            ClientId = durable.ClientId,
            Inbox = durable.Inbox,
            MaxInFlight = durable.MaxInFlight,
            AckWaitSeconds = durable.AckWaitSeconds,
        },
    };

    /// <summary>The wildcard durables of a name that a work queue waits for, or would wait for if it had no subscription of theirs.</summary>
    private async Task<List<WildcardRow>> FindExpectedAsync(ChannelReplica channel, DurableKey durable)
    {
        if (channel.Trims.Expected is null)
        {
            return [];
        }

        await host.Metadata.PassBarrierAsync();
        var rows = await WildcardRow.ListAsync(host.Metadata);
        return [.. rows.Where(row => row.IsMeantBy(durable) && row.Expects(channel.Group) && ChannelKey.Matches(row.Pattern, channel.Name.Value))];
    }

    /// <summary>Finds the subscriptions that an action affects, and describes its outcome.</summary>
    private static Task<(List<Holding> Holdings, ChannelChange Change)> LookAsync(ChannelReplica channel, Func<Holding, bool> isMeant, bool withReceivers) =>
        channel.QueryAsync(machine =>
        {
            var holdings = machine.Subscriptions.Select(Holding.Of).Where(isMeant).ToList();
            List<string> receivers = [.. holdings.SelectMany(static holding => holding.Clients)];
            return (holdings, new ChannelChange
            {
                Outcome = withReceivers || receivers.Count == 0 ? ChannelChangeOutcome.Done : ChannelChangeOutcome.InUse,
                FirstSequence = machine.FirstSequence,
                LastSequence = machine.LastSequence,
                Messages = (ulong)machine.ReadableCount,
                Durables = [.. holdings.Select(static holding => holding.Durable).OfType<DurableKey>().Distinct()],
                Receivers = receivers,
            });
        });

    private Task<ChannelChange> OperateAsync(ulong group, Func<ChannelReplica, Task<ChannelChange>> act) => LeadAsync(async () =>
        await FindAsync() && _channel!.Group.Value == group ? await act(_channel) : ChannelChange.None);

    /// <summary>A subscription as an operator sees it; only a durable has a key.</summary>
    private sealed record Holding(ulong Number, DurableKey? Durable, IReadOnlyList<string> Clients)
    {
        public static Holding Of(SubscriptionState subscription) => new(
            subscription.Number,
            !subscription.IsDurable ? null
                : subscription.IsQueueGroup ? new DurableKey(subscription.DurableName, ClientId: null, subscription.QueueGroup)
                : new DurableKey(subscription.DurableName, subscription.Client.Value, QueueGroup: null),
            [.. subscription.Members.Select(static member => member.Client.Value)]);

        public bool IsMeantBy(DurableKey wanted) =>
            Durable?.DurableName == wanted.DurableName
            && (wanted.ClientId is null || wanted.ClientId == Durable.ClientId)
            && (wanted.QueueGroup is null || wanted.QueueGroup == Durable.QueueGroup);
    }
}
