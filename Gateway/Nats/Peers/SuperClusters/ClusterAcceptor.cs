using System.Net;
using System.Net.Sockets;
using System.Text;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Records;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>Greets the servers of other clusters that dial this one, checks their logins, and serves them.</summary>
internal sealed partial class ClusterAcceptor(ClusterServices services) : ConnectionHandler
{
    /// <summary>Refused servers dial again every second, so only one refusal in this interval is logged at a level that operators see.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(30);

    private long _lastReport;

    private PeerServices Peers => services.Peers;

    /// <summary>Whether a login is valid. If certificates identify servers, the TLS handshake has already checked it.</summary>
    public static bool Accepts(SuperClusterOptions options, ClusterConnect login) => options.Tls is { MapUsers: true } or { ChecksKnownUrls: true }
        || options.User is not { } user || (user == login.User && Secret.IsSame(options.Password ?? "", login.Pass ?? ""));

    /// <inheritdoc/>
    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        PacedTransport.LimitUnsent(connection.FindSocket());
        var stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        var handshake = new PeerHandshake(new KestrelTransport(connection));
        using var timeout = new CancellationTokenSource(TimerRange.Fit(Peers.Options.SuperCluster.AuthTimeout), Peers.Time);
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        (ClusterConnect Login, ClusterInfo Info)? caller;
        try
        {
            caller = await ShakeHandsAsync(handshake, abandoned.Token);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            var reason = timeout.IsCancellationRequested ? ClosedReasons.Text(ClosedReason.AuthenticationTimeout) : e.Message;
            LogAbandoned(Peers.Logger, handshake.Transport.RemoteEndPoint, reason);
            if (handshake is { Transport.Tls: not null, HasHeard: false } && !abandoned.IsCancellationRequested)
            {
                Peers.Distrust.Note("gateway", handshake.Transport.RemoteEndPoint);
            }

            return;
        }

        if (caller is var (login, info))
        {
            connection.Features.Get<HandshakeSlot>()?.Leave();
            using var session = new ClusterSession(handshake.Transport, info, services, dialed: null, login);
            await session.RunAsync(stopping);
        }
    }

    /// <summary>Returns null if the caller was refused.</summary>
    private async Task<(ClusterConnect Login, ClusterInfo Info)?> ShakeHandsAsync(PeerHandshake handshake, CancellationToken abandoned)
    {
        await handshake.SendAsync(services.Description.Describe().ToLine());
        var (verb, json) = await handshake.ReadAsync(abandoned);
        var login = verb == "CONNECT" ? ClusterConnect.Read(json) : null;
        var options = Peers.Options.SuperCluster;
        if (login is null
            || !await Peers.PasswordChecks.TakeTurnAsync(() => !abandoned.IsCancellationRequested && Accepts(options, login)).WaitAsync(abandoned))
        {
            return await RefuseAsync(handshake, "Authorization Violation", "authentication error");
        }

        if (!SuperClusterMesh.IsName(login.Gateway))
        {
            return await RefuseAsync(handshake, "attempted to connect to gateway port", "it is no server of another cluster");
        }

        var info = await handshake.ReadAsync(abandoned) is ("INFO", var described) ? ClusterInfo.Read(described) : null;
        var mismatch = info is null || info.Gateway != login.Gateway ? "it does not describe itself"
            : services.Description.FindMismatch(info) ?? services.Mesh.FindRefusal(login.Gateway!);
        return mismatch is null ? (login with { AcceptedUnder = options }, info!) : await RefuseAsync(
            handshake, $"Connection to gateway {Quote(services.Mesh.Name)} rejected", $"Rejecting connection from gateway {Quote(login.Gateway!)}: {mismatch}");

        static string Quote(string text) => GoQuote.Quote(Encoding.UTF8.GetBytes(text));
    }

    private async Task<(ClusterConnect, ClusterInfo)?> RefuseAsync(PeerHandshake handshake, string error, string reason)
    {
        var isReported = _lastReport == 0 || Peers.Time.GetElapsedTime(_lastReport) > ReportInterval;
        _lastReport = isReported ? Peers.Time.GetTimestamp() : _lastReport;
        LogRefused(Peers.Logger, isReported ? LogLevel.Error : LogLevel.Debug, handshake.Transport.RemoteEndPoint, reason);
        await handshake.SendAsync(PeerHandshake.ErrorLine(error));
        return null;
    }

    [LoggerMessage(EventId = 1544, Message = "{Address} - Gateway connection refused: {Reason}")]
    private static partial void LogRefused(ILogger logger, LogLevel level, IPEndPoint? address, string reason);

    [LoggerMessage(1545, LogLevel.Debug, "{Address} - Gateway connection closed before its login: {Reason}")]
    private static partial void LogAbandoned(ILogger logger, IPEndPoint? address, string reason);
}
