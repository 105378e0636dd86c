using Bayou.Replication;
using Xunit;

namespace Bayou.Unit.Replication;

public sealed class CheckpointRequestsTests
{
    private readonly CheckpointRequests _requests = new();

    [Fact]
    public void SpaceToGiveBack_IsWorthACheckpointNowAndThen()
    {
        _requests.WantLater();
        Assert.True(TryTake(second: 0));
        _requests.WantLater();
        Assert.False(TryTake(second: 3));
        Assert.True(TryTake(second: 4));
        Assert.False(TryTake(second: 100));
    }

    [Fact]
    public void CheckpointThatCannotWait_GivesSpaceBackToo()
    {
        _requests.WantLater();
        Assert.True(TryTake(second: 0));
        _requests.WantLater();
        _requests.Want();
        Assert.False(TryTake(second: 1));
        Assert.True(TryTake(second: 2));
        Assert.False(TryTake(second: 100));
    }

    private bool TryTake(int second) => _requests.TryTake(TimeSpan.FromSeconds(second).Ticks);
}
