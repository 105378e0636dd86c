using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using System.Threading.Channels;
using Bayou.TestKit;
using MQTTnet;
using MQTTnet.Formatter;
using MQTTnet.Protocol;
using Xunit;

namespace Bayou.MqttTests;

/// <summary>Clients that others wrote.</summary>
public sealed class ClientTests(SharedServer server)
{
    private readonly string _topic = UniqueName.Next("topic");

    /// <summary>v3 7.0.0-2 7.1.1-1; v5 4.2.0-1.</summary>
    [Theory]
    [InlineData(MqttProtocolVersion.V311, false), InlineData(MqttProtocolVersion.V500, false)]
    [InlineData(MqttProtocolVersion.V311, true), InlineData(MqttProtocolVersion.V500, true)]
    public async Task MqttNet_exchanges_messages_of_each_qos(MqttProtocolVersion version, bool isWebSocket)
    {
        var options = new MqttClientOptionsBuilder().WithProtocolVersion(version).WithTcpServer("127.0.0.1", await server.GetPortAsync());
        await ExchangeAsync(!isWebSocket ? options : new MqttClientOptionsBuilder().WithProtocolVersion(version).WithCredentials("browser", "b")
            .WithWebSocketServer(webSocket => webSocket.WithUri($"ws://127.0.0.1:{server.WebSocketPort}/mqtt")));
    }

    /// <summary>v3 6.0.0-1 6.0.0-2 6.0.0-4; v5 6.0.0-1 6.0.0-2 6.0.0-4.</summary>
    [Theory, InlineData(4), InlineData(5)]
    public async Task Packets_lie_anywhere_in_the_binary_frames_of_a_websocket_and_text_ends_it(int version)
    {
        await server.GetAsync();
        using var deadline = new CancellationTokenSource(Timeouts.Long);
        using var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("other");
        socket.Options.AddSubProtocol("mqtt");
        await socket.ConnectAsync(new Uri($"ws://127.0.0.1:{server.WebSocketPort}/mqtt"), deadline.Token);
        byte[] sent = [.. new Hello(version).Encode(), 0xC0, 0];
        await socket.SendAsync(sent[..5], WebSocketMessageType.Binary, endOfMessage: true, deadline.Token);
        await socket.SendAsync(sent[5..], WebSocketMessageType.Binary, endOfMessage: true, deadline.Token);
        var (buffer, count) = (new byte[64], 0);
        while (buffer[..count] is not [0x20, _, 0, 0, .., 0xD0, 0])
        {
            var frame = await socket.ReceiveAsync(buffer.AsMemory(count), deadline.Token);
            Assert.Equal(WebSocketMessageType.Binary, frame.MessageType);
            count += frame.Count;
        }

        // As a packet, this is the beginning of a PUBLISH, for whose end the server would wait.
        await socket.SendAsync("0z"u8.ToArray(), WebSocketMessageType.Text, endOfMessage: true, deadline.Token);
        Assert.Equal(("mqtt", WebSocketMessageType.Close), (socket.SubProtocol, (await socket.ReceiveAsync(buffer, deadline.Token)).MessageType));
    }

    [Fact, Trait("Stage", "extended")]
    public async Task A_slow_modem_has_more_time_for_its_handshake_than_a_nats_client()
    {
        using var certificates = new TestCertificates();
        var tls = $"tls {{ cert_file: \"{certificates.CertificateFile("server")}\", key_file: \"{certificates.KeyFile("server")}\" }}";
        await using var secure = new MqttServer { More = tls, MoreMqtt = tls, WebSocketTls = tls };
        using TcpClient modem = new(), beforeTls = new(), beforeHttp = new();
        await modem.ConnectAsync(IPAddress.Loopback, await secure.GetPortAsync());
        await beforeTls.ConnectAsync(IPAddress.Loopback, secure.WebSocketPort);
        await beforeHttp.ConnectAsync(IPAddress.Loopback, secure.WebSocketPort);
        await using var encrypted = await Wire.EncryptAsync(beforeHttp);
        for (var count = 0; count < 2; count++)
        {
            // The server closes this one when its time is up.
            using var silent = new TcpClient();
            await silent.ConnectAsync(IPAddress.Loopback, (await secure.GetAsync()).Port);
            await silent.GetStream().CopyToAsync(Stream.Null).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        await using var stream = await Wire.EncryptAsync(modem);
        await stream.WriteAsync(new Hello().Encode());
        var answer = new byte[4];
        await stream.ReadExactlyAsync(answer);
        Assert.Equal([0x20, 2, 0, 0], answer);
        await using var late = await Wire.EncryptAsync(beforeTls);
        foreach (var webSocket in (SslStream[])[late, encrypted])
        {
            await webSocket.WriteAsync(Encoding.ASCII.GetBytes(
                "GET /mqtt HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                + $"Sec-WebSocket-Key: {Convert.ToBase64String(new byte[16])}\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n"));
            using var reader = new StreamReader(webSocket);
            Assert.StartsWith("HTTP/1.1 101", await reader.ReadLineAsync(), StringComparison.Ordinal);
        }
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_certificate_names_the_user_and_that_user_needs_it_on_every_port()
    {
        using var certificates = new TestCertificates();
        await using var secure = new MqttServer
        {
            More = "authorization { users: [ { user: \"ann@bayou.test\" } ] }",
            MoreMqtt = $$"""
                tls {
                  cert_file: "{{certificates.CertificateFile("server")}}", key_file: "{{certificates.KeyFile("server")}}"
                  ca_file: "{{certificates.CaFile}}", verify_and_map: true, timeout: "8760h"
                }
                """,
        };
        using var own = certificates.Load("ann");
        await ExchangeAsync(new MqttClientOptionsBuilder().WithTcpServer("127.0.0.1", await secure.GetPortAsync())
            .WithTlsOptions(tls => tls.WithClientCertificates([own]).WithCertificateValidationHandler(static _ => true)));

        using var impostor = new MqttClientFactory().CreateMqttClient();
        var result = await impostor.ConnectAsync(new MqttClientOptionsBuilder().WithCredentials("ann@bayou.test", "")
            .WithWebSocketServer(webSocket => webSocket.WithUri($"ws://127.0.0.1:{secure.WebSocketPort}/mqtt")).Build());
        Assert.Equal(MqttClientConnectResultCode.NotAuthorized, result.ResultCode);
    }

    [Theory, InlineData("mqttv311"), InlineData("mqttv5")]
    public async Task The_programs_of_mosquitto_leave_and_fetch_a_message(string version)
    {
        Assert.SkipUnless(Programs.Have("mosquitto_pub"), "mosquitto-clients is not installed.");
        string[] common = ["-h", "127.0.0.1", "-p", $"{await server.GetPortAsync()}", "-V", version, "-q", "2", "-t", _topic];
        await Programs.RunAsync(["mosquitto_sub", .. common, "-c", "-i", _topic, "-E"]);
        await Programs.RunAsync(["mosquitto_pub", .. common, "-m", "waited"]);
        Assert.Equal("waited\n", await Programs.RunAsync(["mosquitto_sub", .. common, "-c", "-i", _topic, "-C", "1"]));
    }

    [Fact]
    public async Task The_client_from_npm_speaks_both_versions_by_tcp_and_websocket()
    {
        await NodePackages.EnsureAsync();
        string[] urls = [$"mqtt://127.0.0.1:{await server.GetPortAsync()}", $"ws://127.0.0.1:{server.WebSocketPort}"];
        Assert.Equal("4 conversations\n", await Programs.RunAsync(["node", "mqtt.mjs", _topic, .. urls], NodePackages.Folder));
    }

    private async Task ExchangeAsync(MqttClientOptionsBuilder options)
    {
        using var client = new MqttClientFactory().CreateMqttClient();
        var received = Channel.CreateUnbounded<(MqttQualityOfServiceLevel, string)>();
        client.ApplicationMessageReceivedAsync += async arrival =>
            await received.Writer.WriteAsync((arrival.ApplicationMessage.QualityOfServiceLevel, arrival.ApplicationMessage.ConvertPayloadToString()));
        Assert.Equal(MqttClientConnectResultCode.Success, (await client.ConnectAsync(options.Build())).ResultCode);
        await client.SubscribeAsync($"{_topic}/#", MqttQualityOfServiceLevel.ExactlyOnce);
        foreach (var qos in Enum.GetValues<MqttQualityOfServiceLevel>())
        {
            var payload = new string('x', 90_000) + qos;
            await client.PublishStringAsync($"{_topic}/a b", payload, qos);
            Assert.Equal((qos, payload), await received.Reader.ReadAsync().AsTask().WaitAsync(Timeouts.Long));
        }

        await client.DisconnectAsync();
    }
}
