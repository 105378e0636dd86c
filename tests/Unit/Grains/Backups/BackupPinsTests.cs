using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Replicas;
using Bayou.Storage;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Backups;

/// <summary>The pins on one silo, and its pause.</summary>
public sealed class BackupPinsTests
{
    private const string Backup = "backup";

    [Fact]
    public async Task PinnedMessages_StayReadable_WhenTheyAreRemoved()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        using var pins = PinsOf(fixture, fixture.Time);
        await fixture.PublishAsync("s.1", "s.2", "s.3", "s.4");
        await fixture.RemoveAsync(3, "deleted");
        await PinAsync(fixture, pins);
        await fixture.PublishAsync("s.5");
        await fixture.RemoveAsync(4, "trimmed");
        var excerpt = await pins.ReadExcerptAsync(Backup, fixture.Channel.Group, after: 0);
        Assert.Equal([1UL, 2, 4], excerpt!.Messages.Select(static message => message.Sequence));
        Assert.False(pins.Release(Backup), "The last excerpt has not ended the pin.");
    }

    [Fact]
    public async Task Pin_Stays_WhenItsLastExcerptIsEndedEarly()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        using var pins = PinsOf(fixture, fixture.Time);
        await fixture.PublishAsync("s.1", "s.2");
        await PinAsync(fixture, pins);
        await fixture.RemoveAsync(2, "trimmed");
        await pins.ReadExcerptAsync(Backup, fixture.Channel.Group, after: 0, static read => read with { Messages = read.Messages[..1], Last = 1 });
        Assert.Equal(2UL, Assert.Single((await pins.ReadExcerptAsync(Backup, fixture.Channel.Group, after: 1))!.Messages).Sequence);
        Assert.Equal(0, pins.Count);
    }

    /// <summary>An atomic batch may be larger than an answer to another region or another server can be.</summary>
    [Fact]
    public async Task LargeBatch_IsReadInExcerptsOfTheUsualSize()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        using var pins = PinsOf(fixture, fixture.Time);
        await fixture.PublishAsync([.. Enumerable.Range(1, 2500).Select(static number => $"s.{number}")]);
        await fixture.RemoveAsync(1001, "deleted");
        await PinAsync(fixture, pins);
        List<ulong> read = [];
        for (var after = 0UL; pins.Count > 0;)
        {
            var excerpt = (await pins.ReadExcerptAsync(Backup, fixture.Channel.Group, after))!;
            Assert.InRange(excerpt.Messages.Length, 1, 1000);
            read.AddRange(excerpt.Messages.Select(static message => message.Sequence));
            after = excerpt.Last;
        }

        Assert.Equal(Enumerable.Range(1, 2500).Where(static number => number != 1001).Select(static number => (ulong)number), read);
    }

    [Fact]
    public async Task PinThatLacksMessagesOfItsState_CannotBeRead()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await using var shorter = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.2");
        await shorter.PublishAsync("s.1");
        var state = await fixture.Channel.QueryAsync(static machine => machine.Save());
        using var pin = new PinnedChannel("*S", state, new MessagesOf(shorter.Channel)) { AppliedIndex = 1, FirstSequence = 1, IdsSince = null };
        Assert.Throws<IOException>(() => pin.ReadExcerpt(after: 0));
    }

    [Fact]
    public async Task Pins_EndWithTheirHost()
    {
        BackupPins pins;
        await using (var fixture = await ConsumerFixture.StartAsync())
        {
            pins = fixture.Host.Pins;
            await PinAsync(fixture, pins);
            Assert.Equal(1, pins.Count);
        }

        Assert.Equal(0, pins.Count);
    }

    [Fact]
    public async Task Pin_EndsWhenItsBackupIsIdle()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var time = new FakeTimeProvider();
        using var pins = PinsOf(fixture, time);
        await PinAsync(fixture, pins);
        for (var i = 0; i < 3; i++)
        {
            time.Advance(TimeSpan.FromSeconds(110));
            Assert.NotNull(pins.FindState(Backup, fixture.Channel.Group));
        }

        time.Advance(TimeSpan.FromSeconds(130));
        Assert.Null(pins.FindState(Backup, fixture.Channel.Group));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Pause_MovesThePinUp_AndHoldsPublishersUntilItIsEndedOrRunsOut(bool isEnded)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var time = new FakeTimeProvider();
        using var pins = PinsOf(fixture, time);
        await PinAsync(fixture, pins);
        await fixture.PublishAsync("s.1");
        var replica = Assert.Single((await pins.PauseAsync(Backup, round: 1))!);
        Assert.Equal((true, replica.Term), (replica.HasMessages, replica.PinnedTerm));
        Assert.Null(await pins.PauseAsync("another", round: 1));

        var published = fixture.PublishAsync("s.2");
        time.Advance(isEnded ? TimeSpan.Zero : TimeSpan.FromMilliseconds(100));
        Assert.False(isEnded && published.IsCompleted);
        Assert.Equal(isEnded, pins.Resume(Backup, round: 1));
        await published;

        // Calls of that round that were held up on their way change nothing.
        await PinAsync(fixture, pins);
        Assert.Null(await pins.PauseAsync(Backup, round: 1));
        Assert.Equal(1UL, (await pins.ReadExcerptAsync(Backup, fixture.Channel.Group, after: 0))!.Last);
    }

    [Fact]
    public async Task Pause_EndsByTheClock_WhenItsTimerIsLate()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        using var pins = PinsOf(fixture, new BusyTime());
        await PinAsync(fixture, pins);
        await fixture.PublishAsync("s.1");
        Assert.Null(await pins.PauseAsync(Backup, round: 1));
        await fixture.PublishAsync("s.2");
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(150, true)]
    public async Task Pauses_ShareOneLimit_UnlessPublishersHadTheirTurnInBetween(int millisecondsBetween, bool lasts)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var time = new FakeTimeProvider();
        using var pins = PinsOf(fixture, time);
        Assert.True(await LastsAsync(Backup));
        time.Advance(TimeSpan.FromMilliseconds(millisecondsBetween));
        Assert.Equal(lasts, await LastsAsync("another"));

        async Task<bool> LastsAsync(string backup)
        {
            Assert.NotNull(await pins.PauseAsync(backup, round: 1));
            time.Advance(TimeSpan.FromMilliseconds(60));
            return pins.Resume(backup, round: 1);
        }
    }

    private static BackupPins PinsOf(ConsumerFixture fixture, TimeProvider time) =>
        new(fixture.Host.Services with { Time = time }, fixture.Host.Workers, fixture.Host.Registry);

    private static Task<bool> PinAsync(ConsumerFixture fixture, BackupPins pins) => fixture.Channel.QueryAsync(_ =>
    {
        pins.Pin(Backup, round: 1, fixture.Channel, hasStopped: false);
        return true;
    });

    /// <summary>A machine so busy that 100 ms pass between two looks at the clock, and no timer gets a thread.</summary>
    private sealed class BusyTime : FakeTimeProvider
    {
        private long _ticks;

        public override long GetTimestamp() => Interlocked.Add(ref _ticks, 100 * TimeSpan.TicksPerMillisecond);
    }

    private sealed class MessagesOf(ChannelReplica channel) : IPinnedMessages
    {
        public bool KeepsSpace => false;

        public IBatchReader OpenReader() => channel.OpenAt(first: 1, withTrimmed: false);

        public IBatchReader OpenTrimmed(long timestampNanoseconds) => OpenReader();

        public void Dispose()
        {
            // Nothing is pinned.
        }
    }
}
