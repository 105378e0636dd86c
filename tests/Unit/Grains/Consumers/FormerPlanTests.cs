using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>The plans on <see cref="PendingMessages{TEntry}"/> decide as they did with tables of their own, given the same messages, acks and times.</summary>
public sealed class FormerPlanTests
{
    private const long Tenth = TimeSpan.TicksPerSecond / 10;

    [Fact]
    public void Consumer_DecidesAsBefore()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            var (settings, now) = (Draw(random), 1L);
            var (former, plan) = (new FormerConsumerPlan(settings, null, 0, now), new ConsumerPlan(settings, null, 0, now));
            for (var step = 0; step < 400; step++)
            {
                var sequence = (ulong)random.Next((int)plan.LastSent + 2);
                switch (random.Next(20))
                {
                    case 0:
                        settings = Draw(random) with { Acks = settings.Acks };
                        former.Change(settings);
                        plan.Change(settings);
                        break;
                    case 1:
                        Assert.Equal(former.End(sequence), plan.End(sequence));
                        break;
                    case < 7:
                        now += random.Next(8) * Tenth;
                        Assert.Equal(former.Expire(now), plan.Expire(now));
                        break;
                    case < 13:
                        var ack = new ConsumerAck(sequence, Enum.GetValues<AckMeaning>()[random.Next(4)], new(random.Next(3) * Tenth), (ulong)random.Next(4));
                        Assert.Equal(former.Take(ack, now), plan.Take(ack, now));
                        break;
                    default:
                        sequence = plan.TryPeekAgain(out var again) ? again : plan.LastSent + 1;
                        Assert.Equal(former.DeliveriesOf(sequence), plan.DeliveriesOf(sequence));
                        Assert.Equal(former.Send(sequence, now), plan.Send(sequence, now));
                        break;
                }

                Assert.Equal(
                    (former.TryPeekAgain(out var next), next, former.NextDeadline, former.AckFloor, former.PendingCount, former.RedeliveredCount),
                    (plan.TryPeekAgain(out next), next, plan.NextDeadline, plan.AckFloor, plan.PendingCount, plan.RedeliveredCount));
            }
        }
    }

    [Fact]
    public void QueueGroup_DecidesAsBefore()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            var policy = new ChannelPolicy { MaxDeliveries = random.Next(4), CountsDeliveries = true };
            var (former, plan) = (new FormerDeliveryPlan(isQueueGroup: true, policy), new DeliveryPlan(isQueueGroup: true, policy));
            var (now, last) = (1L, 0UL);
            for (var step = 1; step < 400; step++)
            {
                var place = random.Next(Math.Max(1, plan.Members.Count));
                switch (plan.Members.Count == 0 ? 0 : random.Next(20))
                {
                    case 0:
                        former.AddMember(Plans.NewMember((ulong)step));
                        plan.AddMember(Plans.NewMember((ulong)step));
                        break;
                    case 1:
                        former.RemoveMember(former.Members[place]);
                        plan.RemoveMember(plan.Members[place]);
                        break;
                    case < 6:
                        now += random.Next(8) * Tenth;
                        former.WakeMembers(now);
                        plan.WakeMembers(now);
                        former.Expire(now, last / 4);
                        plan.Expire(now, last / 4);
                        break;
                    case < 10:
                        var first = (ulong)random.Next((int)last + 1);
                        var range = new SequenceRange(first, first + (ulong)random.Next(5));
                        Assert.Equal(former.Acknowledge(range), plan.Acknowledge(range));
                        break;
                    default:
                        last += (ulong)random.Next(3);
                        former.Assign(1, last);
                        plan.Assign(1, last);
                        var pushed = plan.PushAll(plan.Members[place], now);
                        foreach (var message in pushed)
                        {
                            Assert.True(former.TryPeek(former.Members[place], out var sequence, out var count));
                            Assert.Equal(message, (former.Take(former.Members[place], now), count));
                            Assert.Equal(message.Sequence, sequence);
                        }

                        Assert.False(former.TryPeek(former.Members[place], out _, out _));
                        if (random.Next(8) == 0)
                        {
                            former.Return(former.Members[place], pushed.ConvertAll(static message => message.Sequence), now, step % 2 == 0);
                            plan.Return(plan.Members[place], pushed.ConvertAll(static message => message.Sequence), now, step % 2 == 0);
                        }

                        break;
                }

                Assert.Equal((former.LastSent, former.PendingCount, former.NextDeadline), (plan.LastSent, plan.PendingCount, plan.NextDeadline));
                Assert.Equal(former.Failed.GivenUp, plan.Failed.GivenUp);
            }
        }
    }

    private static ConsumerSettings Draw(Random random) => new()
    {
        Name = "worker",
        Protocol = 1,
        Acks = Enum.GetValues<ConsumerAcks>()[random.Next(3)],
        AckWait = new TimeSpan(random.Next(1, 10) * Tenth),
        MaxDeliveries = random.Next(5),
        Backoff = random.Next(3) == 0 ? [new TimeSpan(Tenth), new TimeSpan(5 * Tenth)] : [],
    };
}
