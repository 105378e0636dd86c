using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Streams;
using Bayou.Records;

namespace Bayou.Grains.Leaders;

/// <summary>
/// Changes the subscriptions of a channel that this silo leads: reads the channel's state, proposes the change, and refreshes the deliveries. One call at a
/// time for a channel, so that what was read still holds when the proposal is applied.
/// </summary>
internal sealed class SubscriptionChanges(
    ChannelReplica channel, SiloDeliveries deliveries, bool replaceDurable, TimeProvider time, UndoneMembers? undone = null)
{
    /// <summary>Whether a queue group's durable name contains a colon, which separates the durable name from the group name where the two are joined.</summary>
    public static bool HasInvalidName(SubscribeRequest request) =>
        request.QueueGroup.Length > 0 && request.DurableName.Contains(':', StringComparison.Ordinal);

    /// <summary>Subscribes a client. A repeated request, recognised by its ack secret, gets the same answer as the first.</summary>
    public async Task<SubscribeResult> SubscribeAsync(SubscribeRequest request)
    {
        if (HasInvalidName(request))
        {
            return SubscribeResult.Refused(Refusals.DurableQueueName);
        }

        var found = await channel.QueryAsync(machine => Locate(machine, request));
        if (found.Existing is { } repeated && found.Members.FirstOrDefault(member => member.AckSecret == request.AckSecret) is { } welcomed)
        {
            // The very same request came before, and its answer got lost with a leader.
            return await WelcomeAsync(repeated.Number, welcomed, request);
        }

        if (found.Existing is { IsQueueGroup: false } taken && found.Members.Count > 0)
        {
            // A client has one session at a time. So the member of an earlier one is left over, and the request of an earlier one is late.
            var holder = found.Members[0].Session.Value;
            if (holder > request.Session.Value || (holder == request.Session.Value && !replaceDurable))
            {
                return SubscribeResult.Refused(Refusals.DuplicateDurable);
            }

            await RemoveMemberAsync(taken.Number, found.Members[0].Id);
            found = found with { Members = [] };
        }

        var resumesOffline = found.Existing is not null && found.Members.Count == 0;
        var isFull = channel.Limits.MaxSubscriptions > 0 && found.SubscriptionCount >= channel.Limits.MaxSubscriptions;
        if (!resumesOffline && (isFull || channel.Quota?.AllowsConsumer(found.SubscriptionCount) == false))
        {
            return SubscribeResult.Refused(Refusals.TooManySubscriptions);
        }

        var number = found.Existing?.Number ?? found.NextNumber;

        // The member that creates a subscription is known by its id: see UndoneMembers. No other may get that id, which is still free if the durable came
        // without a member, by an import, a restore or a live migration.
        var member = NewMember(request, found.Existing is null ? number + 1 : Math.Max(found.NextNumber, number + 2));
        if (found.Existing is null)
        {
            var after = request.StartPosition == StartPosition.LastReceived ? await StepOverWithheldAsync(found.StartAfter) : found.StartAfter;
            await channel.ProposeSubscriptionAsync(NewSubscription(request, number, member, after));
        }
        else
        {
            await channel.ProposeAsync(new ChannelCommand { AddMember = new AddMember { Subscription = number, Member = member.ToRecord() } });
        }

        return await WelcomeAsync(number, member, request);
    }

    /// <summary>Unsubscribes a member. Returns null, or the error text for the client.</summary>
    public async Task<string?> UnsubscribeAsync(UnsubscribeRequest request)
    {
        var found = await channel.QueryAsync(machine => FindMember(machine, channel.Group, request));
        if (found is not { } part)
        {
            return Refusals.InvalidSubscription;
        }

        if (part.Client != request.Client)
        {
            return Refusals.UnknownClient;
        }

        var isNew = request.Undoes && await channel.QueryAsync(machine =>
            machine.Find(part.Subscription) is { } subscription && (undone ?? new()).Undo(IdOf(part.Subscription), subscription, part.Member));
        await EndAsync(part, request.Remove || isNew);
        return null;
    }

    /// <summary>Ends what a client's session, or an earlier one of the same client, has subscribed to; durables keep their position.</summary>
    public async Task EndSessionAsync(ClientId client, SessionEpoch session)
    {
        var parts = await channel.QueryAsync(machine => PartsOf(machine, client, session));
        foreach (var part in parts)
        {
            // Ending one member changes its queue group, so check again whether this member is the last.
            var isLast = await channel.QueryAsync(machine => machine.Find(part.Subscription)?.Members.Count == 1);
            await EndAsync(part with { IsLastMember = isLast }, remove: false);
        }
    }

    /// <summary>Tells a client's subscriptions whether it answers its heartbeats.</summary>
    public async Task SetClientHealthAsync(ClientId client, bool answers)
    {
        var numbers = await channel.QueryAsync(machine => machine.SubscriptionsOf(client).Select(static subscription => subscription.Number).ToList());
        foreach (var number in numbers)
        {
            (await deliveries.FindAsync(IdOf(number)))?.SetClientHealth(client, answers);
        }
    }

    /// <summary>Ends a subscription with all its members, and forgets its position.</summary>
    public async Task RemoveAsync(ulong subscription)
    {
        await channel.ProposeAsync(new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = subscription } });
        await deliveries.RefreshAsync(IdOf(subscription));
    }

    /// <summary>
    /// Moves a durable to another message. Released servers know no log entry for a move and would stop at one, so known entries remove the durable and
    /// recreate it under its number, by which its clients acknowledge. All entries are proposed at once. If a change of leader lets only the first ones
    /// through, the durable still has a record, and a retry of the request finds all records that are left.
    /// </summary>
    /// <param name="numbers">The numbers of the durable's records: one, except after an interrupted move.</param>
    /// <param name="next">The sequence of the next message to deliver.</param>
    public Task MoveAsync(IReadOnlyList<ulong> numbers, ulong next) => deliveries.MoveAsync(IdOf(numbers[0]), async () =>
    {
        var (moved, spare) = await channel.QueryAsync(machine => (DurableMove.Of(machine.Find(numbers[0])!, next), channel.FindFreeNumber(machine)));
        await Task.WhenAll(DurableMove.Plan(moved, numbers, spare).Select(command => command.CreateSubscription is { } subscription
            ? channel.ProposeSubscriptionAsync(subscription)
            : channel.ProposeAsync(command)));
        await channel.PassBarrierAsync();
    });

    private static List<Part> PartsOf(ChannelStateMachine machine, ClientId client, SessionEpoch session)
    {
        var parts = new List<Part>();
        foreach (var subscription in machine.SubscriptionsOf(client))
        {
            foreach (var member in subscription.Members)
            {
                if (member.Client == client && member.Session.Value <= session.Value)
                {
                    parts.Add(new Part(subscription.Number, member.Id, member.Client, subscription.IsDurable, IsLastMember: false));
                }
            }
        }

        return parts;
    }

    private static Part? FindMember(ChannelStateMachine machine, GroupId group, UnsubscribeRequest request)
    {
        AckInbox? ackInbox = AckInbox.TryParse(request.Inbox, out var parsed) ? parsed : null;
        foreach (var subscription in machine.FindSubscription(parsed.Secret) is { } known ? [known] : machine.Subscriptions)
        {
            foreach (var member in subscription.Members)
            {
                var matches = member.Inbox == request.Inbox
                    || member.AckInboxOf(group, subscription.Number) == ackInbox
                    || AckInbox.OfWildcard(member.AckSecret) == ackInbox;
                if (matches)
                {
                    return new Part(subscription.Number, member.Id, member.Client, subscription.IsDurable, subscription.Members.Count == 1);
                }
            }
        }

        return null;
    }

    private static MemberState NewMember(SubscribeRequest request, ulong id) => new()
    {
        Id = new MemberId(id),
        Client = request.Client,
        Session = request.Session,
        Inbox = request.Inbox,
        AckSecret = request.AckSecret,
        MaxInFlight = request.MaxInFlight,
        AckWait = request.AckWait,
    };

    private static SubscriptionRecord NewSubscription(SubscribeRequest request, ulong number, MemberState member, ulong startAfter) => new()
    {
        Number = number,
        DurableName = request.DurableName,
        QueueGroup = request.QueueGroup,
        ClientId = request.Client.Value,
        LastSent = startAfter,
        Members = { member.ToRecord() },
    };

    private Located Locate(ChannelStateMachine machine, SubscribeRequest request)
    {
        var existing = FindSame(machine, request);
        return new Located(
            existing,
            existing is null ? [] : [.. existing.Members],
            channel.FindFreeNumber(machine),
            machine.SubscriptionCount,
            existing is null ? StartAfter(machine, request) : 0);
    }

    /// <summary>
    /// Finds the subscription that a request joins: a queue group by its names, a durable by its client and name, any other only for a repeated request.
    /// </summary>
    private static SubscriptionState? FindSame(ChannelStateMachine machine, SubscribeRequest request) =>
        machine.FindSubscription(request.AckSecret) ?? machine.FindSubscription(request.QueueGroup, request.DurableName, request.Client);

    /// <summary>Resolves any start position to the sequence before the first one to deliver, so that replays agree on it.</summary>
    private ulong StartAfter(ChannelStateMachine machine, SubscribeRequest request)
    {
        var (first, last, newest) = (machine.FirstSequence, machine.LastSequence, machine.NewestSequence);
        return request.StartPosition switch
        {
            StartPosition.LastReceived when newest >= first => newest - 1,
            StartPosition.First => first - 1,
            StartPosition.SequenceStart when request.StartSequence <= last => Math.Max(request.StartSequence, first) - 1,
            StartPosition.TimeDeltaStart when request.StartTimeDelta > TimeSpan.Zero => StartAfterTime(machine, request.StartTimeDelta),
            _ => last,
        };
    }

    /// <summary>Moves a start from before the newest message to before the newest one that a subscriber gets. It reads, so not on the worker.</summary>
    private async Task<ulong> StepOverWithheldAsync(ulong after)
    {
        if (channel.Stream is null)
        {
            return after;
        }

        using var reader = new RecordReader(channel.OpenReader());
        while (reader.TryRead(after + 1, out var record) && DeliverySender.IsWithheld(record)
            && await channel.QueryAsync(machine => machine.FindNewest(after)) is > 0 and var earlier)
        {
            after = earlier - 1;
        }

        return after;
    }

    private ulong StartAfterTime(ChannelStateMachine machine, TimeSpan delta)
    {
        var start = UnixTime.ToNanoseconds(time.GetUtcNow() - delta);
        return channel.TryFindByTime(start, out var sequence)
            ? Math.Max(sequence, machine.FirstSequence) - 1
            : machine.LastSequence;
    }

    private async Task EndAsync(Part part, bool remove)
    {
        // What was acknowledged before the request must be in the log before the member leaves.
        await deliveries.FlushAsync(IdOf(part.Subscription));
        if (part.IsLastMember && (remove || !part.IsDurable))
        {
            await RemoveAsync(part.Subscription);
        }
        else
        {
            await RemoveMemberAsync(part.Subscription, part.Member);
        }
    }

    private async Task RemoveMemberAsync(ulong subscription, MemberId member)
    {
        await channel.ProposeAsync(new ChannelCommand
        {
            RemoveMember = new RemoveMember { Subscription = subscription, Member = member.Value },
        });
        await deliveries.RefreshAsync(IdOf(subscription));
    }

    private async Task<SubscribeResult> WelcomeAsync(ulong number, MemberState member, SubscribeRequest request)
    {
        var subscription = IdOf(number);
        await deliveries.RefreshAsync(subscription);
        return new SubscribeResult { AckInbox = new AckInbox(subscription, request.AckSecret).ToString(), MemberId = member.Id.Value };
    }

    private SubscriptionId IdOf(ulong subscription) => new(channel.Group, subscription);

    private sealed record Located(
        SubscriptionState? Existing,
        IReadOnlyList<MemberState> Members,
        ulong NextNumber,
        int SubscriptionCount,
        ulong StartAfter);

    private readonly record struct Part(ulong Subscription, MemberId Member, ClientId Client, bool IsDurable, bool IsLastMember);
}
