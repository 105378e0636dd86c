using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Unit.Gateway.Logins;

/// <summary>Logins that one kind of clients may use and the other not. The usual ones are compared with nats-server.</summary>
public sealed class ClientAuthenticatorsTests
{
    private static readonly WebSocketOptions WebSocket = new() { Port = 1, NoTls = true };

    /// <summary>Such a user has its certificate only, and one of the two listeners asks for none.</summary>
    [Theory]
    [InlineData(true, true, true, false)]
    [InlineData(false, true, true, false)]
    [InlineData(true, false, true, true)]
    [InlineData(false, true, false, true)]
    public void UserWithoutAPassword_IsRefusedWhereItsCertificateIsNotAskedFor(bool isWebSocket, bool mayConnectPlainly, bool mayUseWebSocket, bool isLetIn)
    {
        var mapped = new TlsOptions { MapUsers = true };
        var authenticators = new ClientAuthenticators(new GatewayOptions
        {
            Users = [new GatewayUser { Name = "ann", MayConnectPlainly = mayConnectPlainly, MayUseWebSocket = mayUseWebSocket }],
            Tls = isWebSocket ? mapped : null,
            WebSocket = isWebSocket ? WebSocket : WebSocket with { Tls = mapped },
        });
        var found = authenticators.For(isWebSocket).Find(new ConnectOptions { User = "ann", IsWebSocket = isWebSocket }, nonce: null);
        Assert.Equal(isLetIn, found?.IsTrue() ?? false);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void UserWhoseCertificateComesOverAWebSocket_IsRefusedByItsNameAlone(bool isLeaf)
    {
        var mapped = new TlsOptions { MapUsers = true };
        var user = new GatewayUser
        {
            Name = "ann", MayUseWebSocket = false, MayUseMqtt = false, MayBeLeaf = false, MayUseMqttOverWebSocket = !isLeaf, MayBeLeafOverWebSocket = isLeaf,
        };
        var authenticators = new ClientAuthenticators(new GatewayOptions
        {
            Users = [user],
            WebSocket = WebSocket with { Tls = new TlsOptions { VerifyClients = true } },
            Mqtt = new MqttOptions { Port = 2, Tls = isLeaf ? null : mapped },
            Leaves = new() { Port = 3, Tls = isLeaf ? mapped : null },
        });
        ConnectOptions[] ways = [new() { User = "ann" }, new() { User = "ann", IsWebSocket = true, MqttClient = "c" }];
        Assert.All(ways, connect => Assert.Null(authenticators.For(connect).Find(connect, nonce: null)));
    }

    /// <summary>Beside a system account alone clients need no credentials, unless the block asks for some.</summary>
    [Fact]
    public void LoginOfTheBlock_IsAskedForWhereOthersNeedNone()
    {
        var authenticators = new ClientAuthenticators(
            new GatewayOptions { Accounts = [new AccountOptions { Name = AccountNames.System }], WebSocket = WebSocket with { User = "ann", Password = "a" } });
        Assert.False(authenticators.For(isWebSocket: false).IsRequired);
        var asked = authenticators.For(isWebSocket: true);
        Assert.True(asked.IsAskedFor);
        Assert.Null(asked.Find(new ConnectOptions { IsWebSocket = true }, nonce: null));
        Assert.True(asked.Find(new ConnectOptions { IsWebSocket = true, User = "ann", Password = "a" }, nonce: null)!.IsTrue());
    }
}
