using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Delivers one subscription or queue group of NATS Streaming. A <see cref="SubscriptionPlan"/> assigns messages to the members, and each member has a push of
/// its own, so that a slow one holds up no other.
/// </summary>
internal sealed class SubscriptionDelivery : DeliveryPump
{
    /// <summary>Within this time a gateway confirms that a new member's client was told of its subscription, unless the gateway is lost.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);

    private readonly SubscriptionId _id;
    private readonly DeliveryWays _ways;
    private readonly Dictionary<MemberId, MemberPush> _pushes = [];

    /// <summary>The pushes by the ack secrets of their members.</summary>
    private readonly Dictionary<ulong, MemberPush> _acknowledging = [];
    private readonly ProgressReporter _progress;
    private readonly DeadLetters? _deadLetters;
    private readonly SubscriptionPlan _plan;
    private readonly Lock _acks = new();

    /// <summary>Null where messages are delivered at once.</summary>
    private readonly DeliveryDelay? _delay;

    /// <summary>Null unless the policy orders a queue group by key, as is <see cref="_keys"/>.</summary>
    private readonly KeyOrder? _order;
    private readonly KeyReader? _keys;

    /// <summary>Messages that were acknowledged before this leader planned them, because an earlier leader had sent them.</summary>
    private readonly RangeSet _early = new();

    /// <summary>Callbacks that wait until messages have been sent.</summary>
    private readonly Queue<(ulong Sequence, Action Next)> _followers = new();

    /// <summary>The subscription to the channel's wake-ups; null without members, so that a closed durable adds no cost to a publish.</summary>
    private IDisposable? _listening;
    private long? _nextDue;
    private long _readsAgainAt = Never;
    private bool _isEndingGivenUp;

    /// <summary>Set when acks are refused, so that they go to the next leader.</summary>
    private bool _isOver;

    /// <summary>
    /// Starts from the state in the log; <paramref name="onFailed"/> is called when messages cannot be read. Without <paramref name="deadLetters"/> no message
    /// is given up.
    /// </summary>
    public SubscriptionDelivery(
        SubscriptionId id, IChannelView channel, SubscriptionSnapshot state, DeliveryWays ways, DeadLetters? deadLetters, ISerialExecutor executor,
        TimeProvider time, Action<Exception> onFailed)
        : base(channel, executor, time, onFailed)
    {
        (_id, _ways, _deadLetters) = (id, ways, deadLetters);
        _plan = new SubscriptionPlan(state.IsQueueGroup, channel.Policy, state.Failed);

        _delay = channel.Policy.DeliveryDelay > TimeSpan.Zero ? new DeliveryDelay(channel.OpenReader(), channel.Policy.DeliveryDelay, state.LastSent) : null;

        // Messages that are reserved, stored and due may have been sent by an earlier leader, so they are flagged as redelivered. The members can hold only as
        // many as MaxInFlight allows: those become pending, and the rest follow as room frees up.
        var maybeSent = Math.Max(state.LastSent, DueUpTo(Math.Min(state.ReservedTo, channel.LastSequence)));
        var inHand = Math.Min(maybeSent, state.LastSent + state.InHand(channel.Policy.IsSingleActive));
        var pending = inHand > state.LastSent ? [.. state.Pending, new(state.LastSent + 1, inHand)] : state.Pending;
        if (state.IsQueueGroup && channel.Policy.OrderBy is { } orderBy)
        {
            (_order, _keys) = (new KeyOrder(channel.Policy.MaxHeld), new KeyReader(channel, orderBy));
            pending = (state with { Pending = pending }).InheritInto(_order, except: _plan.Failed.GivenUp);
        }

        _plan.Restore(inHand, pending, maybeSent);
        _progress = Report(id.Number, _plan, state.LastSent);
        if (_order is not null)
        {
            _plan.OrderBy(_order, FindKey);
        }

        TakeMembers(state.Members);
    }

    protected override long NextDue => Math.Min(Math.Min(_plan.NextDeadline ?? Never, _nextDue ?? Never), _readsAgainAt);

    /// <summary>How soon to look again at a message whose key cannot be read.</summary>
    private TimeSpan RepairPause => CallTimes.Of(Time).JobPause;

    /// <summary>Applies a change of members; <c>state</c> is null when the subscription is gone.</summary>
    public Task RefreshAsync(SubscriptionSnapshot? state) => Executor.RunAsync(() =>
    {
        if (state is null)
        {
            EndNow();
        }
        else if (!IsStopped)
        {
            TakeMembers(state.Members);
            Pump();
            if (state.Members.Count == 0 && _progress.Reserved > _plan.LastSent)
            {
                // Give up the reservation, so that a client that resumes, maybe under another leader, does not get unsent messages flagged as redelivered.
                _ = _progress.FlushAsync();
            }
        }

        return Task.FromResult(true);
    });

    /// <summary>Starts a member, whose client has been told of its subscription.</summary>
    public void Start(MemberId member) => Executor.Post(() =>
    {
        if (_pushes.TryGetValue(member, out var push))
        {
            _plan.Start(push.Member);
            Pump();
        }
    });

    /// <summary>Starts all members after a change of leader or a move: their clients were told of their subscriptions long ago.</summary>
    public void Resume() => Executor.Post(() =>
    {
        foreach (var member in _plan.Members)
        {
            _plan.Start(member);
        }

        Pump();
    });

    /// <summary>Accepts acks. <c>from</c> is the silo that forwarded them, if that silo has a replica of the channel; else none.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo no longer leads the channel, or is about to stop.</exception>
    public void Acknowledge(AckBatch acks, SiloNumber from = default)
    {
        // The lock ensures that accepted acks are queued before the turn that ends the delivery.
        lock (_acks)
        {
            if (_isOver)
            {
                throw ProposalQueue.NotLeader(leader: null);
            }

            Executor.Post(() => AcknowledgeNow(acks, from));
        }
    }

    /// <inheritdoc cref="Interfaces.IChannelPorts.TryFollow"/>
    public void Follow(ulong sequence, Action next) => Executor.Post(() =>
    {
        _followers.Enqueue((sequence, next));
        if (IsStopped)
        {
            LetFollow();
        }

        Pump();
    });

    /// <summary>Completed when everything acknowledged so far is in the log.</summary>
    public Task FlushAsync() => Executor.RunAsync(async () =>
    {
        if (!IsStopped)
        {
            await _progress.FlushAsync();
        }

        return true;
    });

    /// <summary>Records whether a client answers its heartbeats.</summary>
    public void SetClientHealth(ClientId client, bool answers) => Executor.Post(() =>
    {
        _plan.SetHealth(client, answers);
        Pump();
    });

    /// <summary>The subscription's position and counts.</summary>
    public Task<SubscriptionStats> InspectAsync() => Executor.RunAsync(() => Task.FromResult(new SubscriptionStats(
        _plan.LastSent,
        _plan.PendingCount,
        [.. _plan.Members.Select(member => new MemberStats(member.Id, member.LastSent, member.PendingCount, member.IsStalled))])));

    /// <summary>The same as <see cref="Stop"/>; once it is completed nothing more of this delivery is proposed to the log.</summary>
    public Task StopAsync() => Executor.RunAsync(() =>
    {
        EndNow();
        return Task.FromResult(true);
    });

    /// <summary>Stops delivering because this silo no longer leads. Pushes under way finish by themselves.</summary>
    public void Stop()
    {
        lock (_acks)
        {
            _isOver = true;
            Executor.Post(EndNow);
        }
    }

    /// <summary>Stops delivering before another silo leads; completes when all accepted acks are in the log.</summary>
    public Task LeaveAsync()
    {
        lock (_acks)
        {
            _isOver = true;
            return Executor.RunAsync(EndInOrderAsync);
        }
    }

    /// <summary>Takes acks in. Acks that bear no member's secret are ignored: they come from a client that guessed an inbox.</summary>
    private void AcknowledgeNow(AckBatch acks, SiloNumber from)
    {
        if (IsStopped || !_acknowledging.TryGetValue(acks.Secret, out var push))
        {
            return;
        }

        push.Follow(from, acks.Ranges, Now);

        foreach (var range in acks.Ranges)
        {
            if (range.First <= range.Last && range.First <= _plan.LastSent)
            {
                End(range with { Last = Math.Min(range.Last, _plan.LastSent) });
            }

            _early.Add(new SequenceRange(Math.Max(range.First, _plan.LastSent + 1), Math.Min(range.Last, _plan.MaybeSent)));
        }

        Pump();
    }

    /// <summary>Ends messages that were acknowledged, given up or found missing, in the plan and in the log.</summary>
    private void End(SequenceRange range)
    {
        _plan.Acknowledge(range);
        _progress.Acknowledge(range);
    }

    /// <summary>Ends given-up messages until none is left; deliveries continue meanwhile.</summary>
    private async Task EndGivenUpAsync(DeadLetters letters)
    {
        _isEndingGivenUp = true;
        try
        {
            while (!IsStopped && _plan.Failed.GivenUp.Count > 0 && IsSureToLead())
            {
                foreach (var sequence in await letters.EndAsync(_plan.Failed))
                {
                    End(new SequenceRange(sequence, sequence));
                }

                Pump();
            }
        }
        catch (Exception exception)
        {
            // No caller awaits this task, so its failure is reported here.
            OnFailed(exception);
        }

        _isEndingGivenUp = false;
    }

    protected override void Release()
    {
        LetFollow();
        _delay?.Dispose();
        _keys?.Dispose();
        TakeMembers([]);
    }

    private void TakeMembers(IReadOnlyList<MemberState> members)
    {
        if (members.Count > 0)
        {
            _listening ??= Channel.Listen(Wake);
        }
        else
        {
            _listening?.Dispose();
            _listening = null;
        }

        foreach (var member in members)
        {
            if (!_pushes.ContainsKey(member.Id))
            {
                var planned = new PlannedMember(member) { StartsBy = Now + StartTimeout.Ticks };
                _plan.AddMember(planned);
                _ways.Port.ExpectAcks(Channel.Name, member.AckInboxOf(_id.Group, _id.Number));
                var writer = _ways.Port.Open(Channel.Name, member.Inbox);
                var push = new MemberPush(planned, Channel.OpenScan(), Channel.IsDeleted, writer, OnMissing);
                _pushes.Add(member.Id, push);
                _acknowledging[member.AckSecret] = push;
            }
        }

        if (_pushes.Count == members.Count)
        {
            return;
        }

        HashSet<MemberId> present = [.. members.Select(static member => member.Id)];
        foreach (var push in _pushes.Values.Where(push => !present.Contains(push.Member.Id)).ToList())
        {
            _plan.RemoveMember(push.Member);
            _ways.Port.ForgetAcks(Channel.Name, push.Member.State.AckInboxOf(_id.Group, _id.Number));
            _pushes.Remove(push.Member.Id);
            _acknowledging.Remove(push.Member.State.AckSecret);
            if (!push.IsUnderWay)
            {
                push.Dispose();
            }
        }
    }

    /// <summary>Skips a planned message that is gone, which makes room for another.</summary>
    private void OnMissing(ulong sequence)
    {
        _progress.Acknowledge(new SequenceRange(sequence, sequence));
        Wake();
    }

    private ulong? FindKey(ulong sequence)
    {
        var key = _keys!.FindHash(sequence);
        if (key is null)
        {
            _progress.Acknowledge(new SequenceRange(sequence, sequence));
        }

        return key;
    }

    protected override void Give(long now)
    {
        _plan.WakeMembers(now);
        _plan.Expire(now, Channel.FirstSequence);
        Assign();
        while (_pushes.Count > 0 && IsSureToLead() && _plan.TryTakeReady(out var member))
        {
            if (_pushes[member.Id] is { IsUnderWay: false } push)
            {
                _ = PushAsync(push);
            }
        }

        if (_deadLetters is { } letters && _plan.Failed.GivenUp.Count > 0 && !_isEndingGivenUp)
        {
            _ = EndGivenUpAsync(letters);
        }

        LetFollow();
    }

    /// <summary>
    /// Runs the callbacks that wait for messages to be sent. They keep waiting for a reservation, and for the start of the only member that could take the
    /// messages: both come soon. They do not wait for members without room, which may need the publish acks before they can make room.
    /// </summary>
    private void LetFollow()
    {
        while (_followers.TryPeek(out var first))
        {
            if (!IsStopped && !_plan.HasFreeMember && _plan.HasUnstartedMember)
            {
                return;
            }

            if (!IsStopped && _progress.Reserved < first.Sequence && !_progress.Reserving.IsCompleted && _plan.HasFreeMember)
            {
                _ = LetFollowAsync(_progress.Reserving);
                return;
            }

            _followers.Dequeue();
            first.Next();
        }
    }

    /// <summary>Calls the waiting callbacks once the reservation is over, even if it failed: nothing else would call them then.</summary>
    private async Task LetFollowAsync(Task reserving)
    {
        await reserving;
        LetFollow();
    }

    /// <summary>Plans the stored messages that are reserved, and requests the next reservation before the current one is used up.</summary>
    private void Assign()
    {
        if (IsStopped)
        {
            return;
        }

        try
        {
            _readsAgainAt = Never;
            do
            {
                _plan.Assign(Channel.FirstSequence, DueUpTo(Math.Min(Channel.LastSequence, _progress.Reserved)));
            }
            while (EndEarly());
        }
        catch (UnreadableException exception)
        {
            _readsAgainAt = Now + RepairPause.Ticks;
            OnFailed(exception);
        }

        SettleIfDue(_order);
        _progress.ReserveIfDue();
    }

    /// <summary>Ends messages that were acknowledged early and are planned by now; false if there were none.</summary>
    private bool EndEarly()
    {
        if (_early.Ranges is not [var range, ..] || range.First > _plan.LastSent)
        {
            return false;
        }

        var reached = range with { Last = Math.Min(range.Last, _plan.LastSent) };
        _early.Remove(reached);
        End(reached);
        return true;
    }

    /// <summary>The newest message up to <paramref name="limit"/> that may be delivered by now. Also notes when the next message is due.</summary>
    private ulong DueUpTo(ulong limit)
    {
        if (_delay is null)
        {
            return limit;
        }

        var last = _delay.Reach(limit, UnixTime.ToNanoseconds(Time.GetUtcNow()));
        _nextDue = _delay.UntilNext is { } rest ? Now + rest.Ticks : null;
        return last;
    }

    private async Task PushAsync(MemberPush push)
    {
        push.IsUnderWay = true;
        try
        {
            while (!IsStopped && push.Member.ParkedUntil is null && IsSureToLead()
                && await (push.Home == SiloNumber.None ? TryDeliverAsync(push) : TryRelayAsync(push)))
            {
                Assign();
            }
        }
        catch (Exception exception)
        {
            // An unreadable segment stops only this subscription, with a logged error. The push is retried, since the segment may be repaired.
            OnFailed(exception);
            _plan.Return(push.Member, push.Sequences, Now);
        }
        finally
        {
            push.IsUnderWay = false;
            _plan.EndPush(push.Member);
            if (!_pushes.ContainsKey(push.Member.Id))
            {
                push.Dispose();
            }
        }

        Schedule();
    }

    /// <summary>Sends the member's planned messages from this silo; false if there are none.</summary>
    private async Task<bool> TryDeliverAsync(MemberPush push)
    {
        if (await push.SendAsync(_plan, Now) is not { } outcome)
        {
            return false;
        }

        Take(push, outcome);
        return true;
    }

    /// <summary>Orders the member's home silo to send the planned messages; false if there are none.</summary>
    private async Task<bool> TryRelayAsync(MemberPush push)
    {
        if (!_ways.Link.Reaches(push.Home))
        {
            push.ComeBack(Now, CallTimes.Of(Time));
            return await TryDeliverAsync(push);
        }

        // Read the other silo's clock first and check the lease second, so that this silo is known to have led at the echoed time.
        var order = new Relay { Group = Channel.Group.Value, Inbox = push.Member.State.Inbox, Echo = _ways.Link.EchoFor(push.Home) };
        if (!IsSureToLead() || !push.TryFill(_plan, Now, order))
        {
            return false;
        }

        Take(push, await _ways.Link.RelayAsync(push.Home, order));
        return true;
    }

    private void Take(MemberPush push, Relayed relayed)
    {
        foreach (var sequence in relayed.Missing)
        {
            End(new SequenceRange(sequence, sequence));
        }

        if (relayed.Count == push.Sequences.Count)
        {
            push.OnRelayed();
            _plan.Delivered(push.Member);
            return;
        }

        // This silo sends the rest. The member's next ack shows which silo it is on now.
        push.ComeBack(Now, CallTimes.Of(Time));
        _plan.Return(push.Member, [.. push.Sequences.Skip((int)relayed.Count)], relayed.IsLost);
    }

    private void Take(MemberPush push, DeliveryOutcome outcome)
    {
        if (outcome == DeliveryOutcome.Delivered)
        {
            _plan.Delivered(push.Member);
            return;
        }

        _plan.Return(push.Member, push.Sequences, Now, mayHaveArrived: outcome == DeliveryOutcome.GatewayLost);
        Wake();
    }
}

/// <summary>The routes from a subscription to its members: directly through a gateway, or relayed by the replica on the silo of the member's gateway.</summary>
internal sealed record DeliveryWays(IDeliveryPort Port, SubscriptionLink Link);
