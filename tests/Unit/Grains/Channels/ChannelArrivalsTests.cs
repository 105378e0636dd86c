using Bayou.Grains.ChannelReplicas;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

public sealed class ChannelArrivalsTests
{
    private readonly ChannelArrivals _arrivals = new();

    [Fact]
    public async Task WhoWaits_HearsOfTheNextGroupAndOfOneThatHeMissed()
    {
        var waiting = Wait(0);
        Assert.False(waiting.IsCompleted);
        _arrivals.Note(new GroupId(3));
        Assert.Equal(3ul, (await waiting).Value);
        Assert.Equal(3ul, (await Wait(2)).Value);
    }

    [Fact]
    public async Task ChangesWithoutANewGroup_DoNotEndTheWait()
    {
        _arrivals.Note(new GroupId(3));
        var waiting = Wait(3);
        _arrivals.Note(new GroupId(3));
        _arrivals.Note(new GroupId(2));
        Assert.False(waiting.IsCompleted);
        _arrivals.Note(new GroupId(4));
        Assert.Equal(4ul, (await waiting).Value);
    }

    private Task<GroupId> Wait(ulong known) => _arrivals.WaitForAsync(new GroupId(known), TestContext.Current.CancellationToken);
}
