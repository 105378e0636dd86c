using System.Text;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Unit.Gateway.Peers.Uplinks;

public sealed class UplinkConnectTests
{
    private static readonly UplinkOptions Options = new() { User = "u", Password = "p", Token = "t" };

    /// <summary>The common clients read URLs in the same way.</summary>
    [Theory]
    [InlineData("nats://a", "\"user\":\"u\",\"pass\":\"p\"}")]
    [InlineData("nats://x:y%40@a", "\"user\":\"x\",\"pass\":\"y@\"}")]
    [InlineData("nats://x@a", "\"auth_token\":\"x\"}")]
    public void Url_SaysWhoLogsIn_BeforeTheOptions(string url, string expected)
    {
        Assert.True(RouteUrl.TryParse(url, out var parsed));
        Assert.EndsWith(expected, Encoding.UTF8.GetString(UplinkConnect.For(parsed, Options).ToLine()).TrimEnd(), StringComparison.Ordinal);
    }

    /// <summary>A server without users draws no nonce, and one that is alone names no others.</summary>
    [Fact]
    public void WhatAnInfoDoesNotSay_HasItsDefault()
    {
        var info = UplinkInfo.Read("{}"u8);
        Assert.Equal(("", int.MaxValue, ""), (info.ServerId, info.MaxPayloadBytes, info.Nonce));
        Assert.Empty(info.Others);
    }

    [Fact]
    public void Token_IsForWhoHasNoUser()
    {
        Assert.Equal("t", UplinkConnect.For(new RouteUrl("a", 1), Options with { User = "" }).Token);
        Assert.Null(UplinkConnect.For(new RouteUrl("a", 1), new UplinkOptions()).Token);
    }
}
