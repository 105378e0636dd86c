using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Storage.Subjects;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

public sealed class StreamTailTests : IDisposable
{
    private static readonly StreamSettings Settings = new() { Name = "ORDERS", Subjects = ["orders.>"], DuplicateWindow = TimeSpan.FromSeconds(10) };

    private readonly StreamFixture _stream = new(Settings);

    public void Dispose() => _stream.Dispose();

    [Fact]
    public void MessagesOverASubjectsShare_TakeThePlaceOfItsOldest()
    {
        _stream.Lead(Settings with { MaxMessagesPerSubject = 2 });
        Assert.Empty(_stream.Publish(["orders.a", "orders.b", "orders.a", "orders.a", "orders.a"]));
        Assert.Equal([2, 4, 5], _stream.Messages);
        Assert.Equal(3, _stream.Machine.MessageCount);
    }

    /// <summary>The consumer may know older settings, and lets its job go when the letter has a sequence.</summary>
    [Fact]
    public void StreamOfInterest_RefusesALetter_AndTakesOneThatIsSentAgain()
    {
        var letter = new DeadLetterHeaders("JOBS", "worker", Sequence: 1, Timestamp: 1, Deliveries: 1, IsTerminated: true, Detail: null).AddTo([], "id");
        Assert.Empty(_stream.BringReserved("jobs.a", letter));

        _stream.Lead(Settings with { Retention = StreamRetention.Interest });
        Assert.Contains("interest retention", Assert.Single(_stream.BringReserved("jobs.a", letter)).Detail, StringComparison.Ordinal);
        Assert.Empty(_stream.BringReserved("orders.a", DeadLetterHeaders.Remove(letter, "id")));
    }

    [Fact]
    public void Copy_HasGapsWhereItsOriginalHasThem()
    {
        var settings = Settings with { Mirror = new StreamSource { Name = "ORIGINAL" } };
        _stream.Lead(settings);
        _stream.Skip(1);
        Assert.Empty(_stream.Publish(["orders.a"], "NATS/1.0\r\nNats-Expected-Last-Sequence: 9\r\n\r\n"));
        _stream.Skip(2_000_000_000);
        _stream.Publish(["orders.b"]);
        Assert.Equal((2ul, 2L), (_stream.Machine.FirstSequence, _stream.Machine.MessageCount));
        foreach (var tail in new[] { _stream.Stream, _stream.Lead(settings).Stream! })
        {
            Assert.Equal([2, 2_000_000_003], tail.Subjects.MatchingMessages(SubjectFilter.All, ulong.MaxValue).Select(static message => message.Sequence));
        }
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void MessagesOfOtherStreams_SayHowFarItIs(bool isLedByAnother, bool areGone)
    {
        var origin = new StreamSource { Name = "OTHER", Mappings = [new SubjectMapping("a.*", "")] };
        var settings = Settings with { Sources = [origin] };
        _stream.Lead(settings);
        var headers = SourceHeader.Write("NATS/1.0\r\nK: v\r\nNats-Expected-Stream: OTHER\r\nNats-Stream-Source: X 1 > >\r\n\r\n"u8, origin, 7, "a.b");
        Assert.Equal("NATS/1.0\r\nK: v\r\nNats-Stream-Source: OTHER 7 a.* > a.b\r\n\r\n", Encoding.UTF8.GetString(headers));
        _stream.Bring(origin, "K: v", ("orders.a", 7));
        if (areGone)
        {
            PurgeAll();
        }

        if (isLedByAnother)
        {
            _stream.Lead(settings);
        }

        Assert.Equal((7ul, areGone ? 0ul : 1ul), _stream.Stream.Sources.Find(origin));
    }

    /// <summary>Their publishers count ids each from 1, and what they expected was true there.</summary>
    [Fact]
    public void MessagesOfOtherStreams_AreTakenWhateverTheirHeadersSay()
    {
        var (one, other) = (new StreamSource { Name = "ONE" }, new StreamSource { Name = "OTHER" });
        _stream.Lead(Settings with { Sources = [one, other], DuplicateWindow = TimeSpan.Zero });
        Assert.Empty(_stream.Publish(["orders.a"], id: "1"));
        Assert.Empty(_stream.Bring(one, "Nats-Msg-Id: 1\r\nNats-Rollup: all", ("orders.a", 1), ("orders.a", 2)));
        Assert.Empty(_stream.Bring(other, "Nats-Msg-Id: 1", ("orders.a", 1)));
        Assert.Equal([1, 2, 3, 4], _stream.Messages);
    }

    [Fact]
    public void MessagesOfOtherStreams_AreDuplicatesWithinTheWindowOfTheCopy()
    {
        var (one, other) = (new StreamSource { Name = "ONE" }, new StreamSource { Name = "OTHER" });
        _stream.Lead(Settings with { Sources = [one, other], DuplicateWindow = TimeSpan.FromMinutes(1) });
        _stream.Bring(one, "Nats-Msg-Id: 1", ("orders.a", 1));
        Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, 1)], _stream.Bring(other, "Nats-Msg-Id: 1", ("orders.a", 1)));
    }

    [Fact]
    public void SourceThatWasRemoved_BringsNothingMore_AndKeepsItsPosition()
    {
        var origin = new StreamSource { Name = "OTHER" };
        _stream.Lead(Settings with { Sources = [origin] });
        _stream.Bring(origin, "X-Nats-Stream-Source: OTHER 1000 > >", ("orders.a", 4));
        _stream.Lead(Settings);
        Assert.Equal([new PublishVerdict(0, PublishRefusal.SourceRemoved)], _stream.Bring(origin, "", ("orders.a", 5)));
        Assert.Equal((4ul, 1ul), _stream.Stream.Sources.Find(origin));
    }

    [Fact]
    public void ShortSourceHeader_IsAPositionInARestoredMessage_AndNoneFromAClient()
    {
        var origin = new StreamSource { Name = "OTHER", Mappings = [new SubjectMapping("a.*", "")] };
        _stream.Restore("orders.a", "NATS/1.0\r\nNats-Stream-Source: OTHER 4\r\n\r\n");
        _stream.Publish(["orders.a"], "NATS/1.0\r\nNats-Stream-Source: OTHER 9\r\n\r\n");
        Assert.Equal((4ul, 1ul), _stream.Lead(Settings with { Sources = [origin] }).Stream!.Sources.Find(origin));
    }

    [Fact]
    public void PositionInAnEarlierIncarnation_DoesNotCount()
    {
        var origin = new StreamSource { Name = "OTHER" };
        var settings = Settings with { Sources = [origin] };
        _stream.Lead(settings);
        _stream.Bring(origin, "", ("orders.a", 9));
        _stream.Stream.Sources.Mark(origin.Key, new CopyMarks(new StreamIncarnation(7, 7), PassedTo: 0, From: 2), position: 0);
        _stream.ApplyRemoved();
        _stream.Lead(settings);
        Assert.Empty(_stream.Bring(origin, "", ("orders.a", 1)));
        _stream.Lead(settings);
        Assert.Equal((1ul, 2ul), _stream.Stream.Sources.Find(origin));
    }

    /// <summary>A feed restarts after every failure, possibly before its last batch has arrived, so it may send a message twice.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void MessagesOfOtherStreams_AreTakenOnce(bool isLedByAnother)
    {
        var origin = new StreamSource { Name = "OTHER" };
        var settings = Settings with { Sources = [origin] };
        _stream.Lead(settings);
        _stream.Bring(origin, "", ("orders.a", 5), ("orders.a", 6));
        if (isLedByAnother)
        {
            _stream.Lead(settings);
        }

        var verdicts = _stream.Bring(origin, "", ("orders.a", 6), ("orders.a", 7));
        Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, 2)], verdicts);
        Assert.Equal([1, 2, 3], _stream.Messages);
    }

    [Fact]
    public void RestOfARun_IsRefusedForTheReasonOfItsFirstRefusal_AndNoMarkIsStored()
    {
        _stream.Lead(Settings with { MaxMessagesPerSubject = 1, DiscardsNew = true, DiscardsNewPerSubject = true });
        var (first, offset) = (_stream.PublishInRun(6, "orders.a", "orders.a"), 0);
        Assert.True(first.TryReadAt(ref offset, 1, out var stored) && stored.ReplyTo.IsEmpty);
        Assert.Equal(RecordBatchError.None, first.Verify());
        Assert.Equal([new PublishVerdict(0, PublishRefusal.TooManyOfSubject)], VerdictCodec.Decode(_stream.PublishInRun(7, "orders.b").Verdicts.Span)!);
        Assert.Equal(1, _stream.PublishInRun(8, "orders.b").Count);
    }

    [Fact]
    public void RestOfARun_IsRefused_IfItsBeginningWentToAnotherLeader()
    {
        var (notes, stream) = (new RefusalNotes(), new object());
        _stream.Lead(Settings);
        notes.TakeMark(stream);
        var verdict = Assert.Single(VerdictCodec.Decode(_stream.PublishInRun(notes.TakeMark(stream), "orders.a").Verdicts.Span)!);
        Assert.True(RefusedPublish.IsOutOfTurn(verdict));

        notes.BeginRun();
        Assert.Equal((1, 1), (_stream.PublishInRun(notes.TakeMark(stream), "orders.a").Count, _stream.PublishInRun(notes.TakeMark(stream), "orders.b").Count));
    }

    /// <summary>They come again when there is room. Had a later one been taken, they would count as taken, too.</summary>
    [Fact]
    public void BehindAMessageWithoutRoom_NothingOfItsStreamIsTaken()
    {
        var origin = new StreamSource { Name = "OTHER" };
        _stream.Lead(Settings with { MaxMessagesPerSubject = 1, DiscardsNew = true, DiscardsNewPerSubject = true, Sources = [origin] });
        var verdicts = _stream.Bring(origin, "", ("orders.a", 1), ("orders.a", 2), ("orders.b", 3));
        Assert.Equal([new PublishVerdict(1, PublishRefusal.TooManyOfSubject), new PublishVerdict(2, PublishRefusal.TooManyOfSubject)], verdicts);
        Assert.Equal((1ul, 1ul), _stream.Stream.Sources.Find(origin));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AClientThatPublishesAMessageOfAnotherStream_DoesNotSayHowFarItIs(bool isLedByAnother)
    {
        var origin = new StreamSource { Name = "OTHER" };
        var settings = Settings with { Sources = [origin] };
        _stream.Lead(settings);
        _stream.Bring(origin, "", ("orders.a", 1));
        _stream.Publish(["orders.a"], Encoding.UTF8.GetString(SourceHeader.Write([], origin, 9, "a")));
        if (isLedByAnother)
        {
            _stream.Lead(settings);
        }

        Assert.Equal((1ul, 1ul), _stream.Stream.Sources.Find(origin));
    }

    [Fact]
    public void StreamThatBeganNearTheLastNumber_RefusesMessages()
    {
        _stream.Apply(new() { StartAt = new() { FirstSequence = ulong.MaxValue - 1 } });
        _stream.Lead(Settings);
        Assert.Equal([new PublishVerdict(0, PublishRefusal.TooManyMessages)], _stream.Publish(["orders.a"]));
    }

    [Fact]
    public void FullSubject_TakesARollup_ButNoLargerMessageBeyondTheBytes()
    {
        _stream.Lead(Settings with { MaxMessagesPerSubject = 1, DiscardsNew = true, DiscardsNewPerSubject = true, AllowsRollup = true, MaxBytes = 200 });
        _stream.Publish(["orders.a"]);
        Assert.Empty(_stream.Publish(["orders.a"], "NATS/1.0\r\nNats-Rollup: sub\r\n\r\n"));
        Assert.Equal(
            [new PublishVerdict(0, PublishRefusal.TooManyBytes)],
            _stream.Publish(["orders.a"], $"NATS/1.0\r\nNats-Rollup: sub\r\nA: {new string('x', 80)}\r\n\r\n"));
    }

    [Fact]
    public void RefusedMessages_TakeNoPlace()
    {
        _stream.Lead(Settings with { MaxMessagesPerSubject = 1, DiscardsNew = true, DiscardsNewPerSubject = true });
        var verdicts = _stream.Publish(["orders.a", "orders.a", "orders.b"]);
        Assert.Equal([new PublishVerdict(1, PublishRefusal.TooManyOfSubject)], verdicts);
        Assert.Equal([1, 2], _stream.Messages);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AnId_IsTakenOnceWithinTheWindow(bool isLedByAnother)
    {
        _stream.Publish(["orders.a"]);
        Assert.Empty(_stream.Publish(["orders.a"], id: "one", now: 2 * StreamFixture.Second));
        if (isLedByAnother)
        {
            _stream.Lead(Settings, now: 11 * StreamFixture.Second);
        }

        Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, 2)], _stream.Publish(["orders.b"], id: "one", now: 12 * StreamFixture.Second));
        Assert.Empty(_stream.Publish(["orders.b"], id: "one", now: 13 * StreamFixture.Second));
        Assert.Equal([1, 2, 3], _stream.Messages);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void TheIdOfAMessageThatIsGone_IsTakenOnceWithinTheWindow(bool isLedByAnother)
    {
        _stream.Publish(["orders.a"], id: "one", now: 2 * StreamFixture.Second);
        PurgeAll();
        if (isLedByAnother)
        {
            _stream.Lead(Settings, now: 11 * StreamFixture.Second);
        }

        _stream.Forget(now: 12 * StreamFixture.Second);
        Assert.True(_stream.HoldsTrimmed);
        Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, 1)], _stream.Publish(["orders.b"], id: "one", now: 12 * StreamFixture.Second));

        _stream.Forget(now: 13 * StreamFixture.Second);
        Assert.False(_stream.HoldsTrimmed);
        Assert.Empty(_stream.Publish(["orders.b"], id: "one", now: 13 * StreamFixture.Second));
    }

    [Theory]
    [InlineData("Nats-Expected-Last-Sequence: 2", null, 0)]
    [InlineData("Nats-Expected-Last-Sequence: 1", PublishRefusal.WrongLastSequence, 2)]
    [InlineData("Nats-Expected-Last-Subject-Sequence: 1", null, 0)]
    [InlineData("Nats-Expected-Last-Subject-Sequence: 0", PublishRefusal.WrongLastSequence, 1)]
    [InlineData("Nats-Expected-Last-Subject-Sequence: 2|Nats-Expected-Last-Subject-Sequence-Subject: orders.b", null, 0)]
    [InlineData("Nats-Expected-Last-Subject-Sequence: 1|Nats-Expected-Last-Subject-Sequence-Subject: orders.b", PublishRefusal.WrongLastSequence, 2)]
    [InlineData("Nats-Expected-Last-Subject-Sequence: 2|Nats-Expected-Last-Subject-Sequence-Subject: orders.*", null, 0)]
    [InlineData("Nats-Expected-Last-Subject-Sequence: 0|Nats-Expected-Last-Subject-Sequence-Subject: orders.c", null, 0)]
    [InlineData("Nats-Rollup: all", PublishRefusal.RollupNotAllowed, 0)]
    public void WhatAPublisherExpects_IsComparedWithWhatStandsBefore(string header, PublishRefusal? refusal, ulong sequence)
    {
        _stream.Publish(["orders.a", "orders.b"]);
        var verdicts = _stream.Publish(["orders.a"], headers: $"NATS/1.0\r\n{header.Replace("|", "\r\n", StringComparison.Ordinal)}\r\n\r\n");
        Assert.Equal(refusal is { } reason ? [new PublishVerdict(0, reason, sequence)] : [], verdicts);
    }

    /// <summary>The second of two publishes with the same expectation finds that the first has come, though both are in one batch.</summary>
    [Fact]
    public void TwoThatExpectTheSame_AreTakenOnce()
    {
        var verdicts = _stream.Publish(["orders.a", "orders.a"], headers: "NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: 0\r\n\r\n");
        Assert.Equal([new PublishVerdict(1, PublishRefusal.WrongLastSequence, 1)], verdicts);
    }

    [Theory]
    [InlineData("all", new ulong[] { 4 })]
    [InlineData("sub", new ulong[] { 2, 4 })]
    public void ARollup_TakesThePlaceOfWhatWasThere(string rollup, ulong[] left)
    {
        _stream.Lead(Settings with { AllowsRollup = true });
        _stream.Publish(["orders.a", "orders.b", "orders.a"]);
        _stream.Publish(["orders.a"], headers: $"NATS/1.0\r\nNats-Rollup: {rollup}\r\n\r\n");
        Assert.Equal(left, _stream.Messages);
    }

    [Theory]
    [InlineData("orders.a", 0, 0, 3, new ulong[] { 2, 5 })]
    [InlineData("orders.a", 4, 0, 2, new ulong[] { 2, 4, 5 })]
    [InlineData("orders.a", 0, 1, 2, new ulong[] { 2, 4, 5 })]
    [InlineData(">", 0, 2, 3, new ulong[] { 4, 5 })]
    [InlineData("orders.c", 0, 0, 0, new ulong[] { 1, 2, 3, 4, 5 })]
    public void Purge_TakesWhatAFilterFinds(string filter, ulong before, ulong keep, ulong count, ulong[] left)
    {
        _stream.Publish(["orders.a", "orders.b", "orders.a", "orders.a", "orders.b"]);
        Assert.Equal(count, _stream.Stream.Purge(new SubjectFilter(Encoding.UTF8.GetBytes(filter)), before, keep));
        _stream.ApplyRemoved();
        Assert.Equal(left, _stream.Messages);
        Assert.Equal(0UL, _stream.Stream.Purge(new SubjectFilter(Encoding.UTF8.GetBytes(filter)), before, keep));
    }

    [Fact]
    public void Purge_NeitherKeepsNorCountsWhatWasDeletedFromTheChannel()
    {
        _stream.Publish(["orders.a", "orders.a", "orders.a", "orders.a", "orders.a"]);
        var deleted = new RangeSet();
        deleted.Add(new(1, 1));
        deleted.Add(new(5, 5));
        Assert.Equal(1UL, _stream.Stream.Purge(SubjectFilter.All, before: 0, keep: 2, deleted));
        _stream.ApplyRemoved();
        Assert.Equal([3, 4, 5], _stream.Messages);
    }

    /// <summary>By the silo that leads when the limit is lowered, or by the next one if that did not come to it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void LowerLimitOfASubject_TakesItsOldestMessages(bool isLedByAnother)
    {
        _stream.Publish(["orders.a", "orders.b", "orders.a", "orders.a", "orders.c", "orders.c"]);
        Assert.False(_stream.Stream.MayHaveExcess);
        if (isLedByAnother)
        {
            _stream.Lead(Settings with { MaxMessagesPerSubject = 1 });
        }
        else
        {
            _stream.Stream.Settings = Settings with { MaxMessagesPerSubject = 1 };
        }

        Assert.True(_stream.Stream.MayHaveExcess);
        Assert.Equal(3UL, _stream.Stream.RemoveExcess());
        _stream.ApplyRemoved();
        Assert.Equal([2UL, 4, 6], _stream.Messages);
        Assert.False(_stream.Stream.MayHaveExcess);
    }

    private void PurgeAll()
    {
        _stream.Stream.Purge(SubjectFilter.All, before: 0, keep: 0);
        _stream.ApplyRemoved();
        Assert.Empty(_stream.Messages);
    }
}
