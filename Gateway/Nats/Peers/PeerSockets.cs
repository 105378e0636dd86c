using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Gateway.Transports.Tls;
using Bayou.Grains.Interfaces;
using Bayou.Records.Network;

namespace Bayou.Gateway.Peers;

/// <summary>Opens connections to other servers whose TLS handshake, if there is one, comes first.</summary>
/// <param name="kind">The kind of connection, for errors.</param>
/// <param name="dialTimeout">Time for the TCP connection.</param>
/// <param name="network">Opens the sockets.</param>
/// <param name="pool">Memory to read into.</param>
/// <param name="time">The clock.</param>
internal sealed class PeerSockets(string kind, TimeSpan dialTimeout, INetwork network, ReceiveBufferPool pool, TimeProvider time)
{
    /// <summary>Whether the connections are for a <see cref="PacedTransport"/>.</summary>
    public bool ArePaced { get; init; }

    /// <summary>Connects to a server. With <paramref name="tls"/>, its certificate must be for <paramref name="host"/>.</summary>
    /// <exception cref="IOException">The server cannot be reached, or one side rejects the other's certificate; the message says why.</exception>
    public async Task<DialedTransport> ConnectAsync(IPEndPoint server, TlsHandshake? tls, string host, CancellationToken stopping)
    {
        ISocket? socket = null;
        try
        {
            await WithinAsync(dialTimeout, async token => socket = await network.ConnectAsync(server, new CallOptions(server.AddressFamily), token), stopping);
            PacedTransport.LimitUnsent(ArePaced ? socket : null);
            var stream = socket!.OpenStream(ownsSocket: true);
            if (tls is not null)
            {
                var secured = new SslStream(stream, leaveInnerStreamOpen: false);
                await WithinAsync(tls.Timeout, token => secured.AuthenticateAsClientAsync(tls.Call(host), token), stopping);
                stream = secured;
            }

            return new DialedTransport(socket, stream, pool);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or AuthenticationException or IOException)
        {
            socket?.Dispose();
            stopping.ThrowIfCancellationRequested();
            throw new IOException(ReasonOf(e), e);
        }
    }

    private async Task WithinAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(TimerRange.Fit(limit), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        await work(either.Token);
    }

    private string ReasonOf(Exception e) => e switch
    {
        OperationCanceledException => "no answer in time",
        AuthenticationException or IOException => $"TLS {kind} handshake error: {e.Message}",
        _ => e.Message,
    };
}
