using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Republishing;
using Bayou.Records;
using Bayou.Unit.Grains.Consumers;
using Xunit;
using Record = Bayou.Records.Record;

namespace Bayou.Unit.Grains.Republishing;

/// <summary>The republisher runs only when a test says so, and thus as late as it likes.</summary>
public sealed class RepublisherTests
{
    private readonly Listener _listener = new();

    [Fact]
    public async Task Messages_AreRepublishedInOrder_EachUnderTheSettingsOfItsTime_AlthoughTheyAreGone()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await EditAsync(fixture, "one.>");
        await fixture.PublishAsync("s.a", "s.b", "s.a");
        await EditAsync(fixture, destination: null);
        await fixture.PublishAsync("s.a");
        await EditAsync(fixture, "two.>");
        await fixture.PublishAsync("s.a");
        await fixture.RemoveAsync(5, "trimmed");

        await fixture.Channel.Replica.QueryAsync(static () => true);
        new Republisher(fixture.Channel.Republishing!, [_listener]).PublishWaiting();
        Assert.Equal(["one.a 1 0", "one.b 2 0", "one.a 3 1", "two.a 5 4"], _listener.Heard);
    }

    /// <summary>The queue does not ask who leads. The term of a batch says who has proposed it.</summary>
    [Fact]
    public async Task ProposedMessages_FallDueIfTheyAreStored_AndNotIfAnotherLeaderTakesTheirPlace()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (queue, stream) = (new RepublishQueue(), fixture.Channel.Stream!);
        foreach (var sequence in (ulong[])[1, 2, 9])
        {
            queue.Add(term: 1, sequence, previous: 0, stream);
        }

        queue.OnApplied(fixture.Channel, Batch(1, term: 1));
        queue.OnApplied(fixture.Channel, Batch(2, term: 2));
        queue.Add(term: 3, 3, previous: 0, stream);
        queue.OnApplied(fixture.Channel, Batch(3, term: 3));
        Assert.Equal([1, 3], queue.Applied.Select(static due => Assert.Single(due.Messages).Sequence));
    }

    [Fact]
    public async Task LaneThatIsFarBehind_ReadsFromTheStream_AndCountsWhatItCannotRepublish()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.2");
        await fixture.PublishAsync("s.3", "s.4");
        await fixture.RemoveAsync(2, "trimmed");
        var (lane, stream) = (new RepublishLane(maxBytes: 1, maxMessages: 3), With(fixture.Channel.Stream!, "again.>"));
        foreach (var sequence in (ulong[])[1, 2, 3, 4])
        {
            lane.Add(new DueBatch(fixture.Channel, stream, [(sequence, 0)], Batch(sequence, term: 1)));
        }

        new Republisher(lane, [_listener]).PublishWaiting();
        Assert.Equal(["again.held 1 0", "again.3 3 0"], _listener.Heard);
        Assert.Equal(2, fixture.Host.Registry.Events.SetAsideCount);
    }

    private static StreamSettings With(StreamSettings stream, string? destination) =>
        stream with { Republish = destination is null ? null : new StreamRepublish(new SubjectMapping("s.>", destination), HasHeadersOnly: false) };

    private static Task<bool> EditAsync(ConsumerFixture fixture, string? destination) => fixture.Channel.Replica.QueryAsync(() =>
    {
        fixture.Channel.Follow(With(fixture.Channel.Stream!, destination));
        return true;
    });

    private static RecordBatch Batch(ulong sequence, ulong term)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of("s.held"u8, [], [], [], []));
        var bytes = builder.Build(producerId: 0, batchNumber: 0);
        RecordBatchStamp.Apply(bytes, sequence, 1, term, accountedBytes: 0);
        return LoggedBatch.Read(bytes);
    }

    private sealed class Listener : IReceiverProtocol
    {
        public List<string> Heard { get; } = [];

        public int Number => 1;

        public IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox) => throw new NotSupportedException();

        public void Republish(StreamSettings stream, ReadOnlySpan<byte> subject, in Record message, ulong previous) =>
            Heard.Add($"{Encoding.UTF8.GetString(subject)} {message.Sequence} {previous}");
    }
}
