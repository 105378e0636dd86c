using System.Reflection;
using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Backups;

/// <summary>The search for one moment on one silo, which has stream S. A second channel is deleted when its leader is asked.</summary>
public sealed class BackupMomentTests
{
    private static readonly TimeSpan SearchTime = TimeSpan.FromSeconds(20);

    private readonly HastyTime _time = new();

    [Fact]
    public async Task SearchWithoutAMoment_UsesItsTime_AndIsAFault()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var begun = _time.GetTimestamp();

        // A leader that pins nothing looks like one that has been replaced before each pause.
        var fixedList = await FixAsync(fixture, pin: static (_, _) => { }, hasStream: static () => true);
        Assert.InRange(_time.GetElapsedTime(begun).TotalSeconds, 20, 22);
        Assert.True(Assert.Single(fixedList.Remarks).IsFault);
        Assert.NotEmpty(Assert.Single(fixedList.Channels).Pin);
    }

    [Fact]
    public async Task StreamWhoseLeaderIsLate_IsTakenOnceItAnswers()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var fixedList = await FixAsync(
            fixture,
            (backup, round) => fixture.Host.Pins.Pin(backup, round > 1 ? round : throw new TimeoutException(), fixture.Channel, hasStopped: false),
            hasStream: static () => true);
        Assert.Empty(Assert.Single(fixedList.Channels).Absence);
    }

    [Fact]
    public async Task StreamThatIsDeletedRightAfterThePause_LeadsToAnotherRound()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1");
        var listCount = 0;
        await FixAsync(fixture, (backup, round) => fixture.Host.Pins.Pin(backup, round, fixture.Channel, hasStopped: false), () => ++listCount == 1);
        Assert.Equal(3, listCount);
    }

    [Fact]
    public async Task SearchThatFails_LeavesNoPin()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var pins = fixture.Host.Pins;
        await Assert.ThrowsAsync<TimeoutException>(
            () => FixAsync(fixture, (backup, round) => pins.Pin(backup, round, fixture.Channel, hasStopped: false), FailOncePinned));
        Assert.Equal(0, pins.Count);

        bool FailOncePinned() => pins.Count > 0 ? throw new TimeoutException() : true;
    }

    private Task<Generation> FixAsync(ConsumerFixture fixture, Action<string, int> pin, Func<bool> hasStream)
    {
        var (host, group, grains) = (fixture.Host, fixture.Channel.Group.Value, DispatchProxy.Create<IGrainFactory, Leaders>());
        ((Leaders)grains).Pin = (asked, backup, round) => asked != group ? Task.FromResult<string?>(null) : PinAsync(backup, round);
        var holders = new PinHolders(host, grains, silos: null!, new StreamingOptions(), _time);
        return new BackupMoment(host, grains, holders, _time, ListAsync, SearchTime).FixAsync();

        async Task<string?> PinAsync(string backup, int round)
        {
            var failure = await fixture.Channel.QueryAsync(_ => Record.Exception(() => pin(backup, round)));
            await Task.Yield();
            return failure is null ? host.Services.Peers.Current.OwnName : throw failure;
        }

        Task<Generation> ListAsync()
        {
            var listed = new Generation { Head = new BackupHead(), Channels = { new SavedChannel { Name = "deleted", Group = group + 1 } } };
            listed.Channels.Add(hasStream() ? [new SavedChannel { Name = "*S", Group = group }] : []);
            return Task.FromResult(listed);
        }
    }

    /// <summary>Stands for the grain factory and the grains of the channels.</summary>
    public class Leaders : DispatchProxy
    {
        internal Func<ulong, string, int, Task<string?>>? Pin { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name == nameof(IChannelGrain.PinAsync))
            {
                return Pin!((ulong)args![0]!, (string)args[1]!, (int)args[2]!);
            }

            var grain = (Leaders)Create(targetMethod.ReturnType, typeof(Leaders));
            grain.Pin = Pin;
            return grain;
        }
    }

    /// <summary>Lets the pauses between rounds pass at once. The longer limits of calls do not run out.</summary>
    private sealed class HastyTime : FakeTimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            if (dueTime > TimeSpan.Zero && dueTime < TimeSpan.FromSeconds(2))
            {
                Advance(dueTime);
            }

            return timer;
        }
    }
}
