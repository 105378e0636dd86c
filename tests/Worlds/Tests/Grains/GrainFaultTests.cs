using Bayou.Worlds.Simulated.Grains;
using Xunit;
using static Bayou.Worlds.Tests.Grains.GrainRig;

namespace Bayou.Worlds.Tests.Grains;

/// <summary>Simulated Orleans where silos and clients die, pause or are cut off.</summary>
public sealed class GrainFaultTests : IDisposable
{
    private readonly GrainRig _rig = new(silos: 3);

    private SimulatedSilo First => _rig.Silos[0];

    private SimulatedSilo Second => _rig.Silos[1];

    private string Story => string.Join(", ", _rig.Story);

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void CallToAnEndedProcess_IsRejected_UntilItsSiloIsDeclaredDead()
    {
        var grain = First.Grains.GetGrain<IPlainProbe>(_rig.Place(Second));
        Second.Process.End();
        Assert.Throws<OrleansMessageRejectionException>(() => _rig.Ask(First, _ => grain.LocateAsync()));
        DeclareDead(Second);
        Assert.NotEqual("s1", _rig.Ask(First, _ => grain.LocateAsync()));
    }

    [Fact]
    public void OpenCall_FailsWhenItsSiloIsDeclaredDead_WhichThatSiloLearnsLater()
    {
        var key = _rig.Place(Second);
        Second.Process.Pause();
        var call = _rig.Begin(First, grains => grains.GetGrain<IPlainProbe>(key).LocateAsync());
        DeclareDead(Second);
        Assert.IsType<SiloUnavailableException>(call.Exception?.InnerException);
        Second.Process.Resume();
        _rig.Pass(5);
        Assert.Equal("s1 is dead", Story);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void CallToAMuteSilo_TimesOut_AndRunsWhenThatIsBack(bool isCut)
    {
        var key = _rig.Place(Second);
        if (isCut)
        {
            _rig.CutOff.Add(Second.Machine);
        }
        else
        {
            Second.Process.Pause();
        }

        var begun = _rig.Loop.Now;
        Assert.Throws<TimeoutException>(() => _rig.Run(First, grains => grains.GetGrain<IPlainProbe>(key).HurryAsync("a", Seconds(0))));
        Assert.InRange(_rig.Loop.Now - begun, Seconds(2), Seconds(3));
        Assert.Empty(Story);
        _rig.CutOff.Clear();
        Second.Process.Resume();
        _rig.Pass(1);
        Assert.Equal("+a, -a", Story);
    }

    [Fact]
    public void CallThatExpiresWhileItWaitsForItsTurn_DoesNotRun()
    {
        var grain = First.Grains.GetGrain<IPlainProbe>(_rig.Place(First));
        Assert.Throws<TimeoutException>(() => _rig.Run(First, _ => Task.WhenAll(grain.WorkAsync("a", Seconds(5)), grain.HurryAsync("b", Seconds(0)))));
        _rig.Pass(1);
        Assert.Equal("+a, -a", Story);
    }

    [Fact]
    public void Activation_EndsWithTheOwnerOfItsEntry()
    {
        _rig.Place(First, owner: Second);
        Second.Process.End();
        DeclareDead(Second);
        Assert.Equal("down on s0", Story);
    }

    [Fact]
    public void SiloThatStops_FinishesItsCalls_AndIsKnownToBeDead()
    {
        var grain = First.Grains.GetGrain<IPlainProbe>(_rig.Place(Second));
        var call = _rig.Begin(First, _ => grain.WorkAsync("a", Seconds(2)));
        _rig.Pass(1);
        _rig.Run(Second, _ => Second.StopAsync(CancellationToken.None));
        Assert.True(call.IsCompletedSuccessfully);
        Assert.Equal("+a, -a, down on s1", Story);
        Assert.Equal(SiloStatus.Dead, First.Membership.CurrentSnapshot.GetSiloStatus(Second.Address));
        Assert.Throws<SiloUnavailableException>(() => _rig.Ask(Second, grains => grains.GetGrain<IPlainProbe>("key").LocateAsync()));
    }

    [Fact]
    public void SilosOfAnotherTable_HaveGrainsOfTheirOwn()
    {
        var key = _rig.Place(First);
        Assert.Equal("other", _rig.Ask(_rig.StartSilo("other", new MemoryMembership()), grains => grains.GetGrain<IPlainProbe>(key).LocateAsync()));
    }

    [Fact]
    public void ObserverOfAClient_IsCalledInItsProcess_AndGivenUpAMinuteAfterItsEnd()
    {
        var key = _rig.Place(Second);
        var client = _rig.StartClient();
        var observer = client.Grains.CreateObjectReference<IProbeObserver>(new Observer(() => _rig.Loop.Running!.Name));
        Assert.Equal("client", _rig.Ask(client, grains => grains.GetGrain<IPlainProbe>(key).NotifyAsync(observer)));
        client.Process.End();
        Assert.Throws<TimeoutException>(() => _rig.Ask(First, grains => grains.GetGrain<IPlainProbe>(key).NotifyAsync(observer)));
        _rig.Pass(60);
        Assert.Throws<ClientNotAvailableException>(() => _rig.Ask(First, grains => grains.GetGrain<IPlainProbe>(key).NotifyAsync(observer)));
    }

    [Fact]
    public void CallOfAClient_TimesOutWithTheSiloThatItWentThrough()
    {
        var key = _rig.Place(Second);
        var client = _rig.StartClient();
        var call = _rig.Begin(client, grains => grains.GetGrain<IPlainProbe>(key).WorkAsync("a", Seconds(2)));
        _rig.Pass(1);
        First.Process.End();
        Assert.IsType<TimeoutException>(_rig.Finish(call).Exception?.InnerException);
        Assert.StartsWith("+a, -a", Story, StringComparison.Ordinal);
    }

    [Fact]
    public void Faults_LoseRefuseAndReorderCalls_ButRepeatNone()
    {
        var outcomes = CallUnderFaults(_rig);
        var run = _rig.Story.Where(static line => line[0] == '+').Select(static line => int.Parse(line[1..])).ToList();
        Assert.Distinct(run);
        Assert.NotEqual(run.Order(), run);
        Assert.Equal(
            ["SiloUnavailableException False", "SiloUnavailableException True", "TimeoutException False", "TimeoutException True", "done True"],
            outcomes.Select((outcome, number) => $"{outcome} {run.Contains(number)}").Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void SameSeed_GivesTheSameRun()
    {
        using var again = new GrainRig(silos: 3);
        using var other = new GrainRig(silos: 3, seed: 2);
        var outcomes = CallUnderFaults(_rig);
        Assert.Equal(outcomes, CallUnderFaults(again));
        Assert.Equal((_rig.Loop.Trace.Hash, _rig.Loop.EventCount), (again.Loop.Trace.Hash, again.Loop.EventCount));
        Assert.NotEqual(outcomes, CallUnderFaults(other));
    }

    private static List<string> CallUnderFaults(GrainRig rig)
    {
        var grain = rig.Silos[0].Grains.GetGrain<IPlainProbe>(rig.Place(rig.Silos[1]));
        rig.Orleans.FaultRate = 0.3;
        var calls = Enumerable.Range(0, 200).Select(number => rig.Begin(rig.Silos[0], _ => grain.WorkAsync($"{number}", Seconds(0)))).ToList();
        return calls.ConvertAll(call => rig.Finish(call).Exception?.InnerException?.GetType().Name ?? "done");
    }

    private void DeclareDead(SimulatedSilo silo)
    {
        _rig.Run(_rig.Silos[2], _ => _rig.Silos[2].Membership.TryKill(silo.Address));
        _rig.Pass(0.1);
    }

    private sealed class Observer(Func<string> hear) : IProbeObserver
    {
        public Task<string> HearAsync() => Task.FromResult(hear());
    }
}
