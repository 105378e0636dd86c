using System.Net;
using Bayou.TestKit;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary><c>websocket { }</c>, and <c>tls { handshake_first }</c>.</summary>
public sealed class WebSocketConfigTests(TestCertificates certificates) : IClassFixture<TestCertificates>
{
    private string Files => $"cert_file: '{certificates.CertificateFile("server")}', key_file: '{certificates.KeyFile("server")}'";

    [Fact]
    public void EveryKey_SetsItsOption()
    {
        var options = Options(
            $"websocket {{ listen: '127.0.0.1:8443', advertise: 'a:1', tls {{ {Files} }}, compression: true, same_origin: true, origins: [ 'https://a.test' ], "
                + "handshake_timeout: '3s', user_cookie: u, pass_cookie: p, token_cookie: t }").Gateway.WebSocket;
        Assert.Equal((IPAddress.Loopback, 8443, "a:1"), (options.Host, options.Port, options.Advertise));
        Assert.Equal(certificates.CertificateFile("server"), options.Tls!.CertificateFile);
        Assert.True(options is { Compression: true, SameOrigin: true, NoTls: false });
        Assert.Equal(["https://a.test"], options.AllowedOrigins);
        Assert.Equal((TimeSpan.FromSeconds(3), "u", "p", "t"), (options.HandshakeTimeout, options.UserCookie, options.PasswordCookie, options.TokenCookie));

        options = Options(
            "ws { port: 1, no_tls: true, ping_interval: '30s', headers { X-A: 'b c', X-N: '1' }, authorization { user: u, password: p, timeout: 3 } }")
            .Gateway.WebSocket;
        Assert.Equal(("u", "p", null), (options.User, options.Password, options.AuthToken));
        Assert.Equal((TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(30)), (options.AuthTimeout, options.PingInterval));
        Assert.Equal(["X-A: b c", "X-N: 1"], options.Headers.Select(static header => $"{header.Key}: {header.Value}"));
        Assert.Equal("t", Options("ws { port: 1, no_tls: true, authentication { token: t } }").Gateway.WebSocket.AuthToken);
        options = Options("ws { port: 1, no_tls: true, no_auth_user: ann }\nauthorization { users: [ { user: ann } ] }").Gateway.WebSocket;
        Assert.Equal("ann", options.NoAuthUser);
        Assert.True(Options($"ws {{ port: 1, tls {{ {Files}, verify_and_map: true }} }}").Gateway.WebSocket.Tls!.MapUsers);
    }

    [Fact]
    public void WithoutAPort_NothingElseCounts() => Assert.Null(Options("ws { same_origin: true }").Gateway.WebSocket.Port);

    [Theory]
    [InlineData("websocket { port: 8080 }", "websocket needs a tls block, or no_tls: true")]
    [InlineData("websocket { port: 4222, no_tls: true }", "port and websocket.port are both 4222")]
    [InlineData("websocket { port: 8080, no_tls: true, allowed_origins: [ 'a.test' ] }",
        "allowed_origins must be origins such as \"https://www.example.com\", not \"a.test\"")]
    [InlineData("websocket { port: 8080, no_tls: true, authorization { password: b } }", "websocket.authorization needs a user for its password")]
    [InlineData("websocket { port: 8080, no_tls: true, authorization { token: '' } }", "password or token of websocket.authorization is empty")]
    [InlineData("websocket { port: 8080, no_tls: true, authorization { user: a, token: b } }", "websocket.authorization can have user or token, not both")]
    [InlineData("websocket { port: 8080, no_tls: true, authorization { user: a } }\nauthorization { users: [ { user: b } ] }",
        "websocket.authorization cannot have user or token beside the users of authorization or accounts")]
    [InlineData("websocket { port: 8080, no_tls: true, no_auth_user: a }", "websocket.no_auth_user must be a user of authorization or accounts, not \"a\"")]
    [InlineData("websocket { port: 8080, no_tls: true, jwt_cookie: a }", "websocket.jwt_cookie needs an operator")]
    [InlineData("websocket { port: 8080, no_tls: true, headers { Sec-WebSocket-Key: a } }", "headers cannot have Sec-WebSocket-Key")]
    [InlineData("websocket { port: 8080, no_tls: true, headers { 'X Y': a } }", "\"X Y\" cannot be the name of a header")]
    [InlineData("websocket { port: 8080, no_tls: true, headers { X: \"a\\r\\nB: c\" } }", "header X must be one line")]
    [InlineData("tls { handshake_first: soon }", "handshake_first must be true, false, auto or a duration")]
    public void WhatCannotWork_IsAnError(string text, string expected) => Assert.Contains(expected, LoadText(text).ErrorOutput, StringComparison.Ordinal);

    [Theory]
    [InlineData("true", -1.0)]
    [InlineData("on", -1.0)]
    [InlineData("false", null)]
    [InlineData("auto", 50.0)]
    [InlineData("'300ms'", 300.0)]
    [InlineData("'0s'", -1.0)]
    public void HandshakeFirst_HasManyForms(string value, double? milliseconds) =>
        Assert.Equal(milliseconds, Options($"tls {{ {Files}, first: {value} }}").Gateway.Tls!.HandshakeFirst?.TotalMilliseconds);
}
