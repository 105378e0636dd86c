using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.WebSockets;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.WebSockets;

public sealed class UpgradeRulesTests
{
    [Theory]
    [InlineData(null, true, "", null)]
    [InlineData("https://shop.test", true, "", null)]
    [InlineData("https://SHOP.test:443", true, "", null)]
    [InlineData("http://shop.test", true, "", "not same origin")]
    [InlineData("https://shop.test:8443", true, "", "not same origin")]
    [InlineData("https://evil.test", true, "", "not same origin")]
    [InlineData("null", true, "", "it is no address")]
    [InlineData("https://evil.test", false, "", null)]
    [InlineData("https://a.test", false, "https://b.test https://a.test", null)]
    [InlineData("http://a.test", false, "https://b.test https://a.test", "not in the allowed list")]
    [InlineData("https://a.test.evil.test", false, "https://a.test", "not in the allowed list")]
    [InlineData("https://shop.test", true, "https://a.test", "not in the allowed list")]
    public void PagesOfOtherOrigins_AreKeptOut(string? origin, bool isSame, string allowed, string? reason)
    {
        var options = new WebSocketOptions { SameOrigin = isSame, AllowedOrigins = allowed.Split(' ', StringSplitOptions.RemoveEmptyEntries) };
        var refusal = UpgradeRules.Refuse(Request(origin is null ? "" : $"Origin: {origin}"), options, isEncrypted: true);
        Assert.Equal(reason is null ? null : new UpgradeRefusal(403, $"origin not allowed: {reason}"), refusal);
    }

    /// <summary>The example of RFC 6455, section 1.3.</summary>
    [Fact]
    public void Answer_ProvesThatTheRequestWasUnderstood() => Assert.EndsWith(
        "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\nX-Frame-Options: DENY\r\n\r\n",
        UpgradeRules.Accept(Request(""), isCompressed: false, new Dictionary<string, string> { ["X-Frame-Options"] = "DENY" }),
        StringComparison.Ordinal);

    [Theory]
    [InlineData("permessage-deflate; client_max_window_bits", true)]
    [InlineData("other, permessage-deflate", true)]
    [InlineData("permessage-deflate; server_max_window_bits=10", false)]
    [InlineData("permessage-deflate; server_max_window_bits=10, permessage-deflate", true)]
    [InlineData("", false)]
    public void Messages_AreCompressedWhereTheClientOffersIt(string offer, bool isCompressed) => Assert.Equal(
        isCompressed, UpgradeRules.IsCompressed(Request($"Sec-WebSocket-Extensions: {offer}"), new WebSocketOptions { Compression = true }));

    [Fact]
    public void Cookie_IsFoundAmongOthers()
    {
        var request = Request("Cookie: a=1; token=x=y; b=\"2\"");
        Assert.Equal(["x=y", "2", null, null], [request.Cookie("token"), request.Cookie("b"), request.Cookie("c"), request.Cookie(null)]);
    }

    private static UpgradeRequest Request(string header) => UpgradeRequest.TryParse(
        "GET / HTTP/1.1\r\nHost: shop.test\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
            + "Sec-WebSocket-Version: 13" + (header.Length > 0 ? "\r\n" + header : ""))!;
}
