using System.Net.Security;
using System.Net.WebSockets;
using Bayou.Conformance.Clients;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;
using static Bayou.Conformance.WebSockets;

namespace Bayou.Conformance;

/// <summary>Clients that speak WebSocket, beside nats-server and with libraries for browsers.</summary>
public sealed class WebSocketTests(TestCertificates certificates, NodePrograms programs) : IClassFixture<TestCertificates>
{
    private const string Upgrade = "GET / HTTP/1.1|Host: a|Upgrade: websocket";

    /// <summary>All checks run in one process, one after the other, since starting node takes the time.</summary>
    [Theory]
    [InlineData("nats-core")]
    [InlineData("nats.ws")]
    public async Task LibraryForBrowsers_DoesAllThatThoseForServersDo(string library)
    {
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { WebSocket = Plain });
        await programs.RunAsync("core.mjs", $"{library}/all", PortOf(server));
    }

    [Theory]
    [InlineData(ServerKind.Oracle, false)]
    [InlineData(ServerKind.Gateway, false)]
    [InlineData(ServerKind.Oracle, true)]
    [InlineData(ServerKind.Gateway, true)]
    public async Task FramesBeginAndEndAnywhere(ServerKind kind, bool isCompressed)
    {
        var (server, port) = await StartAsync(kind, new GatewayOptions { WebSocket = Plain });
        await using var running = server;
        using var client = await OpenAsync(new Uri($"ws://127.0.0.1:{port}"), options =>
            options.DangerousDeflateOptions = isCompressed ? new() { ClientContextTakeover = false, ServerContextTakeover = false } : null);
        var info = await ReadAsync(client, "\r\n");
        Assert.StartsWith("INFO {", info, StringComparison.Ordinal);
        Assert.True(kind == ServerKind.Oracle || info.Contains($"\"port\":{port}", StringComparison.Ordinal), info);
        var body = new string('x', 1000);
        await SendAsync(client, Connect + "SUB a 1\r\nPU");
        await SendAsync(client, $"B a 1000\r\n{body[..600]}", WebSocketMessageType.Text, isWhole: false);
        await SendAsync(client, $"{body[600..]}\r\nPING\r\n", WebSocketMessageType.Text);
        Assert.Equal($"MSG a 1 1000\r\n{body}\r\nPONG\r\n", await ReadAsync(client, "PONG\r\n"));

        using var http = new HttpClient();
        var connections = await http.GetStringAsync($"http://127.0.0.1:{server.MonitoringPort}/connz");
        Assert.Contains("\"type\": \"websocket\"", connections, StringComparison.Ordinal);
        Assert.Contains("\"no_tls\": true", await http.GetStringAsync($"http://127.0.0.1:{server.MonitoringPort}/varz"), StringComparison.Ordinal);
        await client.CloseAsync(WebSocketCloseStatus.NormalClosure, null, CancellationToken.None).WaitAsync(Timeouts.Long);
        Assert.Equal(WebSocketCloseStatus.NormalClosure, client.CloseStatus);
    }

    [Theory]
    [InlineData(Upgrade + "|Connection: keep-alive, Upgrade|Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==|Sec-WebSocket-Version: 13", 101)]
    [InlineData(Upgrade + "|Connection: Upgrade|Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==|Sec-WebSocket-Version: 12", 400)]
    [InlineData(Upgrade + "|Connection: Upgrade|Sec-WebSocket-Key: AQIDBAUGBwgJCgsMDQ4PEC==|Sec-WebSocket-Version: 13", 101)] // Its last bits are not 0.
    [InlineData(Upgrade + "|Connection: Upgrade|Sec-WebSocket-Version: 13", 400)]
    [InlineData("GET / HTTP/1.1|Host: a", 400)]
    [InlineData("POST / HTTP/1.1|Host: a|Content-Length: 0", 405)]
    [InlineData("GET / HTTP/1.1|Host: a|Host : a", 400)]
    [InlineData("nonsense", 400)]
    public async Task Request_IsAnsweredAsByNatsServer(string request, int status)
    {
        foreach (var kind in (ServerKind[])[ServerKind.Gateway, ServerKind.Oracle])
        {
            var (server, port) = await StartAsync(kind, new GatewayOptions { WebSocket = Plain });
            await using var running = server;
            using var client = await RawClient.DialAsync(port);
            await client.SendAsync(request.Replace("|", "\r\n", StringComparison.Ordinal) + "\r\n\r\n");
            Assert.StartsWith($"HTTP/1.1 {status} ", await client.ReadUntilAsync("\r\n"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task WithTls_NothingComesBeforeTheHandshake()
    {
        var tls = new TlsOptions { CertificateFile = certificates.CertificateFile("server"), KeyFile = certificates.KeyFile("server") };
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { WebSocket = Plain with { Tls = tls } });
        using var client = await OpenAsync(new Uri($"wss://localhost:{PortOf(server)}"), options =>
            options.RemoteCertificateValidationCallback = static (_, _, _, errors) => errors == SslPolicyErrors.RemoteCertificateChainErrors);
        Assert.Contains("\"tls_required\":true", await ReadAsync(client, "\r\n"), StringComparison.Ordinal);
        await SendAsync(client, Connect + "PING\r\n");
        Assert.Equal("PONG\r\n", await ReadAsync(client, "PONG\r\n"));
    }

    [Fact]
    public async Task WhoSaysNothing_IsSentAway()
    {
        await using var server = await GatewayServer.StartAsync(
            new GatewayOptions { WebSocket = Plain with { HandshakeTimeout = TimeSpan.FromMilliseconds(50) } });
        using var client = await RawClient.DialAsync(PortOf(server));
        await client.SendAsync("GET / HTTP/1.1\r\n");
        Assert.StartsWith("HTTP/1.1 408 ", await client.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ManyMessagesAtOnce_ArriveWhole()
    {
        const int Count = 20_000;
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { WebSocket = Plain });
        var url = new Uri($"ws://127.0.0.1:{PortOf(server)}");
        using var writer = await OpenAsync(url);
        using var reader = await OpenAsync(url);
        await SendAsync(reader, Connect + "SUB a 1\r\nPING\r\n");
        await ReadAsync(reader, "PONG\r\n");
        await SendAsync(writer, Connect);
        var messages = string.Concat(Enumerable.Range(0, 500).Select(static number => $"PUB a 100\r\n{number,100}\r\n"));
        var expected = string.Concat(Enumerable.Range(0, 500).Select(static number => $"MSG a 1 100\r\n{number,100}\r\n"));
        for (var i = 0; i < Count / 500; i++)
        {
            await SendAsync(writer, messages);
            Assert.Equal(expected, await ReadAsync(reader, expected[^50..]));
        }
    }
}
