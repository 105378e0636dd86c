using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Storage;
using Xunit;
using Record = Bayou.Records.Record;

namespace Bayou.Unit.Grains.Streams;

public sealed class CountersTests
{
    private const string Increment = "NATS/1.0\r\nNats-Incr: +1\r\n\r\n";
    private const string AtomicIncrement = "NATS/1.0\r\nNats-Incr: +1\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: 1\r\n\r\n";

    /// <summary>A source passes over the message of a broken counter, and waits at any other refusal.</summary>
    [Theory]
    [InlineData(Increment, true, 1, PublishRefusal.CounterBroken)]
    [InlineData(Increment, true, 3, PublishRefusal.Other)]
    [InlineData(Increment, false, 1, PublishRefusal.Other)]
    [InlineData(AtomicIncrement, true, 1, PublishRefusal.CounterBroken)]
    [InlineData(AtomicIncrement, true, 3, PublishRefusal.Other)]
    [InlineData(AtomicIncrement, false, 1, PublishRefusal.Other)]
    public void TotalThatCannotBeRead_IsBrokenOnlyIfNothingWillMendIt(string headers, bool isDamaged, int replicas, PublishRefusal expected)
    {
        var settings = new StreamSettings { Name = "ORDERS", Subjects = ["orders.>"], IsCounter = true, Replicas = replicas };
        using var stream = new StreamFixture(settings);
        stream.Publish(["orders.a"], Increment);
        var tail = stream.Lead(settings).Stream!;
        tail.Messages = new UnreadableMessages(tail.Messages, isDamaged ? new StorageCorruptException("segment", 0, "wrong checksum") : new AwayException());

        Assert.Equal(expected, Assert.Single(stream.Publish(["orders.a"], headers)).Reason);
        Assert.Equal(PublishRefusal.None, Assert.Single(stream.Publish(["orders.b"], headers)).Reason);
        Assert.Equal([1, 2], stream.Messages);
    }

    private sealed class AwayException() : UnreadableException("The store is out of reach.");

    private sealed class UnreadableMessages(ITailMessages inner, UnreadableException failure) : ITailMessages
    {
        public RecordEncryption Encryption => inner.Encryption;

        public Action<StreamEvent> Report => inner.Report;

        public ulong NextSequence => inner.NextSequence;

        public bool IsMirror => inner.IsMirror;

        public bool Holds(ulong sequence) => inner.Holds(sequence);

        public ulong? NextHeld(ulong sequence) => inner.NextHeld(sequence);

        public bool TryRead(ulong sequence, out Record message) => throw failure;

        public long? FindNextTime(ulong schedule) => inner.FindNextTime(schedule);
    }
}
