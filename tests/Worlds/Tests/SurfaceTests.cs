using Bayou.Worlds.Surface;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>The list of the server's surface, and its excuses. <c>run --surface</c> checks that worlds use all the rest.</summary>
public sealed class SurfaceTests
{
    [Theory]
    [InlineData("setting leafnodes.remotes.forward.subjects", "key leafnodes\tremotes\tforward\tsubjects")]
    [InlineData("setting accounts.users.user", "key accounts\tSHOP\tusers\tusername")]
    [InlineData("metadata bayou.order_by", "metadata bayou.order_by")]
    [InlineData("subject $JS.API.STREAM.MSG.GET", "subject $JS.API.STREAM.MSG.GET.ORDERS")]
    [InlineData("subject $JS.API.META.LEADER.STEPDOWN", "subject $JS.API.META.LEADER.STEPDOWN")]
    [InlineData("subject $SYS.REQ.SERVER.*.VARZ", "subject $SYS.REQ.SERVER.PING.VARZ")]
    [InlineData("subject $SYS.REQ.ACCOUNT.*.CONNS", "subject $SYS.REQ.ACCOUNT.SHOP.CONNS")]
    [InlineData("subject $SYS.REQ.USER.INFO", "subject $SYS.REQ.USER.INFO")]
    [InlineData("header Nats-Expected-Stream", "header Nats-Expected-Stream")]
    [InlineData("packet NATS Publish", "packet NATS HPUB")]
    [InlineData("packet MQTT PubRel", "packet MQTT PubRel")]
    [InlineData("packet STAN _STAN.subclose", "subject _STAN.subclose.east")]
    [InlineData("operation /bayou/streams/purge", "subject $JS.API.BAYOU.streams.purge")]
    public void Part_IsUndrawnUntilAWorldUsesIt(string name, string used)
    {
        var check = new SurfaceCheck();
        Assert.Contains(name, check.Undrawn);

        check.Add([used]);

        Assert.DoesNotContain(name, check.Undrawn);
        Assert.Equal(check.Total - 1, check.Undrawn.Count());
    }

    [Fact]
    public void EveryExcuse_HasAReasonAndNamesSomething()
    {
        var surface = ServerSurface.Read();

        Assert.All(SurfaceCheck.Excuses, excuse =>
        {
            Assert.NotEmpty(excuse.Reason);
            Assert.Contains(surface, item => SurfaceCheck.Covers(excuse.Pattern, item.Name));
        });
    }
}
