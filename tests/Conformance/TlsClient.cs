using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Bayou.TestKit;

namespace Bayou.Conformance;

/// <summary>A socket that reads INFO, and speaks bytes over TLS behind it.</summary>
public sealed class TlsClient : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private readonly Socket _socket;
    private readonly SslStream _stream;

    private TlsClient(Socket socket, SslStream stream, string info)
    {
        _socket = socket;
        _stream = stream;
        Info = info;
    }

    public string Info { get; }

    public SslStream Stream => _stream;

    /// <summary>Connects, with the client's certificate of that name or none. With TLS 1.3 a refusal shows only at the first read.</summary>
    public static async Task<TlsClient> ConnectAsync(
        int port, TestCertificates certificates, string? name = null, SslProtocols versions = SslProtocols.None, string host = "localhost")
    {
        (var socket, var network) = await DialAsync(port);
        var info = await ReadLineAsync(network);
        return new TlsClient(socket, await SecureAsync(network, certificates, name, versions, host), info);
    }

    /// <summary>Connects as another server of a cluster does: its INFO follows the handshake.</summary>
    public static async Task<TlsClient> ConnectAsServerAsync(int port, TestCertificates certificates, string? name)
    {
        (var socket, var network) = await DialAsync(port);
        var stream = await SecureAsync(network, certificates, name, SslProtocols.None);
        return new TlsClient(socket, stream, await ReadLineAsync(stream));
    }

    private static async Task<(Socket Socket, NetworkStream Stream)> DialAsync(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return (socket, new NetworkStream(socket, ownsSocket: true));
    }

    private static async Task<SslStream> SecureAsync(
        NetworkStream network, TestCertificates certificates, string? name, SslProtocols versions, string host = "localhost")
    {
        var stream = new SslStream(network, leaveInnerStreamOpen: false);
        await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = host,
            EnabledSslProtocols = versions,
            ClientCertificateContext = name is null
                ? null
                : SslStreamCertificateContext.Create(certificates.Load(name), additionalCertificates: null, offline: true),
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { certificates.Authority },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        }).WaitAsync(Timeout);
        return stream;
    }

    public async Task SendAsync(string text) => await _stream.WriteAsync(Encoding.Latin1.GetBytes(text));

    /// <summary>Sends PING and reads what comes before its PONG.</summary>
    public async Task<string> RoundTripAsync(string text = "")
    {
        await SendAsync(text + "PING\r\n");
        var received = new StringBuilder();
        while (await ReadLineAsync(_stream) is var line && line != "PONG\r\n")
        {
            // On a busy machine the server's first PING comes in the middle of a test.
            received.Append(line == "PING\r\n" ? "" : line);
        }

        return received.ToString();
    }

    /// <summary>Reads the same text so many times, without the server's PINGs; returns what differs, or nothing.</summary>
    public async Task<string> ReadRepeatedAsync(string text, int count)
    {
        const int PingBytes = 6;
        var expected = Encoding.Latin1.GetBytes(text);
        var read = new byte[expected.Length];
        for (var i = 0; i < count; i++)
        {
            await _stream.ReadExactlyAsync(read).AsTask().WaitAsync(Timeout);
            if (read.AsSpan().StartsWith("PING\r\n"u8))
            {
                read.AsSpan(PingBytes).CopyTo(read);
                await _stream.ReadExactlyAsync(read.AsMemory(^PingBytes)).AsTask().WaitAsync(Timeout);
            }

            if (!read.AsSpan().SequenceEqual(expected))
            {
                return $"{i}: {Encoding.Latin1.GetString(read)}";
            }
        }

        return "";
    }

    /// <summary>Everything up to the end of the connection.</summary>
    public async Task<string> ReadToEndAsync()
    {
        using var reader = new StreamReader(_stream, Encoding.Latin1, leaveOpen: true);
        return await reader.ReadToEndAsync().WaitAsync(Timeout);
    }

    public void Dispose()
    {
        _stream.Dispose();
        _socket.Dispose();
    }

    private static async Task<string> ReadLineAsync(Stream stream)
    {
        var line = new List<byte>();
        var one = new byte[1];
        while (line.Count == 0 || line[^1] != '\n')
        {
            using var timeout = new CancellationTokenSource(Timeout);
            await stream.ReadExactlyAsync(one, timeout.Token);
            line.Add(one[0]);
        }

        return Encoding.Latin1.GetString([.. line]);
    }
}
