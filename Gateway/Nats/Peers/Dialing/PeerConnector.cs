using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records;
using Bayou.Records.Network;

namespace Bayou.Gateway.Peers.Dialing;

/// <summary>
/// Opens the connections of routes, leaves, other clusters and uplinks. A server that cannot be reached is an <see cref="IOException"/> whose message tells an
/// operator why. Each kind of peer brings its own handshake.
/// </summary>
internal sealed class PeerConnector(INetwork network, ReceiveBufferPool pool, TimeProvider time)
{
    /// <summary>The likely causes if a server that this one has dialed refuses its certificate. That server does not say which it is.</summary>
    public const string RefusalCause =
        "it distrusts this server's certificate, or is a nats-server with ocsp, which demands a staple that Bayou cannot send when it dials";

    /// <summary>OpenSSL's words for the alerts that refuse a certificate. The last is the one that .NET sends, and so another Bayou.</summary>
    private static readonly string[] Refusals = ["alert bad certificate", "alert certificate", "alert unknown ca", "alert internal error"];

    /// <summary>The reason for a failure of the network or of a time limit; null for any other.</summary>
    public static string? ReasonOf(Exception failure) => failure switch
    {
        OperationCanceledException => "no answer in time",
        IOException or SocketException => TextOf(failure),
        _ => null,
    };

    /// <summary>The message of a failure. If TLS has failed, only the innermost exception has the reason, which may be an alert of the other side.</summary>
    public static string TextOf(Exception failure)
    {
        var text = failure.Message.EndsWith("see inner exception.", StringComparison.Ordinal) ? failure.GetBaseException().Message : failure.Message;
        return text != failure.Message && Array.Exists(Refusals, alert => text.Contains(alert, StringComparison.Ordinal))
            ? $"the other side has refused the connection: {RefusalCause} ({text})"
            : text;
    }

    /// <summary>All the addresses of a host; a name may stand for many servers.</summary>
    public async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation)
    {
        try
        {
            return IPAddress.TryParse(host, out var address) ? [address] : await network.ResolveAsync(host, cancellation);
        }
        catch (SocketException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>One address at a time, another for each attempt: one that is silent would use up the time of all.</summary>
    public async Task<IPEndPoint> PickAsync(string host, int port, CancellationToken cancellation) =>
        await ResolveAsync(host, cancellation) is [_, ..] addresses
            ? new IPEndPoint(addresses[Chance.Random.Next(addresses.Length)], port)
            : throw new IOException("the host has no address");

    public bool IsOfThisMachine(IPAddress address) => IPAddress.IsLoopback(address) || network.FindOwnAddresses().Contains(address);

    /// <summary>Makes one attempt, and closes its socket if it fails.</summary>
    /// <param name="open">The steps, up to <see cref="PeerCall.Finish"/>.</param>
    /// <param name="explain">The reason for a failure of these steps; null leaves it to <see cref="ReasonOf"/>.</param>
    /// <param name="stopping">Ends the attempt with an <see cref="OperationCanceledException"/>.</param>
    public async Task<T> CallAsync<T>(Func<PeerCall, Task<T>> open, Func<Exception, string?> explain, CancellationToken stopping)
    {
        using var call = new PeerCall(network, pool, time, stopping);
        try
        {
            return await open(call);
        }
        catch (Exception e) when ((explain(e) ?? ReasonOf(e)) is { } reason)
        {
            stopping.ThrowIfCancellationRequested();
            throw new IOException(reason, e);
        }
    }

    /// <summary>Connects to a server whose TLS handshake, if there is one, comes first. Its certificate must have one of the names.</summary>
    public Task<DialedTransport> ConnectAsync(DialKind kind, IPEndPoint server, TlsHandshake? tls, TlsNames names, CancellationToken stopping) => CallAsync(
        async call =>
        {
            call.LimitTo(kind.Timeout);
            await call.ConnectAsync(server, server.AddressFamily, kind.IsPaced);
            if (tls is not null)
            {
                call.LimitTo(tls.Timeout);
                await call.SecureAsync(tls, names);
            }

            return call.Finish();
        },
        e => e is AuthenticationException or IOException ? $"TLS {kind.Name} handshake error: {TextOf(e)}" : null,
        stopping);
}

/// <summary>A kind of connection whose TLS handshake comes first.</summary>
/// <param name="Name">For errors.</param>
/// <param name="Timeout">Time for the TCP connection.</param>
/// <param name="IsPaced">Whether the connections are for a <see cref="PacedTransport"/>.</param>
internal sealed record DialKind(string Name, TimeSpan Timeout, bool IsPaced);
