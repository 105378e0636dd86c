using Bayou.Gateway.Peers.Dialing;
using Xunit;

namespace Bayou.Unit.Gateway.Peers.Dialing;

public sealed class RedialTests
{
    private readonly HurriedTime _time = new();

    [Fact]
    public async Task Pauses_GrowUntilAnAttemptResetsThem_OrNamesItsOwn()
    {
        var verdicts = new Queue<NextDial>(
        [
            NextDial.AfterBackoff, NextDial.AfterBackoff, NextDial.AtOnce, new(Pause: TimeSpan.FromSeconds(30)), NextDial.AfterBackoff,
            new(ResetsBackoff: true), NextDial.Never, NextDial.AtOnce,
        ]);
        await Redial.RunAsync(() => Task.FromResult(verdicts.Dequeue()), TimeSpan.FromSeconds(1), _time, TestContext.Current.CancellationToken);
        Assert.Single(verdicts);
        Assert.Collection(
            _time.Pauses,
            static pause => Assert.InRange(pause, 50, 100),
            static pause => Assert.InRange(pause, 100, 200),
            static pause => Assert.InRange(pause, 30_000, 33_000),
            static pause => Assert.InRange(pause, 200, 400),
            static pause => Assert.InRange(pause, 50, 100));
    }

    [Fact]
    public async Task NamedPauses_Differ_SoThatTheServersOfALoopDoNotDialInStep()
    {
        var verdicts = new Queue<NextDial>([.. Enumerable.Repeat(new NextDial(Pause: TimeSpan.FromSeconds(30)), 20), NextDial.Never]);
        await Redial.RunAsync(() => Task.FromResult(verdicts.Dequeue()), TimeSpan.FromSeconds(1), _time, TestContext.Current.CancellationToken);
        Assert.NotEqual(_time.Pauses.Min(), _time.Pauses.Max());
    }

    [Fact]
    public async Task Stop_EndsAttemptsThatAskForNoPause()
    {
        var attempts = 0;
        await Redial.RunAsync(
            () => Task.FromResult(++attempts < 5 ? NextDial.AtOnce : NextDial.Never), TimeSpan.FromSeconds(1), _time, new CancellationToken(canceled: true));
        Assert.Equal(1, attempts);
    }

    /// <summary>Notes the milliseconds of each timer, and fires it at once.</summary>
    private sealed class HurriedTime : TimeProvider
    {
        public List<double> Pauses { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Pauses.Add(dueTime.TotalMilliseconds);
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
