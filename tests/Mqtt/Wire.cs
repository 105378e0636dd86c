using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Bayou.TestKit;
using Xunit;

namespace Bayou.MqttTests;

/// <summary>A client that sends exactly the packets that a test names, which no library does.</summary>
internal sealed class Wire(TcpClient socket, Stream stream, int version) : IDisposable
{
    public const byte PubAck = 0x40;
    public const byte PubRec = 0x50;
    public const byte PubRel = 0x62;
    public const byte PubComp = 0x70;

    private readonly BufferedStream _input = new(stream);
    private ushort _lastId = 1000;

    /// <summary>The body of the server's CONNACK.</summary>
    public byte[] ConnAck { get; private set; } = [];

    public bool HasSession => ConnAck[0] == 1;

    public static async Task<Wire> OpenAsync(int port, int version, bool encrypts = false)
    {
        var socket = new TcpClient(AddressFamily.InterNetwork) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new Wire(socket, encrypts ? await EncryptAsync(socket) : socket.GetStream(), version);
    }

    public static async Task<SslStream> EncryptAsync(TcpClient client)
    {
        var secured = new SslStream(client.GetStream(), leaveInnerStreamOpen: false, static (_, certificate, _, _) => certificate is not null);
        await secured.AuthenticateAsClientAsync("localhost");
        return secured;
    }

    /// <summary>Connects, and expects the code in CONNACK; null takes any.</summary>
    public static async Task<Wire> ConnectAsync(int port, Hello hello, int? code = 0, bool encrypts = false)
    {
        var wire = await OpenAsync(port, hello.Version, encrypts);
        await wire.SendAsync(hello.Encode());
        wire.ConnAck = await wire.ExpectAsync(0x20);
        Assert.Equal(code ?? wire.ConnAck[1], wire.ConnAck[1]);
        return wire;
    }

    public static Task<Wire> ConnectAsync(int port, int version = 4) => ConnectAsync(port, new Hello(version));

    public static byte[] Text(string text) => Binary(Encoding.UTF8.GetBytes(text));

    public static byte[] Binary(byte[] bytes) => [.. Two(bytes.Length), .. bytes];

    public static byte[] Two(int number) => [(byte)(number >> 8), (byte)number];

    public static byte[] Four(long number) => [.. Two((int)(number >> 16)), .. Two((int)number)];

    public static byte[] Sized(byte[] bytes) => [.. VarInt(bytes.Length), .. bytes];

    public static byte[] Packet(int first, byte[] body) => [(byte)first, .. Sized(body)];

    public static byte[] VarInt(int number) => number < 0x80 ? [(byte)number] : [(byte)(number | 0x80), .. VarInt(number >> 7)];

    public async Task SendAsync(byte[] bytes) => await stream.WriteAsync(bytes);

    public void EndOutput() => socket.Client.Shutdown(SocketShutdown.Send);

    public void Reset() => socket.Client.Close(timeout: 0);

    /// <summary>The next packet; null once the server has closed the connection.</summary>
    public async Task<(byte First, byte[] Body)?> ReadAsync(TimeSpan? timeout = null)
    {
        using var deadline = new CancellationTokenSource(timeout ?? Timeouts.Long / 2);
        try
        {
            var (one, length) = (new byte[1], 0);
            await _input.ReadExactlyAsync(one, deadline.Token);
            var first = one[0];
            for (var shift = 0; shift == 0 || one[0] >= 0x80; shift += 7)
            {
                await _input.ReadExactlyAsync(one, deadline.Token);
                length |= (one[0] & 0x7F) << shift;
                Assert.False(shift > 0 && one[0] == 0, "A length has more bytes than it needs.");
            }

            var body = new byte[length];
            await _input.ReadExactlyAsync(body, deadline.Token);
            return (first, body);
        }
        catch (IOException)
        {
            return null;
        }
    }

    public async Task<byte[]> ExpectAsync(byte first)
    {
        var packet = await ReadAsync() ?? throw new IOException($"The connection has ended before a packet {first:X2}.");
        Assert.True(packet.First == first, $"Expected {first:X2}, got {packet.First:X2} {Convert.ToHexString(packet.Body)}");
        return packet.Body;
    }

    /// <summary>Expects an acknowledgement, and returns its reason.</summary>
    public async Task<int> ExpectAckAsync(byte first, int id)
    {
        var body = await ExpectAsync(first);
        Assert.Equal(Two(id), body[..2]);
        return body.ElementAtOrDefault(2);
    }

    /// <summary>Expects the server to close the connection, and returns the reason of its DISCONNECT or CONNACK; null if it sent none.</summary>
    public async Task<int?> ExpectEndAsync()
    {
        if (await ReadAsync() is not var (first, body))
        {
            return null;
        }

        Assert.True(first is 0xE0 or 0x20, $"Expected the end, got {first:X2} {Convert.ToHexString(body)}");
        Assert.Null(await ReadAsync());
        return body[first == 0x20 ? 1 : 0];
    }

    public Task AckAsync(byte first, int id) => SendAsync(Packet(first, Two(id)));

    public async Task PingAsync()
    {
        await SendAsync([0xC0, 0]);
        await ExpectAsync(0xD0);
    }

    public async Task DisconnectAsync(params byte[] body)
    {
        await SendAsync(Packet(0xE0, body));
        await ExpectEndAsync();
    }

    public byte[] EncodePublish(string topic, string payload, int qos = 0, int id = 0, int flags = 0, byte[]? properties = null) =>
        Packet(0x30 | (qos << 1) | flags, [.. Text(topic), .. qos > 0 ? Two(id) : [], .. Properties(properties), .. Encoding.UTF8.GetBytes(payload)]);

    /// <summary>Publishes, goes through the acknowledgements, and returns the reason in the first.</summary>
    public async Task<int> PublishAsync(string topic, string payload, int qos = 1, bool retain = false, byte[]? properties = null)
    {
        var id = ++_lastId;
        await SendAsync(EncodePublish(topic, payload, qos, id, retain ? 1 : 0, properties));
        var reason = qos == 0 ? 0 : await ExpectAckAsync(qos == 1 ? PubAck : PubRec, id);
        if (qos == 2 && reason < 0x80)
        {
            await AckAsync(PubRel, id);
            await ExpectAckAsync(PubComp, id);
        }

        return reason;
    }

    /// <summary>Subscribes to one filter, and returns the granted QoS or the reason for a refusal.</summary>
    public async Task<int> SubscribeAsync(string filter, int options = 0, byte[]? properties = null) =>
        (await SubscribeAsync([(filter, options)], properties)).Single();

    public async Task<byte[]> SubscribeAsync((string Filter, int Options)[] filters, byte[]? properties = null)
    {
        var id = ++_lastId;
        await SendAsync(Packet(0x82, [.. Two(id), .. Properties(properties), .. filters.SelectMany(static one => Text(one.Filter).Append((byte)one.Options))]));
        var body = await ExpectAsync(0x90);
        Assert.Equal(Two(id), body[..2]);
        return body[^filters.Length..];
    }

    public async Task<int> UnsubscribeAsync(string filter)
    {
        await SendAsync(Packet(0xA2, [.. Two(++_lastId), .. Properties(null), .. Text(filter)]));
        var body = await ExpectAsync(0xB0);
        Assert.Equal(Two(_lastId), body[..2]);
        return body.ElementAtOrDefault(3);
    }

    /// <summary>The next packet, which must be a PUBLISH. It is not acknowledged.</summary>
    public async Task<Received> ReceiveAsync()
    {
        var (first, body) = await ReadAsync() ?? throw new IOException("The connection has ended before a message.");
        Assert.True(first >> 4 == 3, $"Expected a message, got {first:X2} {Convert.ToHexString(body)}");
        return Decode(first, body);
    }

    public Received Decode(byte first, byte[] body)
    {
        var (qos, at) = ((first >> 1) & 3, 2 + (body[0] << 8) + body[1]);
        var topic = Encoding.UTF8.GetString(body[2..at]);
        var id = qos == 0 ? 0 : (body[at++] << 8) + body[at++];
        var length = 0;
        for (var shift = 0; version == 5 && (shift == 0 || body[at - 1] >= 0x80); shift += 7)
        {
            length |= (body[at++] & 0x7F) << shift;
        }

        return new Received(topic, Encoding.UTF8.GetString(body[(at + length)..]), qos, (first & 1) != 0, (first & 8) != 0, id, body[at..(at + length)]);
    }

    /// <summary>Receives a message, and acknowledges it if it has QoS 1.</summary>
    public async Task<string> TakeAsync()
    {
        var message = await ReceiveAsync();
        if (message.Qos == 1)
        {
            await AckAsync(PubAck, message.Id);
        }

        return message.Payload;
    }

    public void Dispose()
    {
        _input.Dispose();
        socket.Dispose();
    }

    private byte[] Properties(byte[]? properties) => version == 5 ? Sized(properties ?? []) : [];
}

internal sealed record Received(string Topic, string Payload, int Qos, bool IsRetained, bool IsDuplicate, int Id, byte[] Properties);

/// <summary>A CONNECT. Version 3.1.1 is 4.</summary>
internal sealed record Hello(int Version = 4)
{
    public string Id { get; init; } = UniqueName.Next("client");

    public bool IsClean { get; init; } = true;

    public int KeepAlive { get; init; } = 3600;

    public byte[] Properties { get; init; } = [];

    public string? WillTopic { get; init; }

    public int WillQos { get; init; }

    public bool IsWillRetained { get; init; }

    public byte[] WillProperties { get; init; } = [];

    public (string User, string Password)? Login { get; init; }

    /// <summary>A client whose session outlives its connection.</summary>
    public static Hello Lasting(int version = 4) => new(version) { IsClean = false, Properties = [0x11, .. Wire.Four(3600)] };

    public byte[] Encode() => Wire.Packet(0x10, [
        .. Wire.Text("MQTT"),
        (byte)Version,
        (byte)((IsClean ? 2 : 0) | (WillTopic is null ? 0 : 4) | (WillQos << 3) | (IsWillRetained ? 0x20 : 0) | (Login is null ? 0 : 0xC0)),
        .. Wire.Two(KeepAlive),
        .. Version == 5 ? Wire.Sized(Properties) : [],
        .. Wire.Text(Id),
        .. WillTopic is null ? [] : (byte[])[.. Version == 5 ? Wire.Sized(WillProperties) : [], .. Wire.Text(WillTopic), .. Wire.Text("gone")],
        .. Login is var (user, password) ? (byte[])[.. Wire.Text(user), .. Wire.Text(password)] : []]);
}
