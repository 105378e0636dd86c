using System.Diagnostics;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Limits, credentials and timers, with values short enough to reach.</summary>
[Trait("Features", "F4")]
public sealed class LimitTests
{
    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task SubscriptionBeyondTheLimit_IsRefusedAndTheConnectionStays(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { MaxSubscriptions = 2 });
        using var client = await server.ConnectAsync();
        var answer = await client.RoundTripAsync("CONNECT {}\r\nSUB a 1\r\nSUB b 2\r\nSUB c 3\r\nUNSUB 1\r\nSUB c 3\r\nPUB c 1\r\nx\r\n");
        Assert.Equal("+OK\r\n+OK\r\n+OK\r\n-ERR 'maximum subscriptions exceeded'\r\n+OK\r\n+OK\r\n+OK\r\nMSG c 3 1\r\nx\r\n", answer);
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task ConnectionBeyondTheLimit_GetsInfoAndAnErrorAndCloses(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { MaxConnections = 1 });
        using var first = await server.ConnectAsync();
        await first.RoundTripAsync(RawClient.Quiet);
        using var second = await server.ConnectAsync();
        Assert.StartsWith("INFO {", second.Info, StringComparison.Ordinal);
        Assert.Equal("-ERR 'maximum connections exceeded'\r\n", await second.ReadToEndAsync());
        Assert.Equal("", await first.RoundTripAsync());
    }

    [Fact]
    public async Task ClientThatLeavesAndComesAgain_FindsItsPlaceFree()
    {
        await using var server = await TestServer.StartAsync(ServerKind.Gateway, new GatewayOptions { MaxConnections = 1 });
        for (var round = 0; round < 200; round++)
        {
            using var client = await server.ConnectAsync();
            Assert.Equal("", await client.RoundTripAsync(RawClient.Quiet));
        }
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task PayloadOverTheLimit_IsRefusedBeforeItIsSent(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { MaxPayloadBytes = 100 });
        using var client = await server.ConnectAsync();
        Assert.Contains("\"max_payload\":100,", client.Info, StringComparison.Ordinal);
        await client.SendAsync(RawClient.Quiet + "PUB a 101\r\n");
        Assert.Equal("-ERR 'Maximum Payload Violation'\r\n", await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task ControlLineAtTheLimit_PassesAndOneByteMoreDoesNot(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { MaxControlLineBytes = 64 });
        using var client = await server.ConnectAsync();
        Assert.Equal("+OK\r\n", await client.RoundTripAsync($"SUB {new string('a', 62)} 1\r\n"));
        await client.SendAsync($"SUB {new string('a', 63)} 1\r\n");
        Assert.Equal("-ERR 'maximum control line exceeded'\r\n", await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle, "{\"verbose\":false,\"user\":\"ann\",\"pass\":\"secret\"}", true)]
    [InlineData(ServerKind.Oracle, "{\"verbose\":false,\"user\":\"ann\",\"pass\":\"wrong\"}", false)]
    [InlineData(ServerKind.Oracle, "{\"verbose\":false}", false)]
    [InlineData(ServerKind.Gateway, "{\"verbose\":false,\"user\":\"ann\",\"pass\":\"secret\"}", true)]
    [InlineData(ServerKind.Gateway, "{\"verbose\":false,\"user\":\"ann\",\"pass\":\"wrong\"}", false)]
    [InlineData(ServerKind.Gateway, "{\"verbose\":false,\"user\":\"bob\",\"pass\":\"secret\"}", false)]
    [InlineData(ServerKind.Gateway, "{\"verbose\":false}", false)]
    [Trait("Features", "A1")]
    public async Task Password_OpensOrClosesTheDoor(ServerKind kind, string connect, bool isAccepted)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { User = "ann", Password = "secret" });
        await CheckDoorAsync(server, connect, isAccepted);
    }

    [Theory]
    [InlineData(ServerKind.Oracle, "secret", true)]
    [InlineData(ServerKind.Oracle, "wrong", false)]
    [InlineData(ServerKind.Gateway, "secret", true)]
    [InlineData(ServerKind.Gateway, "wrong", false)]
    [Trait("Features", "A1")]
    public async Task BcryptPassword_OpensOrClosesTheDoor(ServerKind kind, string password, bool isAccepted)
    {
        var hash = BCrypt.Net.BCrypt.HashPassword("secret", workFactor: 4);
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { User = "ann", Password = hash });
        await CheckDoorAsync(server, $"{{\"verbose\":false,\"user\":\"ann\",\"pass\":\"{password}\"}}", isAccepted);
    }

    [Theory]
    [InlineData(ServerKind.Oracle, "letmein", true)]
    [InlineData(ServerKind.Oracle, "wrong", false)]
    [InlineData(ServerKind.Gateway, "letmein", true)]
    [InlineData(ServerKind.Gateway, "wrong", false)]
    [Trait("Features", "A1")]
    public async Task Token_OpensOrClosesTheDoor(ServerKind kind, string token, bool isAccepted)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { AuthToken = "letmein" });
        await CheckDoorAsync(server, $"{{\"verbose\":false,\"auth_token\":\"{token}\"}}", isAccepted);
    }

    [Theory]
    [InlineData(ServerKind.Oracle, "PING\r\n")]
    [InlineData(ServerKind.Oracle, "SUB a 1\r\n")]
    [InlineData(ServerKind.Gateway, "PING\r\n")]
    [InlineData(ServerKind.Gateway, "SUB a 1\r\n")]
    [InlineData(ServerKind.Gateway, "x")]
    public async Task AnythingBeforeConnect_IsAViolationWhereCredentialsAreNeeded(ServerKind kind, string sent)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { AuthToken = "letmein" });
        using var client = await server.ConnectAsync();
        Assert.Contains("\"auth_required\":true", client.Info, StringComparison.Ordinal);
        await client.SendAsync(sent);
        Assert.Equal("-ERR 'Authorization Violation'\r\n", await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task NoConnectInTime_Closes(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { AuthToken = "letmein", AuthTimeout = TimeSpan.FromSeconds(0.3) });
        using var client = await server.ConnectAsync();
        Assert.Equal("-ERR 'Authentication Timeout'\r\n", await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public Task SilentClient_IsAskedTwiceAndThenClosed(ServerKind kind) => Punctual.WithinAsync(TimeSpan.FromSeconds(3), async () =>
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { PingInterval = TimeSpan.FromSeconds(0.4), MaxPingsOut = 2 });
        var watch = Stopwatch.StartNew();
        using var client = await server.ConnectAsync();
        await client.RoundTripAsync(RawClient.Quiet);
        Assert.Equal("PING\r\nPING\r\n-ERR 'Stale Connection'\r\n", await client.ReadToEndAsync());
        Assert.InRange(watch.Elapsed, TimeSpan.FromSeconds(1), Timeouts.Long);
        return watch.Elapsed;
    });

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task ClientThatAnswersPings_Stays(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { PingInterval = TimeSpan.FromSeconds(0.2), MaxPingsOut = 1 });
        using var client = await server.ConnectAsync();
        await client.RoundTripAsync(RawClient.Quiet);
        for (var i = 0; i < 4; i++)
        {
            Assert.Equal("PING\r\n", await client.ReadUntilAsync("PING\r\n"));
            await client.SendAsync("PONG\r\n");
        }
    }

    private static async Task CheckDoorAsync(TestServer server, string connect, bool isAccepted)
    {
        using var client = await server.ConnectAsync();
        await client.SendAsync($"CONNECT {connect}\r\nPING\r\n");
        if (isAccepted)
        {
            Assert.Equal("PONG\r\n", await client.ReadUntilAsync("PONG\r\n"));
        }
        else
        {
            Assert.Equal("-ERR 'Authorization Violation'\r\n", await client.ReadToEndAsync());
        }
    }

    [Fact]
    public async Task ClientBeyondMaxConnections_IsInTheLog()
    {
        var log = new RecordingLog();
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { MaxConnections = 1 }, log);
        using var first = await server.ConnectAsync();
        using var second = await server.ConnectAsync();
        await log.WaitForErrorAsync("maximum connections exceeded");
    }
}
