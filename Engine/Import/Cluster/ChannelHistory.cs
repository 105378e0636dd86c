using Bayou.Import.Subscriptions;
using Bayou.Import.Wire;

namespace Bayou.Import.Cluster;

/// <summary>Rebuilds the state of one channel by applying the commands of a Raft log as the server did.</summary>
internal sealed class ChannelHistory(ulong lastStored)
{
    private const int NewOnly = 0, LastReceived = 1, SequenceStart = 3;

    private readonly List<ChannelMessage> _messages = [];

    /// <summary>
    /// Messages of members that have left, with the member that keeps each until the log names its new one. The leader chooses that without a command.
    /// </summary>
    private readonly Dictionary<(string QueueGroup, ulong Sequence), StoredSubscription> _leftBehind = [];

    public SubscriptionRecords Subscriptions { get; } = new();

    /// <summary>Messages that are not in the channel's files.</summary>
    public IReadOnlyList<ChannelMessage> Messages => _messages;

    /// <summary>The last sequence that the channel has given.</summary>
    public ulong LastSequence { get; private set; }

    /// <summary>The last message of the snapshot, which only the files can have; 0 if it names none.</summary>
    public ulong LastOfSnapshot { get; private set; }

    public void Publish(ChannelMessage message)
    {
        LastSequence = Math.Max(LastSequence, message.Sequence);
        if (message.Sequence > lastStored)
        {
            _messages.Add(message);
        }
    }

    public void Restore(ChannelSnapshot snapshot)
    {
        (LastSequence, LastOfSnapshot) = (snapshot.Last, snapshot.First <= snapshot.Last ? snapshot.Last : 0);
        foreach (var saved in snapshot.Subscriptions)
        {
            // The last member of a durable group is marked only by the lack of a client.
            saved.State.IsClosed |= saved.State.ClientId.Length == 0;
            Subscriptions.Create(saved.State).Pending.UnionWith(saved.Pending);
        }
    }

    public void Subscribe(AddSubscription command)
    {
        var request = command.Request;
        var isDurable = request.DurableName.Length > 0;
        var isQueue = request.QueueGroup.Length > 0;
        var state = new SubState
        {
            Id = command.Id,
            ClientId = request.ClientId,
            QueueGroup = isQueue && isDurable ? $"{request.DurableName}:{request.QueueGroup}" : request.QueueGroup,
            DurableName = isQueue ? string.Empty : request.DurableName,
            Inbox = request.Inbox,
            AckInbox = command.AckInbox,
            MaxInFlight = request.MaxInFlight,
            AckWaitSeconds = request.AckWaitSeconds,
            IsDurable = isDurable,
        };

        // The server judges a request only after the log. And a snapshot may have the effects of the first commands after it.
        if ((isQueue && request.DurableName.Contains(':', StringComparison.Ordinal))
            || Subscriptions.Find(known => !known.State.IsClosed && (known.State.AckInbox == state.AckInbox || IsSameDurable(known.State, state))) is not null)
        {
            return;
        }

        if (Subscriptions.Find(known => Resumes(known.State, state)) is { } offline)
        {
            state.Id = offline.State.Id;
            state.LastSent = offline.State.LastSent;
            Subscriptions.Update(state);
            return;
        }

        // A member that joins a group starts at the group's position. A start beyond the end means the next message.
        var joins = isQueue && Subscriptions.Find(known => IsSameGroup(known.State, state)) is not null;
        var start = joins ? 0 : request.StartPosition switch
        {
            NewOnly => LastSequence + 1,
            LastReceived => LastSequence,
            SequenceStart => request.StartSequence,
            _ => 0UL,
        };
        state.LastSent = Math.Min(Math.Max(start, 1) - 1, LastSequence);
        Subscriptions.Create(state);
    }

    public void Track(SentAndAcknowledged command)
    {
        if (Subscriptions.Find(known => known.State.AckInbox == command.AckInbox)?.State is not { Id: var id, QueueGroup: var group })
        {
            return;
        }

        foreach (var sequence in command.Sent.Concat(command.Acknowledged))
        {
            if (_leftBehind.Remove((group, sequence), out var keeper))
            {
                keeper.Pending.Remove(sequence);
            }
        }

        foreach (var sequence in command.Sent)
        {
            Subscriptions.Send(id, sequence);
        }

        foreach (var sequence in command.Acknowledged)
        {
            Subscriptions.Acknowledge(id, sequence);
        }
    }

    /// <summary>Ends the subscription with this ack inbox or delivery inbox. A durable's position is kept unless <paramref name="remove"/> is set.</summary>
    public void End(string inbox, bool remove)
    {
        var ended = Subscriptions.Find(known => known.State.AckInbox == inbox) ?? Subscriptions.Find(known => known.State.Inbox == inbox);
        if (ended is { State.IsClosed: false })
        {
            End(ended, remove);
        }
    }

    public void EndAllOf(string client)
    {
        foreach (var subscription in Subscriptions.All.Where(known => known.State.ClientId == client && !known.State.IsClosed).ToList())
        {
            End(subscription, remove: false);
        }
    }

    private void End(StoredSubscription ended, bool remove)
    {
        var other = ended.IsQueueMember
            ? Subscriptions.Find(known => known != ended && !known.State.IsClosed && IsSameGroup(known.State, ended.State))
            : null;
        if (other is not null)
        {
            other.State.LastSent = Math.Max(other.State.LastSent, ended.State.LastSent);
            foreach (var sequence in ended.Pending)
            {
                other.Pending.Add(sequence);
                _leftBehind[(other.State.QueueGroup, sequence)] = other;
            }

            Subscriptions.Remove(ended.State.Id);
        }
        else if (ended.IsDurable && !remove)
        {
            ended.State.IsClosed = true;
        }
        else
        {
            Subscriptions.Remove(ended.State.Id);
        }
    }

    private static bool Resumes(SubState known, SubState wanted) =>
        known.IsClosed && wanted.IsDurable && (wanted.QueueGroup.Length > 0 ? IsSameGroup(known, wanted) : IsSameDurable(known, wanted));

    /// <summary>Whether both are the same durable outside a queue group. The members of a group have no durable name.</summary>
    private static bool IsSameDurable(SubState one, SubState other) =>
        one.DurableName.Length > 0 && one.DurableName == other.DurableName && one.ClientId == other.ClientId;

    private static bool IsSameGroup(SubState one, SubState other) =>
        one.QueueGroup == other.QueueGroup && one.IsDurable == other.IsDurable;
}
