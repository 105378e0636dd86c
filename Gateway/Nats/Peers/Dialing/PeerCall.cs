using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records;
using Bayou.Records.Network;

namespace Bayou.Gateway.Peers.Dialing;

/// <summary>One attempt of a <see cref="PeerConnector"/>: the socket, the layers of TLS on it, and the time limit of the present steps.</summary>
internal sealed class PeerCall(INetwork network, ReceiveBufferPool pool, TimeProvider time, CancellationToken stopping) : IDisposable
{
    private CancellationTokenSource? _timeout;
    private CancellationTokenSource? _limited;
    private ISocket? _socket;
    private Stream? _stream;
    private TlsPeer? _tls;

    /// <summary>Cancelled when the time is up, or the server stops.</summary>
    public CancellationToken Cancellation => _limited?.Token ?? stopping;

    private Stream Stream => _stream ?? throw new InvalidOperationException("The call has not connected.");

    /// <summary>Gives the steps from here on this much time together.</summary>
    public void LimitTo(TimeSpan limit)
    {
        EndLimit();
        _timeout = new CancellationTokenSource(TimerRange.Fit(limit), time);
        _limited = CancellationTokenSource.CreateLinkedTokenSource(_timeout.Token, stopping);
    }

    /// <summary>Opens the socket, with the options for a <see cref="PacedTransport"/> if <paramref name="isPaced"/>.</summary>
    public async Task ConnectAsync(EndPoint server, AddressFamily? family = null, bool isPaced = false)
    {
        _socket = await network.ConnectAsync(server, new CallOptions(family), Cancellation);
        PacedTransport.LimitUnsent(isPaced ? _socket : null);
        _stream = _socket.OpenStream(ownsSocket: true);
    }

    /// <summary>Encrypts the connection from here on.</summary>
    public Task SecureAsync(SslClientAuthenticationOptions options)
    {
        var secured = HandshakeStream.Secure(Stream);
        _stream = secured;
        return secured.AuthenticateAsClientAsync(options, Cancellation);
    }

    /// <summary>The same with a server whose certificate must have one of the names, and is checked again at each reload.</summary>
    public async Task SecureAsync(TlsHandshake handshake, TlsNames names)
    {
        await SecureAsync(handshake.Call(names));
        _tls = new TlsPeer(handshake, ((SslStream)Stream).RemoteCertificate?.GetRawCertData(), IsCalled: true);
    }

    public ValueTask WriteAsync(ReadOnlyMemory<byte> bytes) => Stream.WriteAsync(bytes, Cancellation);

    /// <summary>Reads a line byte by byte, so that the bytes after it stay in the stream for TLS or the next reader.</summary>
    public async Task<string> ReadLineAsync(int maxBytes)
    {
        var (line, next) = (new List<byte>(), new byte[1]);
        while (line.Count < maxBytes)
        {
            await Stream.ReadExactlyAsync(next, Cancellation);
            if (next[0] == (byte)'\n')
            {
                return Encoding.UTF8.GetString([.. line]).TrimEnd();
            }

            line.Add(next[0]);
        }

        throw new IOException("what answers is no NATS server");
    }

    /// <summary>Reads the JSON of a server's greeting; empty if the line is no INFO.</summary>
    public async Task<byte[]> ReadInfoAsync(int maxBytes)
    {
        var line = await ReadLineAsync(maxBytes);
        return Encoding.UTF8.GetBytes(line.StartsWith("INFO ", StringComparison.OrdinalIgnoreCase) ? line["INFO ".Length..] : "");
    }

    /// <summary>Hands the connection over to a transport, which closes it from now on.</summary>
    public DialedTransport Finish()
    {
        var transport = new DialedTransport(_socket!, Stream, pool) { Tls = _tls };
        (_socket, _stream) = (null, null);
        return transport;
    }

    public void Dispose()
    {
        EndLimit();
        _socket?.Dispose();
        _stream?.Dispose();
    }

    private void EndLimit()
    {
        _limited?.Dispose();
        _timeout?.Dispose();
    }
}
