using System.Text;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>
/// Keeps one connection to one cluster: dials its servers in random order, so that the connections of many servers are spread over them, and begins again when
/// the connection has ended.
/// </summary>
internal sealed partial class ClusterDialer(RemoteCluster cluster, ClusterServices services, ReloadableSettings settings, PeerConnector connector)
{
    private static readonly DialKind Kind = new("gateway", TimeSpan.FromSeconds(2), IsPaced: true);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    /// <summary>The longest pause with <see cref="SuperClusterOptions.BacksOff"/>, as in nats-server.</summary>
    private static readonly TimeSpan LongestBackoff = TimeSpan.FromSeconds(30);

    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);
    private int _failures;
    private RouteUrl? _last;

    private PeerServices Peers => services.Peers;

    private SuperClusterOptions Options => settings.Options.SuperCluster;

    /// <summary>Runs until <paramref name="stopping"/> is cancelled, or a discovered cluster is given up.</summary>
    public Task RunAsync(CancellationToken stopping) =>
        Redial.RunAsync(() => AttemptAsync(stopping), Options.BacksOff ? LongestBackoff : LongestPause, Peers.Time, stopping);

    /// <summary>Tries the servers of the cluster, up to the first that accepts the connection.</summary>
    private async Task<NextDial> AttemptAsync(CancellationToken stopping)
    {
        stopping.ThrowIfCancellationRequested();
        var hasLasted = false;
        _failures++;

        // The server whose connection has just ended may be silent, and would delay the others.
        foreach (var url in Chance.Shuffle(services.Mesh.UrlsOf(cluster)).OrderBy(url => url == _last).ToList())
        {
            var begun = Peers.Time.GetTimestamp();
            if (!stopping.IsCancellationRequested && await TryServeAsync(url, stopping))
            {
                (_failures, _last, hasLasted) = (0, url, Peers.Time.GetElapsedTime(begun) > LongestPause);
                break;
            }
        }

        return _failures > Options.ConnectRetries && services.Mesh.TryForget(cluster) ? NextDial.Never : new NextDial(ResetsBackoff: hasLasted);
    }

    /// <summary>Connects, and serves the connection until it ends. False if the server has not accepted it.</summary>
    private async Task<bool> TryServeAsync(RouteUrl url, CancellationToken stopping)
    {
        try
        {
            var tls = settings.Now.FindClusterTls(cluster.Name);
            var server = await connector.PickAsync(url.Host, url.Port, stopping);
            await using var transport = await connector.ConnectAsync(Kind, server, tls, cluster.TlsNamesOf(url), stopping);
            var info = await LogInAsync(new PeerHandshake(transport), url, isEncrypted: tls is not null, stopping);
            services.Mesh.OnDescribed(cluster, info);
            using var session = new ClusterSession(transport, info, services, cluster, login: null);
            await session.RunAsync(stopping);
            var reason = cluster.Refusal ?? session.Error ?? ClosedReasons.Text(session.Connection.ClosedReason!.Value);
            if (session.HasAnswered && cluster.Refusal is null)
            {
                _reported.Clear();
                cluster.Problem = $"{url.Address}: {reason}";
                return true;
            }

            Report(url, reason, stopping);
        }
        catch (Exception e) when (PeerConnector.ReasonOf(e) is { } reason)
        {
            Report(url, reason, stopping);
        }
        catch (Exception e)
        {
            // Keep dialing whatever has failed, or the cluster would be cut off until this server's restart.
            LogFault(Peers.Logger, cluster.Name, e);
        }

        return false;
    }

    /// <summary>Checks the other server's greeting, and sends the login. The first PONG is its only confirmation.</summary>
    private async Task<ClusterInfo> LogInAsync(PeerHandshake handshake, RouteUrl url, bool isEncrypted, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(TimerRange.Fit(Options.AuthTimeout), Peers.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        var info = ClusterInfo.Read(await handshake.ReadInfoJsonAsync(either.Token));
        var problem = string.IsNullOrEmpty(info.Gateway) ? "that is not the port of its gateway block"
            : info.Gateway != cluster.Name ? $"its cluster is called {GoQuote.Quote(Encoding.UTF8.GetBytes(info.Gateway))}: write that name into gateways"
            : services.Description.FindMismatch(info) ?? services.Mesh.Reconsider(cluster, info.ServerId ?? "");
        if (problem is not null)
        {
            throw new IOException(problem);
        }

        var connect = services.Description.Introduce(url.User is null ? cluster.Login : url, isEncrypted);
        await handshake.SendAsync([.. connect.ToLine(), .. services.Description.Describe().ToLine()]);
        return info;
    }

    /// <summary>Logs each reason once per outage at a level that operators see.</summary>
    private void Report(RouteUrl url, string reason, CancellationToken stopping)
    {
        cluster.Problem = $"{url.Address}: {reason}";
        var isNew = !stopping.IsCancellationRequested && _reported.Count < RemoteCluster.MaxServers && _reported.Add(cluster.Problem);
        LogFailed(Peers.Logger, isNew ? LogLevel.Error : LogLevel.Debug, cluster.Name, url.Address, reason);
    }

    [LoggerMessage(EventId = 1546, Message = "Error connecting to gateway \"{Cluster}\" at {Address}: {Reason}")]
    private static partial void LogFailed(ILogger logger, LogLevel level, string cluster, string address, string reason);

    [LoggerMessage(1547, LogLevel.Error, "Gateway connection to \"{Cluster}\" failed, and is tried again")]
    private static partial void LogFault(ILogger logger, string cluster, Exception exception);
}
