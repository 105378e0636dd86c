using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Storage.Subjects;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>A new leader takes publishes when it has read the ids of its stream, and reads the subjects meanwhile.</summary>
public sealed class EarlyTailTests : IDisposable
{
    private static readonly StreamSettings Settings = new() { Name = "ORDERS", Subjects = ["orders.>"], DuplicateWindow = TimeSpan.FromSeconds(10) };

    private static readonly Dictionary<string, StreamSettings> Kinds = new()
    {
        ["plain"] = Settings,
        ["limited"] = Settings with { MaxMessages = 5, DiscardsNew = true },
        ["bucket"] = Settings with { MaxMessagesPerSubject = 1, DiscardsNew = true, AllowsRollup = true },
        ["work queue"] = Settings with { Retention = StreamRetention.WorkQueue },
        ["limited bucket"] = Settings with { MaxMessagesPerSubject = 1, MaxBytes = 1000 },
        ["limited work queue"] = Settings with { Retention = StreamRetention.WorkQueue, MaxMessages = 5 },
        ["full subjects refuse"] = Settings with { MaxMessagesPerSubject = 1, DiscardsNew = true, DiscardsNewPerSubject = true },
        ["interest"] = Settings with { Retention = StreamRetention.Interest },
        ["republishing"] = Settings with { Republish = new StreamRepublish(new SubjectMapping(">", "again.>"), false) },
        ["sourcing"] = Settings with { Sources = [new StreamSource { Name = "OTHER" }] },
    };

    private readonly StreamFixture _stream = new(Settings);

    public void Dispose() => _stream.Dispose();

    [Theory]
    [InlineData("plain", "Nats-Expected-Last-Sequence: 4", true)]
    [InlineData("limited", "Nats-Expected-Last-Msg-Id: a", true)]
    [InlineData("bucket", "KV-Operation: DEL", true)]
    [InlineData("work queue", "A: b", true)]
    [InlineData("bucket", "Nats-Expected-Last-Subject-Sequence: 0", false)]
    [InlineData("bucket", "Nats-Rollup: sub", false)]
    [InlineData("limited bucket", "A: b", false)]
    [InlineData("limited work queue", "A: b", false)]
    [InlineData("full subjects refuse", "A: b", false)]
    [InlineData("interest", "A: b", false)]
    [InlineData("republishing", "A: b", false)]
    [InlineData("sourcing", "A: b", false)]
    public void Publish_WaitsOnlyIfSubjectsDecideAboutIt(string kind, string header, bool isAdmitted)
    {
        _stream.LeadEarly(Kinds[kind]);
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of("orders.a"u8, [], [], Encoding.UTF8.GetBytes($"NATS/1.0\r\n{header}\r\n\r\n"), []));
        Assert.Equal(isAdmitted, _stream.Tail.TakesEarly(LoggedBatch.Read(builder.Build(producerId: 1, batchNumber: 1))));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Publish_WaitsWhileLimitsWouldCountADeletedMessage(bool isApplied)
    {
        _stream.Publish(["orders.a", "orders.a"]);
        _stream.LeadEarly(Settings);
        if (isApplied)
        {
            _stream.Apply(new ChannelCommand { DeleteMessage = new DeleteMessage { Sequence = 2 } });
        }
        else
        {
            _stream.Tail.Deleting.Add(2);
        }

        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of("orders.a"u8, [], [], [], []));
        Assert.False(_stream.Tail.TakesEarly(LoggedBatch.Read(builder.Build(producerId: 1, batchNumber: 2))));
    }

    [Fact]
    public void Ids_CountBeforeAndAfterTheSubjectsAreRead()
    {
        _stream.Publish(["orders.a"], id: "old");
        var finishReading = _stream.LeadEarly(Settings);
        Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, 1)], _stream.Publish(["orders.a"], id: "old"));
        Assert.Empty(_stream.Publish(["orders.b"], "NATS/1.0\r\nNats-Expected-Last-Msg-Id: old\r\n\r\n", id: "early"));
        finishReading();
        Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, 2)], _stream.Publish(["orders.a"], id: "early"));
        Assert.Empty(_stream.Publish(["orders.b"], "NATS/1.0\r\nNats-Expected-Last-Msg-Id: early\r\nNats-Expected-Last-Subject-Sequence: 2\r\n\r\n"));
    }

    [Fact]
    public void IdsBehindManyMessagesWithoutOne_AreFound()
    {
        _stream.Publish(["orders.a"], id: "old");
        _stream.Publish([.. Enumerable.Repeat("orders.a", 10)]);
        _stream.LeadEarly(Settings, maxIds: 3);
        Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, 1)], _stream.Publish(["orders.a"], id: "old"));
    }

    [Fact]
    public void MessagesThatEarlyOnesReplace_GoWhenTheSubjectsAreRead()
    {
        _stream.Lead(Kinds["bucket"]);
        _stream.Publish(["orders.a", "orders.b"]);
        var finishReading = _stream.LeadEarly(Kinds["bucket"]);
        Assert.Empty(_stream.Publish(["orders.b", "orders.c", "orders.b"]));
        finishReading();
        Assert.True(_stream.Stream.MayHaveExcess);
        Assert.Equal(2ul, _stream.Stream.RemoveExcess());
        _stream.ApplyRemoved();
        Assert.Equal([1, 4, 5], _stream.Messages);
        var indexed = _stream.Stream.Subjects.MatchingMessages(SubjectFilter.All, ulong.MaxValue).Select(static message => message.Sequence);
        Assert.Equal([1ul, 4, 5], indexed.Order().ToArray());
        Assert.False(_stream.Stream.MayHaveExcess);
    }

    [Fact]
    public void DeletionOfAnEarlyMessage_DoesNotBringBackTheOneThatItReplaced()
    {
        _stream.Lead(Kinds["bucket"]);
        _stream.Publish(["orders.a", "orders.b"]);
        var finishReading = _stream.LeadEarly(Kinds["bucket"]);
        _stream.Publish(["orders.b"]);
        finishReading();
        Assert.True(_stream.Stream.Delete("orders.b"u8, 3, isErasure: false));
        _stream.Stream.RemoveExcess();
        _stream.ApplyRemoved();
        Assert.Equal([1], _stream.Messages);
    }

    [Fact]
    public void ManyIds_AreReadInTwoHalves_AndTheOldestGoFirst()
    {
        const int Count = 250_000;
        for (var first = 1; first <= Count; first += 10_000)
        {
            _stream.PublishIds(Enumerable.Range(first, 10_000));
        }

        _stream.LeadEarly(Settings, maxIds: Count - 10);
        var verdicts = _stream.PublishIds([.. Enumerable.Range(11, Count - 10).Where(static id => id % 25 < 2), 10, 12, 11]);
        Assert.All(verdicts, static verdict => Assert.Equal(PublishRefusal.Duplicate, verdict.Reason));
        Assert.Equal([.. Enumerable.Range(11, Count - 10).Where(static id => id % 25 < 2), 12], verdicts.Select(static verdict => (int)verdict.Sequence));
    }
}
