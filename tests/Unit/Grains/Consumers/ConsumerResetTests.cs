using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>A reset goes back to messages that the consumer has long passed.</summary>
public sealed class ConsumerResetTests
{
    private static readonly ConsumerSettings Filtered = new() { Name = "c", Stream = "S", Protocol = 1, Filters = ["s.*"], MaxPending = 3, Address = "to" };

    /// <summary>So many messages follow that the list of matches drops those that were delivered.</summary>
    [Theory]
    [InlineData(StreamRetention.Limits, 1UL)]
    [InlineData(StreamRetention.WorkQueue, 0UL)]
    public async Task FilteredConsumerOfABusyStream_GetsItsMessagesAgain(StreamRetention retention, ulong sequence)
    {
        await using var fixture = await ConsumerFixture.StartAsync(retention);
        await fixture.CreateAsync(Filtered);
        await fixture.PublishAsync("s.a", "s.a", "s.a");
        await fixture.Inboxes["to"].ReceiveAsync(3);
        for (var i = 0; i < 7; i++)
        {
            await fixture.PublishAsync([.. Enumerable.Repeat("s.a", 10_000)]);
        }

        var reset = await fixture.Consumers.ResetAsync("c", sequence);

        Assert.Equal([1UL, 2, 3, 1, 2, 3], (await fixture.Inboxes["to"].ReceiveAsync(6)).Select(static arrival => arrival.Sequence));
        Assert.Equal(70_003UL, reset.Consumer!.PendingCount);
    }

    [Fact]
    public async Task ConsumerOfTheNewestMessages_GetsNoOlderOnes_AlsoUnderANewLeader()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.a", "s.b", "s.b", "s.b");
        var consumer = await fixture.CreateAsync(Filtered with { Start = ConsumerStart.LastPerSubject });
        await fixture.Inboxes["to"].ReceiveAsync(2);
        await consumer.ReportAsync();
        await fixture.LeadAsync();

        await fixture.Consumers.ResetAsync("c", sequence: 0);

        Assert.Equal([1UL, 4, 1, 4], (await fixture.Inboxes["to"].ReceiveAsync(4)).Select(static arrival => arrival.Sequence));
    }
}
