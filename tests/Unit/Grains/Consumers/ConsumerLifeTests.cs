using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Consumers are made, changed and ended while other things happen. A race is run many times, and must end well in any order.</summary>
public sealed class ConsumerLifeTests
{
    private const int Rounds = 200;

    private static readonly ConsumerSettings Durable = new() { Name = "c", Stream = "S", Protocol = 1 };
    private static readonly ConsumerSettings Watcher = Durable with { Address = "to", Acks = ConsumerAcks.None, IsVolatile = true };

    [Fact]
    public async Task ConsumerThatIsAskedForWhileItIsMade_HasOneDelivery()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        for (var i = 0; i < Rounds; i++)
        {
            var creation = fixture.CreateAsync(Durable with { Name = $"c{i}" });
            ConsumerDelivery? found = null;
            while (found is null && !creation.IsFaulted)
            {
                found = await fixture.Consumers.FindAsync($"c{i}");
            }

            Assert.Same(await creation, found);
        }
    }

    [Fact]
    public async Task WatcherThatIsReplacedWhileItIsNoted_LeavesItsSuccessorAlone()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync([.. Enumerable.Repeat("s.1", 10_000)]);
        fixture.Inboxes["to"].Rest = 0;
        for (var i = 0; i < Rounds; i++)
        {
            await fixture.CreateAsync(Watcher with { Name = $"c{i}" });
            Assert.True(await fixture.Consumers.DeleteAsync($"c{i}"));
            await fixture.CreateAsync(Watcher with { Name = $"c{i}" });
        }

        await fixture.UntilAsync(() => fixture.Channel.QueryAsync(static machine => machine.Consumers.Count == Rounds));
        Assert.Equal(Rounds, fixture.Consumers.VolatileCount);
    }

    [Fact]
    public async Task LateExpiry_LeavesTheNextConsumerOfThatNameAlone()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var former = await fixture.CreateAsync(Durable);
        await fixture.Consumers.DeleteAsync("c");
        var next = await fixture.CreateAsync(Durable);
        for (var i = 0; i < Rounds; i++)
        {
            former.Abandoned();
            await fixture.PublishAsync("s.1");
        }

        Assert.Same(next, await fixture.Consumers.FindAsync("c"));
    }

    [Fact]
    public async Task NewInactiveThreshold_CountsFromTheUpdate()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var consumer = await fixture.CreateAsync(Durable);
        var abandoned = new TaskCompletionSource();
        consumer.Abandoned += () => abandoned.TrySetResult();
        fixture.Time.Advance(TimeSpan.FromHours(2));

        await fixture.Consumers.PutAsync(Durable with { InactiveThreshold = TimeSpan.FromHours(1), Config = [1] }, ConsumerIntent.Update);

        Assert.False(abandoned.Task.IsCompleted);
        fixture.Time.Advance(TimeSpan.FromHours(1));
        await fixture.UntilAsync(async () => await fixture.Consumers.FindAsync("c") is null);
    }

    /// <summary>The consumer's clock stands still, so a message that waits for any gap never comes.</summary>
    [Fact]
    public async Task MessageThatIsPublishedAfterAReplay_WaitsForNoGap()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.old");
        await fixture.CreateAsync(Durable with { Address = "to", IsPaced = true });
        await fixture.Inboxes["to"].ReceiveAsync(1);

        await fixture.PublishAsync("s.new");

        Assert.Equal([1UL, 2UL], (await fixture.Inboxes["to"].ReceiveAsync(2)).Select(static arrival => arrival.Sequence));
    }

    [Fact]
    public async Task UpdatedReaderOfAStreamOfInterest_KeepsItsPositionUnderANewLeader()
    {
        await using var fixture = await ConsumerFixture.StartAsync(StreamRetention.Interest);
        fixture.Inboxes["to"].Rest = 0;
        await fixture.CreateAsync(Watcher);
        await fixture.PublishAsync("s.1", "s.2", "s.3");
        await fixture.Consumers.PutAsync(Watcher with { Config = [1] }, ConsumerIntent.Update);
        await fixture.LeadAsync();
        Assert.Equal(3UL, Assert.Single(await fixture.Consumers.InspectAsync("c")).PendingCount);
    }

    [Fact]
    public async Task WatcherThatGetsADurableName_StaysInTheList()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.CreateAsync(Watcher);
        await fixture.Consumers.PutAsync(Watcher with { IsVolatile = false, Config = [1] }, ConsumerIntent.Update);
        Assert.Single(await fixture.Consumers.InspectAsync(name: null));
    }
}
