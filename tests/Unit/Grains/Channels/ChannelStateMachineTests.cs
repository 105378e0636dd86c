using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Records;
using Bayou.Unit.Records;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

public sealed class ChannelStateMachineTests
{
    private const uint BytesPerMessage = 10;

    /// <summary>Steps with numbers that pick their details, so that a step fits every state.</summary>
    private static readonly Gen<(int Kind, int A, int B, int C)[]> Steps =
        Gen.Select(Gen.Int[0, 10], Gen.Int[0, 1000], Gen.Int[0, 1000], Gen.Int[0, 1000]).Array[1, 60];

    [Fact]
    public void StateRestoredInTheMiddle_GoesOnAsTheOneThatWasNeverSaved() =>
        Gen.Select(Steps, Gen.Int[0, 60]).ForAll(static (steps, cut) =>
        {
            var whole = new ChannelStateMachine("channel");
            var parts = new ChannelStateMachine("channel");
            for (var i = 0; i < steps.Length; i++)
            {
                if (i == cut)
                {
                    parts = ChannelStateMachine.Restore(parts.Save());
                }

                var entry = EntryFor(whole, steps[i]);
                Apply(whole, entry);
                Apply(parts, entry);
            }

            Assert.Equal(whole.Save(), parts.Save());
            Assert.Equal(whole.Save(), ChannelStateMachine.Restore(whole.Save()).Save());
        });

    [Fact]
    public void WatcherThatIsNoted_HoldsNothingBackAndCountsForNothing()
    {
        var machine = new ChannelStateMachine("channel");
        var watcher = new SubscriptionRecord { DurableName = "watcher", LastSent = long.MaxValue, Consumer = new ConsumerRecord { IsVolatile = true } };
        Apply(machine, new ChannelCommand { CreateSubscription = watcher });
        Apply(machine, new ChannelCommand { CreateSubscription = watcher });
        Assert.Equal((1, 0, 2UL), (machine.Consumers.Count, machine.LastingConsumerCount, machine.NextNumber));
        Assert.Equal(machine.LastSequence + 1, machine.FirstUnacknowledged);
    }

    [Fact]
    public void AnyHistory_KeepsItsCountsRight() => Steps.ForAll(static steps =>
    {
        var machine = new ChannelStateMachine("channel");
        foreach (var step in steps)
        {
            var numberBefore = machine.NextNumber;
            Apply(machine, EntryFor(machine, step));
            Assert.True(machine.NextNumber >= numberBefore);
            Assert.Equal((long)(machine.LastSequence + 1 - machine.FirstSequence), machine.MessageCount);
            Assert.Equal((ulong)machine.MessageCount * BytesPerMessage, machine.Bytes);
            Assert.All(machine.Subscriptions, subscription => Assert.True(subscription.LastSent <= machine.LastSequence));
            Assert.All(machine.Deleted.Ranges, range => Assert.True(range.First >= machine.FirstSequence && range.Last <= machine.LastSequence));
            foreach (var subscription in machine.Subscriptions)
            {
                Assert.All(subscription.Failed.Keys, sequence => Assert.True(subscription.Pending.Contains(sequence)));
                Assert.All(subscription.Pending.Ranges, range => Assert.True(range.First >= machine.FirstSequence && range.Last <= subscription.LastSent));
            }
        }
    });

    [Fact]
    public void BatchThatDoesNotFollowTheLastMessage_IsRefused()
    {
        var machine = new ChannelStateMachine("channel");
        Assert.Throws<InvalidOperationException>(() => machine.Apply(BatchAt(2, 1)));
        machine.Apply(BatchAt(1, 3));
        Assert.Throws<InvalidOperationException>(() => machine.Apply(BatchAt(3, 1)));
        Assert.Equal(3ul, machine.LastSequence);
    }

    [Fact]
    public void BatchThatIsStoredAlready_IsRefusedAndRemembered()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(BatchAt(1, 3, number: 5));
        Assert.Throws<InvalidOperationException>(() => machine.Apply(BatchAt(4, 3, number: 5)));
        Assert.Throws<InvalidOperationException>(() => machine.Apply(BatchAt(4, 3, number: 4)));
        machine.Apply(BatchAt(4, 1, origin: 8, number: 5));
        Assert.True(machine.FindProducer(7)!.TryFind(5, out var first, out _));
        Assert.Equal(1ul, first);
        Assert.False(machine.FindProducer(7)!.TryFind(4, out _, out _));
        machine = ChannelStateMachine.Restore(machine.Save());
        Assert.True(machine.FindProducer(8)!.TryFind(5, out first, out _));
        Assert.Equal(4ul, first);
        machine.Apply(new ChannelCommand { ForgetOrigins = new ForgetOrigins { Origins = { 7 } } });
        Assert.Null(machine.FindProducer(7));
        Assert.NotNull(machine.FindProducer(8));
    }

    [Fact]
    public void OldResults_AreForgottenAndTheLastNumberIsNot()
    {
        var machine = new ChannelStateMachine("channel");
        for (ulong number = 1; number <= 100; number++)
        {
            machine.Apply(BatchAt(number, 1, number: number));
        }

        var origin = machine.FindProducer(7)!;
        Assert.Equal(100ul, origin.LastNumber);
        Assert.True(origin.TryFind(100, out _, out _));
        Assert.True(origin.TryFind(85, out _, out _));
        Assert.False(origin.TryFind(1, out _, out _));
    }

    [Fact]
    public void DeletedMessage_IsGoneForGood_AndTheOthersStay()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(BatchAt(1, 3));
        var before = machine.Deleted;
        machine.Apply(new ChannelCommand { DeleteMessage = new DeleteMessage { Sequence = 2 } });
        machine.Apply(new ChannelCommand { DeleteMessage = new DeleteMessage { Sequence = 4 } });
        machine.Apply(BatchAt(4, 1));
        Assert.Equal([true, false, true, true, false], Enumerable.Range(1, 5)
            .Select(sequence => ChannelStateMachine.Restore(machine.Save()).Holds((ulong)sequence)));
        Assert.True(before.IsEmpty);
    }

    [Fact]
    public void TrimBeyondTheLastMessage_IsRefused()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(BatchAt(1, 3));
        Assert.Throws<InvalidOperationException>(
            () => machine.Apply(new ChannelCommand { Trim = new Trim { FirstSequence = 5, Bytes = 3 * BytesPerMessage } }));
        machine.Apply(new ChannelCommand { Trim = new Trim { FirstSequence = 4, Bytes = 3 * BytesPerMessage } });
        Assert.Equal((4ul, 3ul, 0L), (machine.FirstSequence, machine.LastSequence, machine.MessageCount));
    }

    [Fact]
    public void OfflineDurable_ShowsTheMemberThatLeftLast()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(Create(1, "durable", "", 2));
        machine.Apply(new ChannelCommand { RemoveMember = new RemoveMember { Subscription = 1, Member = 2 } });
        Assert.Equal("client-2", machine.Find(1)!.LastMember!.Client.Value);
        Assert.Equal(1, machine.SubscriptionCount);
        machine.Apply(new ChannelCommand { AddMember = new AddMember { Subscription = 1, Member = Member(3) } });
        Assert.Null(machine.Find(1)!.LastMember);
        Assert.Equal(4ul, machine.NextNumber);
    }

    [Fact]
    public void FirstUnacknowledged_IsWhereTheSlowestSubscriptionStands()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(BatchAt(1, 5));
        Assert.Equal(1ul, machine.FirstUnacknowledged);

        machine.Apply(Create(1, "durable", "", 2));
        machine.Apply(Create(3, "", "group", 4));
        machine.Apply(ProgressTo(1, lastSent: 5, acknowledged: 5));
        Assert.Equal(1ul, machine.FirstUnacknowledged);
        machine.Apply(ProgressTo(3, lastSent: 4, acknowledged: 2));
        Assert.Equal(3ul, machine.FirstUnacknowledged);
        machine.Apply(new ChannelCommand { RemoveMember = new RemoveMember { Subscription = 1, Member = 2 } });
        machine.Apply(new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = 3 } });
        Assert.Equal(6ul, machine.FirstUnacknowledged);

        machine.Apply(new ChannelCommand { Trim = new Trim { FirstSequence = 6, Bytes = 5 * BytesPerMessage } });
        Assert.Equal(6ul, machine.FirstUnacknowledged);
        machine.Apply(new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = 1 } });
        machine.Apply(BatchAt(6, 5));
        Assert.Equal(6ul, machine.FirstUnacknowledged);
    }

    /// <summary>A volatile consumer only observes: it acknowledges nothing, so no message is removed on its account.</summary>
    [Fact]
    public void VolatileConsumer_HasAcknowledgedNothing()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(BatchAt(1, 5));
        machine.Apply(new ChannelCommand
        {
            CreateSubscription = new SubscriptionRecord { DurableName = "w", LastSent = long.MaxValue, Consumer = new ConsumerRecord { IsVolatile = true } },
        });
        Assert.Equal(1ul, machine.FirstUnacknowledged);
    }

    [Fact]
    public void ChannelThatHasEnded_TakesNothingAnyMore()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(BatchAt(1, 3));
        Assert.True(machine.Apply(End(3, 1)));
        Assert.True(machine.IsEnded);
        var before = machine.Save();
        foreach (var ended in new[] { machine, ChannelStateMachine.Restore(before) })
        {
            Assert.False(ended.Apply(BatchAt(4, 1)));
            Assert.False(ended.Apply(Create(1, "durable", "", 2)));
            Assert.False(ended.Apply(TrimOf(machine, 0)));
            Assert.Equal(before, ended.Save());
        }
    }

    [Fact]
    public void End_IsWithoutEffectWhereSomethingHappenedThatItsLeaderDidNotKnow()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(BatchAt(1, 3));
        machine.Apply(BatchAt(4, 1));
        machine.Apply(End(3, 1));
        Assert.False(machine.IsEnded);
        machine.Apply(Create(1, "durable", "", 2));
        machine.Apply(End(4, 3));
        Assert.False(machine.IsEnded);
        machine.Apply(new ChannelCommand { RemoveMember = new RemoveMember { Subscription = 1, Member = 2 } });
        machine.Apply(End(4, 1));
        Assert.False(machine.IsEnded);
        machine.Apply(End(4, 3));
        Assert.True(machine.IsEnded);
    }

    [Fact]
    public void ProgressOverMessagesThatAreGone_LeavesNoneOfThemPending()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(Create(1, "durable", "", 2));
        machine.Apply(BatchAt(1, 8));
        machine.Apply(new ChannelCommand { Trim = new Trim { FirstSequence = 6, Bytes = 5 * BytesPerMessage } });
        machine.Apply(new ChannelCommand { Progress = new Progress { Subscription = 1, LastSent = 5 } });
        Assert.Equal((5ul, 0ul), (machine.Find(1)!.LastSent, machine.Find(1)!.Pending.Count));
        machine.Apply(new ChannelCommand { Progress = new Progress { Subscription = 1, LastSent = 7 } });
        Assert.Equal((7ul, 2ul), (machine.Find(1)!.LastSent, machine.Find(1)!.Pending.Count));
    }

    [Fact]
    public void DeliveriesInVain_AreKnownForAsLongAsTheirMessageIsPending()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(Create(1, "durable", "", 2));
        machine.Apply(BatchAt(1, 5));
        machine.Apply(new ChannelCommand { Progress = new Progress { Subscription = 1, LastSent = 5 } });
        Assert.Empty(machine.Find(1)!.Failed);
        machine.Apply(Failed((1, 1), (2, 1), (3, 1), (4, 2)));
        machine.Apply(Failed((3, 2)));
        machine = ChannelStateMachine.Restore(machine.Save());
        Assert.Equal([(1, 1), (2, 1), (3, 2), (4, 2)], machine.Find(1)!.Failed.Select(static message => ((int)message.Key, (int)message.Value)));

        var acknowledged = new Progress { Subscription = 1, LastSent = 5, Acknowledged = { new Bayou.Grains.Channels.Log.Range { First = 3, Last = 3 } } };
        machine.Apply(new ChannelCommand { Progress = acknowledged });
        machine.Apply(new ChannelCommand { Trim = new Trim { FirstSequence = 2, Bytes = BytesPerMessage } });
        Assert.Equal([2ul, 4ul], machine.Find(1)!.Failed.Keys);
    }

    [Fact]
    public void EndByAnOperator_TakesMessagesAndOfflineDurables_ButIsIgnoredWhileASubscriberIsActive()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(Create(1, "durable", "", 2));
        machine.Apply(BatchAt(1, 3));
        machine.Apply(EndWithMessages(3));
        Assert.False(machine.IsEnded);
        machine.Apply(new ChannelCommand { RemoveMember = new RemoveMember { Subscription = 1, Member = 2 } });
        machine.Apply(EndWithMessages(2));
        Assert.False(machine.IsEnded);
        machine.Apply(BatchAt(4, 1));
        machine.Apply(EndWithMessages(3));
        Assert.True(machine.IsEnded);
    }

    [Fact]
    public void CopyOfAnotherServersChannel_GoesOnWhereThatOneIs()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(Begin(81));
        Assert.Equal((81ul, 80ul, 0L), (machine.FirstSequence, machine.LastSequence, machine.MessageCount));
        machine.Apply(BatchAt(81, 3));
        machine.Apply(Begin(84));
        Assert.Equal((81ul, 83ul), (machine.FirstSequence, machine.LastSequence));
        machine.Apply(Begin(500));
        Assert.Equal((500ul, 499ul, 0ul), (machine.FirstSequence, machine.LastSequence, machine.Bytes));
        Assert.Equal(MirrorStage.Copying, ChannelStateMachine.Restore(machine.Save()).Mirror);
    }

    [Fact]
    public void EndOfACopy_BringsDurablesButThoseThatAreThereAlready()
    {
        var machine = new ChannelStateMachine("channel");
        machine.Apply(Begin(1));
        machine.Apply(BatchAt(1, 9));
        machine.Apply(TrimOf(machine, 2));
        machine.Apply(Create(1, "known", "", 2));
        var end =
            new ChannelCommand { EndMirror = new EndMirror { Durables = { Durable("known", "", 7), Durable("new", "", 7), Durable("known", "group", 8) } } };
        machine.Apply(end);
        machine.Apply(end);
        Assert.Equal(MirrorStage.Finished, machine.Mirror);
        Assert.Equal([(1ul, "known", 0ul, 0ul), (3, "new", 7, 4), (4, "known", 8, 5)],
            machine.Subscriptions.Select(static s => (s.Number, s.DurableName, s.LastSent, s.Pending.Count)));
        Assert.Equal(5ul, machine.NextNumber);
    }

    private static ChannelCommand Begin(ulong firstSequence) => new() { BeginMirror = new BeginMirror { FirstSequence = firstSequence } };

    /// <summary>A durable of another server, with everything pending.</summary>
    private static SubscriptionRecord Durable(string name, string group, ulong lastSent) => new()
    {
        DurableName = name,
        QueueGroup = group,
        ClientId = "creator",
        LastSent = lastSent,
        Pending = { new Bayou.Grains.Channels.Log.Range { First = 1, Last = lastSent } },
    };

    private static ChannelCommand Failed(params (ulong Sequence, uint Deliveries)[] messages) => new()
    {
        Progress = new Progress
        {
            Subscription = 1,
            LastSent = 5,
            Failed = { messages.Select(static message => new FailedMessage { Sequence = message.Sequence, Deliveries = message.Deliveries }) },
        },
    };

    private static ChannelCommand EndWithMessages(ulong nextNumber) => new() { End = new End { NextNumber = nextNumber, WithMessages = true } };

    private static ChannelCommand End(ulong lastSequence, ulong nextNumber) => new() { End = new End { LastSequence = lastSequence, NextNumber = nextNumber } };

    private static object? EntryFor(ChannelStateMachine machine, (int Kind, int A, int B, int C) step)
    {
        var subscription = machine.Subscriptions.Count == 0 ? null : machine.Subscriptions.ElementAt(step.A % machine.Subscriptions.Count);
        return step.Kind switch
        {
            0 or 1 => BatchAt(machine.LastSequence + 1, 1 + (step.A % 5)),
            2 => Create(machine.NextNumber, step.A % 2 == 0 ? "durable" : "", step.B % 2 == 0 ? "group" : "", machine.NextNumber + 1),
            3 when subscription is not null =>
                new ChannelCommand { AddMember = new AddMember { Subscription = subscription.Number, Member = Member(machine.NextNumber) } },
            4 when subscription is { Members.Count: > 0 } => step.B % 2 == 0
                ? new ChannelCommand
                {
                    RemoveMember = new RemoveMember
                    {
                        Subscription = subscription.Number,
                        Member = subscription.Members[step.C % subscription.Members.Count].Id.Value
                    }
                }
                : new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = subscription.Number } },
            5 when subscription is not null => ProgressOf(machine, subscription, step.B, step.C),
            6 when machine.MessageCount > 0 => TrimOf(machine, step.A),
            7 when step.A % 4 == 0 => new ChannelCommand { ForgetOrigins = new ForgetOrigins { Origins = { machine.Producers.Keys.Take(1) } } },
            8 when step.A % 4 == 0 => new ChannelCommand { BeginMirror = new BeginMirror { FirstSequence = machine.LastSequence + (ulong)(step.B % 3) } },
            9 => new ChannelCommand { EndMirror = new EndMirror { Durables = { Durable("durable", "", machine.LastSequence + ((ulong)step.A % 3)) } } },
            10 => new ChannelCommand { DeleteMessage = new DeleteMessage { Sequence = machine.FirstSequence + ((ulong)step.A % 5) } },
            _ => null,
        };
    }

    private static ChannelCommand ProgressOf(ChannelStateMachine machine, SubscriptionState subscription, int b, int c)
    {
        var lastSent = Math.Min(machine.LastSequence, Math.Max(subscription.LastSent, machine.FirstSequence - 1) + (ulong)(b % 4));
        var progress = new Progress { Subscription = subscription.Number, LastSent = Math.Max(lastSent, subscription.LastSent) };
        if (progress.LastSent > 0)
        {
            var first = 1 + ((ulong)c % progress.LastSent);
            progress.Acknowledged.Add(new Bayou.Grains.Channels.Log.Range { First = first, Last = Math.Min(progress.LastSent, first + ((ulong)b % 3)) });
        }

        if (b % 2 == 0)
        {
            progress.Failed.Add(new FailedMessage { Sequence = (ulong)c % (progress.LastSent + 1), Deliveries = 1 + ((uint)b % 3) });
        }

        return new ChannelCommand { Progress = progress };
    }

    private static ChannelCommand ProgressTo(ulong subscription, ulong lastSent, ulong acknowledged)
    {
        var progress = new Progress { Subscription = subscription, LastSent = lastSent };
        progress.Acknowledged.Add(new Bayou.Grains.Channels.Log.Range { First = 1, Last = acknowledged });
        return new ChannelCommand { Progress = progress };
    }

    private static ChannelCommand TrimOf(ChannelStateMachine machine, int a)
    {
        var removed = 1 + ((ulong)a % (ulong)machine.MessageCount);
        return new ChannelCommand { Trim = new Trim { FirstSequence = machine.FirstSequence + removed, Bytes = removed * BytesPerMessage } };
    }

    private static void Apply(ChannelStateMachine machine, object? entry)
    {
        if (entry is RecordBatch batch)
        {
            machine.Apply(batch);
        }
        else if (entry is ChannelCommand command)
        {
            machine.Apply(command);
        }
    }

    private static RecordBatch BatchAt(ulong sequence, int count, ulong origin = 7, ulong number = 0)
    {
        var bytes = Sample.Build(
            Enumerable.Range(0, count).Select(static i => new Sample("", "", $"g{i}", "", "payload")), origin, number == 0 ? sequence : number);
        RecordBatchStamp.Apply(bytes, sequence, timestamp: (long)sequence, term: 1, accountedBytes: (uint)count * BytesPerMessage, idSeconds: 1);
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(bytes, out var batch));
        return batch;
    }

    private static ChannelCommand Create(ulong number, string durable, string group, ulong member)
    {
        var record = new SubscriptionRecord { Number = number, DurableName = durable, QueueGroup = group, ClientId = "creator" };
        record.Members.Add(Member(member));
        return new ChannelCommand { CreateSubscription = record };
    }

    private static MemberRecord Member(ulong id) => new()
    {
        Id = id,
        ClientId = $"client-{id}",
        SessionEpoch = 1,
        Inbox = $"_INBOX.{id}",
        AckSecret = id,
        MaxInFlight = 10,
        AckWaitSeconds = 30,
    };
}
