using System.Text;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Unit.Gateway.Peers.Routes;
using Xunit;

namespace Bayou.Unit.Gateway.Stan;

/// <summary>Messages that name another channel than their subject. The conformance tests show the permissions of this server's clients.</summary>
public sealed class PublishRightsTests
{
    [Theory]
    [InlineData("_STAN.pub.c.orders", "orders", true)]
    [InlineData("_STAN.pub.c.orders.new", "orders.new", true)]
    [InlineData("_STAN.pub.c.orders", "secret", false)]
    [InlineData("_STAN.pub.c.orders", "rders", false)]
    [InlineData("_STAN.pub.c.orders", "orders.new", false)]
    public void FromAnotherServer_ItMustBeTheSubjectsOwn(string subject, string channel, bool isAllowed)
    {
        var message = new PublishedMessage { Subject = Encoding.UTF8.GetBytes(subject) };
        Assert.Equal(isAllowed, new PublishRights("_STAN.pub.c").Allow(message, Encoding.UTF8.GetBytes(channel)));
    }

    [Theory]
    [InlineData("""{"bayou":{},"bayou_channel_rights":true}""", false, true)]
    [InlineData("""{"bayou":{},"bayou_channel_rights":true}""", true, false)]
    [InlineData("""{"bayou":{}}""", false, false)]
    public void DelayedPublish_IsTakenOnlyFromARouteThatSaysItHasCheckedIt(string json, bool isForeign, bool isAllowed)
    {
        using var other = new FakeRoute(new SubjectRouter());
        Assert.Equal(ProtocolError.None, RouteInfo.TryRead(Encoding.UTF8.GetBytes(json), out var info));
        (other.Route.Remote, other.Route.IsForeign) = (info, isForeign);
        var message = new PublishedMessage { Publisher = other.Route, Subject = "_STAN.pub.c.secret/1ms"u8 };
        Assert.Equal(isAllowed, new PublishRights("_STAN.pub.c").Allow(message, "secret"u8));
    }
}
