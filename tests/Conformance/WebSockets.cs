using System.Net;
using System.Net.WebSockets;
using System.Text;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Servers for clients that speak WebSocket, and such clients.</summary>
internal static class WebSockets
{
    public const string Connect = "CONNECT {\"verbose\":false}\r\n";

    public static readonly WebSocketOptions Plain = new() { Host = IPAddress.Loopback, Port = 0, NoTls = true, Compression = true };

    public static int PortOf(GatewayServer server) => server.Services.GetRequiredService<GatewayEndpoints>().WebSocket!.Port;

    /// <param name="kind">Which server.</param>
    /// <param name="options">For both.</param>
    /// <param name="more">What the configuration file of nats-server says besides.</param>
    public static async Task<(TestServer Server, int Port)> StartAsync(ServerKind kind, GatewayOptions options, string more = "")
    {
        if (kind == ServerKind.Gateway)
        {
            var server = await GatewayServer.StartAsync(options);
            return (server, PortOf(server));
        }

        Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed: there is nothing to compare with.");
        var port = FreePort.Find();
        return (await OracleServer.StartAsync(options with { WebSocket = options.WebSocket with { Port = port } }, more), port);
    }

    public static async Task<ClientWebSocket> OpenAsync(Uri url, Action<ClientWebSocketOptions>? configure = null)
    {
        var client = new ClientWebSocket();
        configure?.Invoke(client.Options);
        await client.ConnectAsync(url, CancellationToken.None).WaitAsync(Timeouts.Long);
        return client;
    }

    public static Task SendAsync(ClientWebSocket client, string text, WebSocketMessageType type = WebSocketMessageType.Binary, bool isWhole = true) =>
        client.SendAsync(Encoding.Latin1.GetBytes(text), type, isWhole, CancellationToken.None);

    /// <summary>Reads until a text that ends the answer, or to the end of the connection.</summary>
    public static async Task<string> ReadAsync(ClientWebSocket client, string end)
    {
        var text = new StringBuilder();
        var buffer = new byte[4096];
        while (!text.ToString().EndsWith(end, StringComparison.Ordinal))
        {
            var received = await client.ReceiveAsync(buffer, CancellationToken.None).WaitAsync(Timeouts.Long);
            if (received.MessageType == WebSocketMessageType.Close)
            {
                break;
            }

            text.Append(Encoding.Latin1.GetString(buffer, 0, received.Count));
        }

        return text.ToString();
    }
}
