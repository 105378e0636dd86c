using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Worlds.Simulated.Grains;
using Orleans.Serialization.Invocation;
using Orleans.Storage;
using Xunit;
using static Bayou.Worlds.Tests.Grains.GrainRig;

namespace Bayou.Worlds.Tests.Grains;

/// <summary>Simulated Orleans without faults: turns, copies, and the life of an activation.</summary>
public sealed class GrainTurnTests : IDisposable
{
    private readonly GrainRig _rig = new(silos: 2);

    private SimulatedSilo First => _rig.Silos[0];

    private SimulatedSilo Second => _rig.Silos[1];

    private string Story => string.Join(", ", _rig.Story);

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void CallsOfAGrain_RunOneAtATime_ButForThoseThatInterleave()
    {
        var grain = First.Grains.GetGrain<IPlainProbe>(_rig.Place(First));
        _rig.Run(First, _ => Task.WhenAll(grain.WorkAsync("a", Seconds(2)), grain.WorkAsync("b", Seconds(1)), grain.InterleaveAsync("c", Seconds(1))));
        Assert.Equal("+a, +c, -c, -a, +b, -b", Story);
    }

    [Fact]
    public void CallsThatOnlyRead_RunTogether_AndNotBesideOthers()
    {
        var grain = First.Grains.GetGrain<IPlainProbe>(_rig.Place(First));
        _rig.Run(First, _ => Task.WhenAll(grain.ReadAsync("a", Seconds(2)), grain.WorkAsync("b", Seconds(1)), grain.ReadAsync("c", Seconds(1))));
        Assert.Equal("+a, +c, -c, -a, +b, -b", Story);
    }

    [Fact]
    public void CallsOfAReentrantGrain_RunTogether()
    {
        var silo = _rig.StartSilo("alone", table: null);
        var grain = silo.Grains.GetGrain<IReentrantProbe>("key");
        _rig.Run(silo, _ => Task.WhenAll(grain.WorkAsync("a", Seconds(2)), grain.WorkAsync("b", Seconds(1))));
        Assert.Equal("up on alone, +a, +b, -b, -a", Story);
    }

    [Fact]
    public void StatelessWorkers_RunOnTheCallersSilo_UpToTheirNumber()
    {
        var grain = Second.Grains.GetGrain<IWorkerProbe>("key");
        _rig.Run(Second, _ => Task.WhenAll(grain.WorkAsync("a", Seconds(1)), grain.WorkAsync("b", Seconds(3)), grain.WorkAsync("c", Seconds(1))));
        Assert.Equal("up on s1, up on s1, +a, +b, -a, +c, -c, -b", Story);
    }

    [Fact]
    public void OneWayCall_ReturnsBeforeItRuns()
    {
        var key = _rig.Place(Second);
        _rig.Run(First, grains => grains.GetGrain<IPlainProbe>(key).TellAsync("a", Seconds(1)));
        Assert.Empty(Story);
        _rig.Pass(2);
        Assert.Equal("+a, -a", Story);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void Arguments_AreCopied_AndImmutableOnesSharedWithinASilo(int silo, bool isShared)
    {
        var key = _rig.Place(_rig.Silos[silo]);
        var sent = new Parcel([7], new BatchBytes(new byte[] { 1, 2 }));
        var echo = _rig.Ask(First, grains => grains.GetGrain<IPlainProbe>(key).EchoAsync(sent));
        Assert.Equal([7], sent.Numbers);
        Assert.Equal([7, 0], echo.Numbers);
        Assert.Equal([1, 2], echo.Bytes.Bytes.ToArray());
        Assert.Equal(isShared, ReferenceEquals(sent.Bytes, echo.Bytes));
    }

    [Fact]
    public void ExceptionOfTheServer_ArrivesWithItsFields()
    {
        var key = _rig.Place(Second);
        Assert.True(Assert.Throws<LeaderMovedException>(() => _rig.Run(First, grains => grains.GetGrain<IPlainProbe>(key).FailAsync())).IsAbsent);
    }

    [Fact]
    public void RequestContext_GoesWithItsOwnCallOnly()
    {
        var grain = First.Grains.GetGrain<IPlainProbe>(_rig.Place(First));
        Assert.Equal("value", _rig.Ask(First, async _ =>
        {
            RequestContext.Set("key", "value");
            return await grain.ReadContextAsync("key");
        }));
        Assert.Null(_rig.Ask(First, _ => grain.ReadContextAsync("key")));
    }

    [Fact]
    public void FirstCallsFromTwoSilos_MeetOneActivation()
    {
        for (var number = 0; number < 30; number++)
        {
            var calls = _rig.Silos.ConvertAll(silo => _rig.Begin(silo, grains => grains.GetGrain<IPlainProbe>($"k{number}").LocateAsync()));
            var place = Assert.Single(calls.Select(call => _rig.Finish(call).GetAwaiter().GetResult()).Distinct());
            Assert.Equal($"up on {place}", Story);
            _rig.Story.Clear();
        }
    }

    [Fact]
    public void GrainThatMoves_TakesItsWaitingCallsAlong()
    {
        var grain = First.Grains.GetGrain<IPlainProbe>(_rig.Place(First));
        _rig.Run(First, _ => Task.WhenAll(grain.InterleaveAsync("a", Seconds(1)), grain.MoveAsync(Second.Address), grain.WorkAsync("b", Seconds(1))));
        Assert.Equal("+a, -a, down on s0, up on s1, +b, -b", Story);
    }

    [Fact]
    public void CallsBehindADeactivation_GoToANewActivation()
    {
        var silo = _rig.StartSilo("alone", table: null);
        var grain = silo.Grains.GetGrain<IPlainProbe>("key");
        _rig.Run(silo, _ => Task.WhenAll(grain.EndAsync(), grain.WorkAsync("a", Seconds(1))));
        Assert.Equal("up on alone, down on alone, up on alone, +a, -a", Story);
    }

    [Theory]
    [InlineData(0, 10)]
    [InlineData(60, 60)]
    public void IdleGrain_IsCollected_NotBeforeItsDelay(int delay, int life)
    {
        var key = _rig.Place(First);
        _rig.Run(First, grains => grains.GetGrain<IPlainProbe>(key).StayAsync(Seconds(delay)));
        _rig.Pass(life - 0.1);
        Assert.Empty(Story);
        _rig.Pass(5.2);
        Assert.Equal("down on s0", Story);
    }

    [Theory]
    [InlineData(false, "tick, tick, down on s0")]
    [InlineData(true, "tick, tick, tick, tick")]
    public void Timer_TicksWhileItsGrainLives(bool keepsAlive, string expected)
    {
        var key = _rig.Place(First);
        _rig.Run(First, grains => grains.GetGrain<IPlainProbe>(key).TickAsync(Seconds(6), keepsAlive));
        _rig.Pass(25);
        Assert.Equal(expected, Story);
    }

    [Fact]
    public void State_OutlivesItsActivation_WhichEndsAtAConflict()
    {
        var counter = First.Grains.GetGrain<ICounter>("key");
        Assert.Equal(1, _rig.Ask(First, _ => counter.AddAsync()));
        _rig.Row.Version++;
        Assert.Throws<InconsistentStateException>(() => _rig.Ask(First, _ => counter.AddAsync()));
        Assert.Equal(2, _rig.Ask(First, _ => counter.AddAsync()));
    }

    [Fact]
    public void StateThatCannotBeRead_FailsTheCall_AndNotTheNext()
    {
        var counter = First.Grains.GetGrain<ICounter>("key");
        _rig.Run(First, _ => counter.AddAsync());
        _rig.Pass(20);
        _rig.Row.IsAway = true;
        Assert.IsType<IOException>(Assert.Throws<OrleansException>(() => _rig.Ask(First, _ => counter.AddAsync())).InnerException);
        _rig.Row.IsAway = false;
        Assert.Equal(2, _rig.Ask(First, _ => counter.AddAsync()));
    }

    [Fact]
    public void EachTypeOfAnswerOfTheServer_CrossesTheWire()
    {
        var answers = typeof(IChannelGrain).Assembly.GetTypes().Where(OrleansParts.IsGrainInterface).SelectMany(static type => type.GetMethods())
            .SelectMany(static method => method.ReturnType.GenericTypeArguments).Select(static type => typeof(Response<>).MakeGenericType(type)).ToList();
        Assert.NotEmpty(answers);
        Assert.All(answers, type => Assert.IsType(type, OrleansParts.Deserialize<Response>(OrleansParts.Serialize(Activator.CreateInstance(type)!), First)));
    }

    [Fact]
    public void GrainsOfTheServer_HaveTheirStoredNames()
    {
        Assert.Equal("channel/a", First.Grains.GetGrain<Bayou.Grains.Interfaces.Streams.IStreamGrain>("a").GetGrainId().ToString());
        Assert.Equal("encryption/0", First.Grains.GetGrain<IEncryptionGrain>(0).GetGrainId().ToString());
    }
}
