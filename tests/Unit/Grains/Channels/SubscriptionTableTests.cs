using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Identity;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

public sealed class SubscriptionTableTests
{
    private static readonly Gen<(int What, int Which, int Who)[]> Steps = Gen.Select(Gen.Int[0, 7], Gen.Int[0, 9], Gen.Int[0, 3]).Array[1, 80];

    /// <summary>Whatever came and went, clients find the same as by a look at all subscriptions.</summary>
    [Fact]
    public void Subscription_IsFoundByWhatClientsKnow() => Steps.ForAll(
        static steps =>
        {
            var machine = new ChannelStateMachine("foo");
            foreach (var (what, which, who) in steps)
            {
                machine.Apply(Command(machine, what, which, who));
                Compare(machine);
            }

            Compare(ChannelStateMachine.Restore(machine.Save()));
        },
        cases: 1000);

    private static ChannelCommand Command(ChannelStateMachine machine, int what, int which, int who)
    {
        var next = machine.NextNumber;
        var member = new MemberRecord { Id = next + 1, ClientId = $"client-{who}", Inbox = "inbox", AckSecret = next, MaxInFlight = 1, AckWaitSeconds = 1 };
        var subscription = machine.Subscriptions.ElementAtOrDefault(which);
        switch (what)
        {
            case 0 or 1 or 2:
                var durable = new SubscriptionRecord { Number = next, DurableName = $"{which}", ClientId = member.ClientId, Members = { member } };
                durable.QueueGroup = what == 0 ? "group" : "";
                return new() { CreateSubscription = durable };
            case 3:
                var consumer = new ConsumerRecord { IsVolatile = who == 0 };
                return machine.FindConsumer($"{which}") is { } known
                    ? new() { ChangeConsumer = new() { Subscription = known.Number, Consumer = consumer } }
                    : new() { CreateSubscription = new() { Number = next, DurableName = $"{which}", Consumer = consumer } };
            case 4 when subscription is not null:
                return new() { AddMember = new() { Subscription = subscription.Number, Member = member } };
            case 5 when subscription is { Members: [.., var last] }:
                return new() { RemoveMember = new() { Subscription = subscription.Number, Member = last.Id.Value } };
            default:
                var removed = what == 6 ? subscription : machine.FindConsumer($"{which}");
                return new() { RemoveSubscription = new() { Subscription = removed?.Number ?? 0 } };
        }
    }

    private static void Compare(ChannelStateMachine machine)
    {
        var all = machine.Subscriptions;
        Assert.Equal(all.Sum(static subscription => Math.Max(1, subscription.Members.Count)), machine.SubscriptionCount);
        Assert.Equal(all.Any(static subscription => subscription.Members.Count > 0), machine.HasActiveSubscription);
        Assert.Equal(machine.Consumers.Count(static consumer => consumer.Consumer is { IsVolatile: false }), machine.LastingConsumerCount);
        Assert.All(machine.Consumers, consumer => Assert.Same(consumer, machine.FindConsumer(consumer.DurableName)));
        foreach (var subscription in all)
        {
            var first = all.First(other => other.IsSameDurable(subscription.ToRecord()));
            Assert.Same(first, machine.FindSubscription(subscription.QueueGroup, subscription.DurableName, subscription.Client));
            Assert.All(subscription.Members, member => Assert.Same(subscription, machine.FindSubscription(member.AckSecret)));
        }

        for (var who = 0; who <= 3; who++)
        {
            var client = new ClientId($"client-{who}");
            Assert.Equal(all.Where(subscription => subscription.Members.Any(member => member.Client == client)), machine.SubscriptionsOf(client));
        }
    }
}
