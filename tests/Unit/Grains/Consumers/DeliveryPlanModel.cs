using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Messages;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Model of a delivery plan, with its own record of every delivery, its receiver, its time and its ack. Each step ends by comparing the two.</summary>
internal sealed class DeliveryPlanModel(bool isQueueGroup)
{
    private const long Second = TimeSpan.TicksPerSecond;

    private readonly SubscriptionPlan _plan = new(isQueueGroup);
    private readonly Dictionary<ulong, Pushed> _pushed = [];
    private readonly HashSet<ulong> _acknowledged = [];
    private readonly HashSet<ulong> _handedOver = [];
    private readonly Dictionary<PlannedMember, ulong> _highest = [];
    private ulong _published;
    private ulong _lastMember;
    private long _now = Second;

    public void Join(int maxInFlight, int ackWaitSeconds)
    {
        if (!isQueueGroup && _plan.Members.Count > 0)
        {
            return;
        }

        _plan.AddMember(Plans.NewMember(++_lastMember, maxInFlight, ackWaitSeconds));
        Settle();
    }

    public void Leave(int which)
    {
        if (Pick(which) is not { } member)
        {
            return;
        }

        _handedOver.UnionWith(member.Outgoing);
        _plan.RemoveMember(member);
        foreach (var sequence in _pushed.Keys.ToList().Where(sequence => _pushed[sequence].To == member))
        {
            _pushed[sequence] = _pushed[sequence] with { To = null };
        }

        Settle();
    }

    public void Publish(int count)
    {
        _published += (ulong)count;
        Settle();
    }

    public void Push(int which, int most)
    {
        if (Pick(which) is not { } member)
        {
            return;
        }

        for (var i = 0; i < most && _plan.TryPeek(member, out var sequence, out var count); i++)
        {
            var isFirst = !_pushed.TryGetValue(sequence, out var before);
            Assert.DoesNotContain(sequence, _acknowledged);
            if (isFirst)
            {
                RequireOrder(member, sequence, count);
            }
            else
            {
                Assert.Equal(before!.Count + 1, count);
            }

            Assert.True(isFirst || before!.To is null || before.Due <= _now, $"{sequence} was pushed again before its ack wait was over.");
            _plan.Take(member, _now);
            _pushed[sequence] = new Pushed(member, count, _now + member.State.AckWait.Ticks);
        }

        _plan.Delivered(member);
        Settle();
    }

    /// <summary>Pushes to a member whose inbox has no subscriber, so the messages return to the plan.</summary>
    public void Miss(int which)
    {
        if (Pick(which) is not { } member)
        {
            return;
        }

        _plan.Return(member, [.. _plan.PushAll(member, _now).Select(static pushed => pushed.Sequence)], _now);
        Settle();
    }

    public void Acknowledge(int which)
    {
        ulong[] waiting = [.. _pushed.Keys.Where(sequence => !_acknowledged.Contains(sequence)).Order()];
        if (waiting.Length == 0)
        {
            return;
        }

        var sequence = waiting[which % waiting.Length];
        Assert.Equal(1, _plan.Acknowledge(new SequenceRange(sequence, sequence)));
        _acknowledged.Add(sequence);
        Settle();
    }

    public void Wait(int halfSeconds)
    {
        _now += halfSeconds * Second / 2;
        _plan.WakeMembers(_now);
        _handedOver.UnionWith(_plan.Members.Where(static member => !member.IsThere).SelectMany(static member => member.Outgoing));
        _plan.Expire(_now, firstSequence: 1);
        Settle();
        RequirePlannedAgain();
        RequireNothingWaitsForTheGone();
    }

    /// <summary>Gives the plan a member that works: everything published must then be pushed and acknowledged.</summary>
    public void Finish()
    {
        Join(maxInFlight: 3, ackWaitSeconds: 1);
        for (var round = 0; _acknowledged.Count < (int)_published; round++)
        {
            Assert.True(round < 1000, $"{_acknowledged.Count} of {_published} messages came to an end.");
            for (var i = 0; i < _plan.Members.Count; i++)
            {
                Push(i, int.MaxValue);
            }

            foreach (var sequence in _pushed.Keys.Where(sequence => !_acknowledged.Contains(sequence)).ToList())
            {
                Acknowledge(0);
            }

            Wait(halfSeconds: 20);
        }

        Wait(halfSeconds: 20);
        Assert.Equal(_published, _plan.LastSent);
        Assert.Equal(0, _plan.PendingCount);
        Assert.Null(_plan.NextDeadline);
    }

    /// <summary>Checks that new messages come in order, and that only messages handed over to another member are flagged without a delivery.</summary>
    private void RequireOrder(PlannedMember member, ulong sequence, uint count)
    {
        if (count == 0)
        {
            Assert.True(sequence > _highest.GetValueOrDefault(member), $"{sequence} came as new after {_highest.GetValueOrDefault(member)}.");
            _highest[member] = sequence;
        }
        else
        {
            Assert.Equal(1u, count);
            Assert.Contains(sequence, _handedOver);
        }
    }

    private PlannedMember? Pick(int which) => _plan.Members.Count == 0 ? null : _plan.Members[which % _plan.Members.Count];

    private void Settle()
    {
        var before = _plan.LastSent;
        _plan.Assign(1, _published);
        Assert.All(
            _plan.Members.Where(member => member.Outgoing.Any(sequence => sequence > before)),
            static member => Assert.True(member.PendingCount <= member.State.MaxInFlight, "A first delivery exceeded MaxInFlight."));
        Assert.Equal((int)_plan.LastSent - _acknowledged.Count, _plan.PendingCount);
        Assert.True(_plan.LastSent <= _published);
        Assert.True(_plan.Members.Sum(static member => member.PendingCount) <= _plan.PendingCount);
        if (_plan.Members.Count > 0)
        {
            Assert.Equal(_plan.PendingCount, _plan.Members.Sum(static member => member.PendingCount));
        }

        var hasRoom = _plan.Members.Any(static member => member.CanTakeNew);
        Assert.True(!hasRoom || _plan.LastSent == _published, "Somebody has room and a message waits.");
    }

    /// <summary>Checks that every message without an ack for an ack wait is in the queue of a member again.</summary>
    private void RequirePlannedAgain()
    {
        HashSet<ulong> planned = [.. _plan.Members.SelectMany(static member => member.Outgoing)];
        foreach ((var sequence, var pushed) in _pushed)
        {
            if (!_acknowledged.Contains(sequence) && pushed.Due <= _now && _plan.Members.Count > 0)
            {
                Assert.Contains(sequence, planned);
            }
        }
    }

    /// <summary>Checks that members that could not be reached for an ack wait have no more than the one message that looks for them.</summary>
    private void RequireNothingWaitsForTheGone()
    {
        if (isQueueGroup && _plan.Members.Any(static member => member.IsThere))
        {
            Assert.All(_plan.Members.Where(member => member.GoneAt <= _now), static member => Assert.InRange(member.Outgoing.Count, 0, 1));
        }
    }

    private sealed record Pushed(PlannedMember? To, uint Count, long Due);
}
