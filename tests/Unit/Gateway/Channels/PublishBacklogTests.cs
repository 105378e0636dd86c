using Bayou.Gateway.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

public sealed class PublishBacklogTests
{
    private readonly LineLog _log = new();
    private readonly FakeTimeProvider _time = new();

    /// <summary>Each takes its share and leaves room for the next one.</summary>
    [Fact]
    public void ManyClientsThatUseTheirShares_StayBelowTheLimit()
    {
        const long Limit = 256 << 20;
        var backlog = new PublishBacklog(_time, _log, Limit);
        var used = 0L;
        for (var i = 0; i < 100; i++)
        {
            Assert.True(backlog.ShareBytes > 64 << 10);
            used += backlog.ShareBytes;
            backlog.Add(backlog.ShareBytes);
        }

        Assert.InRange(used, Limit / 2, Limit);
        backlog.Add(-used);
        Assert.Equal(Limit / 32, backlog.ShareBytes);
    }

    /// <summary>A read may bring something for several streams, each of which looks whether the client is too fast.</summary>
    [Fact]
    public void ClientThatIsHeldBackForSeveralStreams_GoesOnWhenAllIsStored()
    {
        var open = new OpenPublishes();
        open.Add(100);
        Assert.True(open.CompleteRead(limit: 10, out var first));
        Assert.True(open.CompleteRead(limit: 10, out var second));
        open.Remove(90, areRefused: false);
        Assert.False(first.IsCompleted);
        open.Remove(10, areRefused: false);
        Assert.True(first.IsCompleted && second.IsCompleted);
    }

    [Fact]
    public void RefusedPublishes_AreLoggedOnceAMinute()
    {
        var backlog = new PublishBacklog(_time, _log);
        var channel = new ChannelName("foo");
        backlog.CountInvalid();
        backlog.CountRefused(channel, 2, "reason");
        backlog.CountRefused(channel, 3, "reason");
        _time.Advance(TimeSpan.FromMinutes(1));
        backlog.CountRefused(channel, 4, "another");
        Assert.Equal(10, backlog.RefusedCount);
        Assert.Equal(
            [
                "Publishes to channel foo are refused: reason (3 in all since the last such line)",
                "Publishes to channel foo are refused: another (7 in all since the last such line)",
            ],
            _log.Lines);
    }
}
