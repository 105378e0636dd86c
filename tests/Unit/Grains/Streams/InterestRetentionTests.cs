using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Storage.Subjects;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

public sealed class InterestRetentionTests : IDisposable
{
    private readonly StreamFixture _stream;
    private InterestRetention _interest;

    public InterestRetentionTests()
    {
        _stream = new(Settings(StreamRetention.WorkQueue));
        _interest = _stream.KeepByInterest();
    }

    public void Dispose() => _stream.Dispose();

    [Fact]
    public void AWorkQueue_KeepsUnacknowledgedMessages()
    {
        AddConsumer(1, "jobs.a");
        _stream.Publish(["jobs.a", "jobs.b", "jobs.a", "jobs.a"]);
        Acknowledge(1, lastSent: 4, first: 1, last: 1);
        Acknowledge(1, lastSent: 4, first: 4, last: 4);
        Assert.Equal([2, 3], _stream.Messages);
    }

    [Fact]
    public void AStreamOfInterest_DropsMessagesThatNoConsumerNeeds()
    {
        Lead(StreamRetention.Interest);
        _stream.Publish(["jobs.a"]);
        Assert.Empty(_stream.Messages);
        AddConsumer(1, "jobs.a");
        AddConsumer(2, "jobs.>");
        _stream.Publish(["jobs.a", "jobs.b", "jobs.a", "other"]);
        Assert.Equal([2, 3, 4], _stream.Messages);
        Acknowledge(2, lastSent: 4, first: 2, last: 4);
        Assert.Equal([2, 4], _stream.Messages);
        Acknowledge(1, lastSent: 4, first: 2, last: 2);
        Assert.Equal([4], _stream.Messages);
    }

    [Theory]
    [InlineData(StreamRetention.Interest, 1)]
    [InlineData(StreamRetention.WorkQueue, 2)]
    public void ACopyThatLeaves_ReleasesWhatOnlyItWanted_ButNoJob(StreamRetention retention, int left)
    {
        Lead(retention);
        _interest.Copiers = [new StreamCopier("COPY", [])];
        AddConsumer(1, "jobs.b");
        _stream.Publish(["jobs.a", "jobs.b"]);
        _interest.Copiers = [];
        RemoveDone();
        Assert.Equal((left, 2ul), (_stream.Messages.Count(), _stream.Messages.Last()));
    }

    [Fact]
    public void ACopyThatLeaves_ReleasesWhatWasUnderWayForIt()
    {
        Lead(StreamRetention.Interest);
        _interest.Copiers = [new StreamCopier("COPY", [])];
        var apply = _stream.Propose("jobs.a");
        _interest.Copiers = [];
        RemoveDone();
        apply();
        RemoveDone();
        Assert.Equal((1ul, 0), (_stream.Machine.LastSequence, _stream.Messages.Count()));
    }

    [Theory]
    [InlineData(StreamRetention.Interest)]
    [InlineData(StreamRetention.WorkQueue)]
    public void AStreamThatTakesMessages_WantsThemUntilItHasThem(StreamRetention retention)
    {
        Lead(retention);
        _interest.Copiers = [new StreamCopier("COPY", ["jobs.a"])];
        AddConsumer(1, "jobs.>");
        _stream.Publish(["jobs.a", "jobs.b", "jobs.a", "jobs.a"]);
        Acknowledge(1, lastSent: 3, first: 1, last: 3);
        Assert.Equal([1, 3, 4], _stream.Messages);
        Copy(after: 4, passedTo: 0);
        Assert.Equal([4], _stream.Messages);
        Acknowledge(1, lastSent: 4, first: 4, last: 4);
        Assert.Empty(_stream.Messages);
    }

    [Theory]
    [InlineData(StreamRetention.Interest, new ulong[] { 3 })]
    [InlineData(StreamRetention.WorkQueue, new ulong[] { 1, 2, 3 })]
    public void AConsumerThatGoes_WantsNothing(StreamRetention retention, ulong[] left)
    {
        Lead(retention);
        AddConsumer(1, "jobs.a");
        AddConsumer(2, "jobs.b");
        _stream.Publish(["jobs.a", "jobs.a", "jobs.b"]);
        Change(1, new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = 1 } });
        Assert.Equal(left, _stream.Messages);
    }

    [Theory]
    [InlineData(1ul, 0)]
    [InlineData(9ul, 1)]
    public void AReset_LetsGoOfWhatOthersHaveAcknowledged_UnlessItLeadsBeyondTheEnd(ulong lastSent, int left)
    {
        Lead(StreamRetention.Interest);
        AddConsumer(1, "jobs.a");
        AddConsumer(2, "jobs.a");
        _stream.Publish(["jobs.a"]);
        Acknowledge(2, lastSent: 1, first: 1, last: 1);
        Change(1, new ChannelCommand { ResetConsumer = new ResetConsumer { Subscription = 1, LastSent = lastSent } });
        Assert.Equal(left, _stream.Messages.Count());
    }

    [Fact]
    public void AConsumerThatLeaves_TakesNothingAlongFromBeforeItsStart()
    {
        Lead(StreamRetention.Interest);
        foreach (var number in (ulong[])[1, 2])
        {
            var late = new SubscriptionRecord { Number = number, DurableName = $"c{number}", LastSent = 1, Consumer = new ConsumerRecord { PassedTo = 1 } };
            Change(number, new ChannelCommand { CreateSubscription = late });
        }

        _stream.Publish(["jobs.a", "jobs.a"]);
        Acknowledge(1, lastSent: 2, first: 2, last: 2);
        Change(2, new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = 2 } });
        Assert.Equal([1], _stream.Messages);
    }

    [Fact]
    public void WhatAResetBeyondTheEndSkips_OutlastsOtherChanges_AndGoesWithALaterAck()
    {
        Lead(StreamRetention.Interest);
        AddConsumer(1, "jobs.a");
        AddConsumer(2, "jobs.a");
        _stream.Publish(["jobs.a", "jobs.a"]);
        Acknowledge(2, lastSent: 2, first: 1, last: 1);
        Change(1, new ChannelCommand { ResetConsumer = new ResetConsumer { Subscription = 1, LastSent = 3 } });
        _stream.Publish(["jobs.a", "jobs.a"]);
        _interest.OnConsumersChanged();
        RemoveDone();
        Assert.Equal([1, 2, 3, 4], _stream.Messages);
        Acknowledge(2, lastSent: 3, first: 2, last: 3);
        Assert.Equal([1, 4], _stream.Messages);
    }

    /// <summary>As with nats-server: the filter may have been a mistake.</summary>
    [Fact]
    public void AConsumerThatWantsOtherMessages_LeavesTheFormerOnes()
    {
        Lead(StreamRetention.Interest);
        AddConsumer(1, "jobs.*");
        AddConsumer(2, "jobs.b");
        _stream.Publish(["jobs.a", "jobs.b", "jobs.c"]);
        Change(1, new ChannelCommand { ChangeConsumer = new ChangeConsumer { Subscription = 1, Consumer = new ConsumerRecord { Filters = { "jobs.c" } } } });
        Assert.Equal([1, 2, 3], _stream.Messages);
    }

    [Theory]
    [InlineData("subject", "", "ack")]
    [InlineData("", "DEAD", "ack")]
    [InlineData("subject", "DEAD", "reset")]
    [InlineData("subject", "DEAD", "deletion")]
    [InlineData("", "DEAD", "no letters")]
    public void AConsumerWithKeysOrLetters_KeepsItsPendingMessagesUnderAnotherFilter(string orderBy, string letters, string end)
    {
        Lead(StreamRetention.Interest);
        AddConsumer(1, "jobs.*");
        AddConsumer(2, "jobs.*");
        _stream.Publish(["jobs.a", "jobs.a", "jobs.a"]);
        Acknowledge(1, lastSent: 2, first: 1, last: 1);
        Change(1, Narrow(letters));
        Acknowledge(2, lastSent: 3, first: 1, last: 3);
        Assert.Equal([2], _stream.Messages);
        Lead(StreamRetention.Interest);
        _interest.OnConsumersChanged();
        RemoveDone();
        Assert.Equal([2], _stream.Messages);

        switch (end)
        {
            case "ack":
                Acknowledge(1, lastSent: 2, first: 2, last: 2);
                break;
            case "reset":
                Change(1, new ChannelCommand { ResetConsumer = new ResetConsumer { Subscription = 1, LastSent = 3 } });
                break;
            case "deletion":
                Change(2, new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = 2 } });
                Assert.Equal([2], _stream.Messages);
                Change(1, new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = 1 } });
                break;
            default:
                Change(1, Narrow(target: ""));
                break;
        }

        Assert.Empty(_stream.Messages);

        ChannelCommand Narrow(string target) => new()
        {
            ChangeConsumer = new() { Subscription = 1, Consumer = new() { Filters = { "jobs.b" }, PassedTo = 2, OrderBy = orderBy, DeadLetters = target } },
        };
    }

    [Theory]
    [InlineData("jobs.*")]
    [InlineData("jobs.b")]
    public void AnotherFilter_AcknowledgesNothing_AndJobsInHandGoWithTheirAcks(string filter)
    {
        AddConsumer(1, "jobs.a");
        _stream.Publish(["jobs.b", "jobs.b", "jobs.a", "jobs.b"]);
        Acknowledge(1, lastSent: 3, first: 1, last: 2);
        var changed = new ConsumerRecord { Filters = { filter }, PassedTo = 3 };
        Change(1, new ChannelCommand { ChangeConsumer = new ChangeConsumer { Subscription = 1, Consumer = changed } });
        Lead(StreamRetention.WorkQueue);
        _interest.OnConsumersChanged();
        RemoveDone();
        Assert.Equal([1, 2, 3, 4], _stream.Messages);
        Acknowledge(1, lastSent: 4, first: 1, last: 4);
        Assert.Equal([1, 2], _stream.Messages);
    }

    [Fact]
    public void JobsThatWereAcknowledged_GoAlthoughTheirConsumerGoesFirst()
    {
        AddConsumer(1, ">");
        _stream.Publish(["jobs.a", "jobs.a"]);
        var progress = Progress(1, lastSent: 2, first: 1, last: 1);
        _stream.Apply(progress);
        _interest.OnProgress(progress.Progress);
        Change(1, new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = 1 } });
        Assert.Equal([2], _stream.Messages);
    }

    [Fact]
    public void ASubscriberThatBeginsAtTheEnd_AcknowledgesNoEarlierJob()
    {
        _stream.Publish(["jobs.a", "jobs.a"]);
        Change(1, new ChannelCommand { CreateSubscription = new SubscriptionRecord { Number = 1, LastSent = 2 } });
        _stream.Publish(["jobs.a"]);
        Acknowledge(1, lastSent: 3, first: 3, last: 3);
        Assert.Equal([1, 2], _stream.Messages);
    }

    [Fact]
    public void ACopy_TakesOnlyWhatItHasStored()
    {
        _interest.Copiers = [new StreamCopier("COPY", [])];
        _stream.Publish([.. Enumerable.Repeat("jobs.a", 6)]);
        Copy(after: 5, passedTo: 3, new SequenceRange(2, 2));
        Assert.Equal([1, 3, 6], _stream.Messages);
    }

    /// <summary>
    /// These messages predate the retention policy or come from a backup. No consumer has been interested in them yet, so they do not count as consumed.
    /// </summary>
    [Theory]
    [InlineData(StreamRetention.Interest)]
    [InlineData(StreamRetention.WorkQueue)]
    public void MessagesFromBefore_WaitForTheirFirstConsumer(StreamRetention retention)
    {
        _stream.Lead(Settings(StreamRetention.Limits));
        _stream.Publish(["jobs.a", "jobs.b", "jobs.a", "jobs.a"]);
        for (var leader = 0; leader < 2; leader++)
        {
            Lead(retention);
            _interest.OnConsumersChanged();
            RemoveDone();
            Assert.Equal([1, 2, 3, 4], _stream.Messages);
        }

        AddConsumer(1, "jobs.a");
        Acknowledge(1, lastSent: 3, first: 1, last: 1);
        Lead(retention);
        _interest.OnConsumersChanged();
        RemoveDone();
        Assert.Equal([2, 3, 4], _stream.Messages);
    }

    /// <summary>The position of a volatile consumer is not in the log, so no message may be removed because that consumer has read it.</summary>
    [Fact]
    public void AVolatileConsumer_HasNothingRemoved()
    {
        _stream.Lead(Settings(StreamRetention.Limits));
        _stream.Publish(["jobs.a"]);
        Lead(StreamRetention.Interest);
        var watcher = new SubscriptionRecord { Number = 1, DurableName = "w", LastSent = long.MaxValue, Consumer = new ConsumerRecord { IsVolatile = true } };
        _stream.Apply(new ChannelCommand { CreateSubscription = watcher });
        _interest.OnConsumersChanged();
        _stream.Publish(["jobs.a"]);
        RemoveDone();
        Change(1, new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = 1 } });
        Assert.Equal([1, 2], _stream.Messages);
    }

    [Fact]
    public void SubscribersOfNatsStreaming_WantEverything()
    {
        Lead(StreamRetention.Interest);
        _stream.Apply(new ChannelCommand { CreateSubscription = new SubscriptionRecord { Number = 1, DurableName = "d" } });
        _interest.OnConsumersChanged();
        _stream.Publish(["jobs.a", "jobs.a"]);
        Acknowledge(1, lastSent: 2, first: 1, last: 1);
        Assert.Equal([2], _stream.Messages);
    }

    /// <summary>A message that matches no consumer needs no room under the limit of its subject. Its rollup holds all the same, as in nats-server.</summary>
    [Theory]
    [InlineData("Nats-Rollup: all", new ulong[0])]
    [InlineData("Nats-Rollup: sub", new ulong[] { 1 })]
    [InlineData("K: v", new ulong[] { 1, 2 })]
    public void AMessageThatMatchesNoConsumer_DisplacesOnlyWhatItRollsUp(string header, ulong[] left)
    {
        var settings = Settings(StreamRetention.Interest) with { AllowsRollup = true, MaxMessagesPerSubject = 1 };
        _stream.Lead(settings with { Retention = StreamRetention.Limits });
        _stream.Publish(["jobs.a", "jobs.b"]);
        _stream.Lead(settings);
        _interest = _stream.KeepByInterest();
        AddConsumer(1, "jobs.a");
        _stream.Publish(["jobs.b"], $"NATS/1.0\r\n{header}\r\n\r\n");
        Assert.Equal(left, _stream.Messages);
    }

    /// <summary>The acks are in the log, and the entry that removes the messages is not: the next leader makes it.</summary>
    [Fact]
    public void ANewLeader_FindsWhatIsDoneWith()
    {
        AddConsumer(1, ">");
        _stream.Publish(["jobs.a", "jobs.a", "jobs.a"]);
        _stream.Apply(Progress(1, lastSent: 3, first: 1, last: 2));
        Lead(StreamRetention.WorkQueue);
        _interest.OnConsumersChanged();
        RemoveDone();
        Assert.Equal([3], _stream.Messages);
    }

    /// <summary>One turn looks at fewer messages; the others wait for the next one.</summary>
    [Fact]
    public void ManyMessages_GoInTurns()
    {
        const ulong Count = 25_000;
        AddConsumer(1, ">");
        _stream.Publish([.. Enumerable.Repeat("jobs.a", (int)Count)]);
        _stream.Apply(Progress(1, Count, first: 1, Count));
        _interest.OnConsumersChanged();
        Assert.InRange(_interest.RemoveDone(), 1UL, Count - 1);
        Assert.True(_interest.IsDue);
        RemoveDone();
        Assert.Empty(_stream.Messages);
    }

    /// <summary>Counted in bytes that are allocated, which grow with each consumer and each message that is looked at.</summary>
    [Theory]
    [InlineData(StreamRetention.Interest)]
    [InlineData(StreamRetention.WorkQueue)]
    public void ConsumerThatComesAndGoes_IsNoMoreWorkBesideTenTimesAsMany(StreamRetention retention)
    {
        Lead(retention);
        var next = 1UL;
        var beside = Array.ConvertAll<ulong, long>([1000, 10_000], count =>
        {
            var subjects = new List<string>();
            for (; next <= count; next++)
            {
                subjects.Add($"jobs.{next}");
                AddConsumer(next, subjects[^1]);
            }

            _stream.Publish([.. subjects]);
            RemoveDone();
            return Enumerable.Range(0, 3).Min(_ => ComeAndGo(next++));
        });
        Assert.InRange(beside[1], 1, beside[0] * 1.2);

        long ComeAndGo(ulong number)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            Assert.False(_interest.IsTaken(SubjectFilter.Of(["jobs.new"])!));
            AddConsumer(number, "jobs.new");
            Assert.True(_interest.IsTaken(SubjectFilter.Of(["*.new"])!));
            Change(number, new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = number } });
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    private static StreamSettings Settings(StreamRetention retention) => new() { Name = "JOBS", Retention = retention };

    private static ChannelCommand Progress(ulong consumer, ulong lastSent, ulong first, ulong last) => new()
    {
        Progress = new Progress
        {
            Subscription = consumer,
            LastSent = lastSent,
            Acknowledged = { new Bayou.Grains.Channels.Log.Range { First = first, Last = last } },
        },
    };

    private void Lead(StreamRetention retention)
    {
        _stream.Lead(Settings(retention));
        _interest = _stream.KeepByInterest();
    }

    /// <summary>Otherwise acknowledged messages fill the stream, and its limit drops the backlog.</summary>
    [Fact]
    public void AnAckOfAll_RemovesItsMessageInOneTurn_BehindAnyBacklog()
    {
        var last = AddBacklog();
        Acknowledge(2, lastSent: last, first: 1, last);
        _stream.Publish(["jobs.b"]);
        var progress = Progress(2, last + 1, first: 1, last + 1);
        _interest.OnApplying(progress);
        _stream.Apply(progress);
        _interest.OnProgress(progress.Progress);
        Assert.Equal((1ul, false), (_interest.RemoveDone(), _interest.IsDue));
    }

    [Fact]
    public void AnAcknowledgedMessage_GetsItsTurn_WhileABacklogIsQueuedAgainAndAgain()
    {
        var last = AddBacklog() + 1;
        _stream.Publish(["jobs.b"]);
        _stream.Apply(Progress(2, last, first: 1, last));
        Assert.Contains(Enumerable.Range(0, 10), _ =>
        {
            _interest.OnConsumersChanged();
            return _interest.RemoveDone() == 1;
        });
    }

    /// <summary>Lets consumer 1 have more messages than two turns check, and returns the last. Consumer 2 has none.</summary>
    private ulong AddBacklog()
    {
        Lead(StreamRetention.Interest);
        AddConsumer(1, "jobs.a");
        AddConsumer(2, "jobs.b");
        for (var batch = 0; batch < 250; batch++)
        {
            _stream.Publish([.. Enumerable.Repeat("jobs.a", 100)]);
        }

        return _stream.Machine.LastSequence;
    }

    private void AddConsumer(ulong number, string filter)
    {
        _stream.Apply(new ChannelCommand
        {
            CreateSubscription = new SubscriptionRecord { Number = number, DurableName = $"c{number}", Consumer = new ConsumerRecord { Filters = { filter } } },
        });
        _interest.OnConsumerChanged(number);
    }

    /// <summary>Applies an entry about a consumer, as its channel does.</summary>
    private void Change(ulong consumer, ChannelCommand command)
    {
        _interest.OnApplying(command);
        _stream.Apply(command);
        _interest.OnConsumerChanged(consumer);
        RemoveDone();
    }

    private void Acknowledge(ulong consumer, ulong lastSent, ulong first, ulong last)
    {
        var progress = Progress(consumer, lastSent, first, last);
        _interest.OnApplying(progress);
        _stream.Apply(progress);
        _interest.OnProgress(progress.Progress);
        RemoveDone();
    }

    private void Copy(ulong after, ulong passedTo, params SequenceRange[] stored)
    {
        _interest.OnCopied(new ExcerptRequest(after, Since: 0, Filters: [], "COPY") { Report = new CopyReport(default, LastTimestamp: 0, passedTo, stored) });
        RemoveDone();
    }

    private void RemoveDone()
    {
        while (_interest.IsDue)
        {
            _interest.RemoveDone();
            _stream.ApplyRemoved();
        }
    }
}
