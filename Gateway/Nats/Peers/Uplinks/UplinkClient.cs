using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>
/// Keeps this server connected to the NATS system that its clients use. Messages sent while disconnected are lost, and are redelivered if
/// unacknowledged, as in NATS Streaming.
/// </summary>
public sealed partial class UplinkClient : IHostedService, IDisposable
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    /// <summary>How often to look whether it is this server's turn to answer clients.</summary>
    private static readonly TimeSpan TurnInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Most discovered servers that are remembered, in addition to the configured ones.</summary>
    private const int MaxLearned = 64;

    /// <summary>Timer ticks without a connection before the turn is passed to another server.</summary>
    private const int TicksBeforeAnother = 30;

    private readonly UplinkOptions _options;
    private readonly Uplink _uplink;
    private readonly UplinkConnector _connector;
    private readonly PeerServices _services;
    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;
    private Task _watching = Task.CompletedTask;
    private volatile IReadOnlyList<RouteUrl> _learned = [];

    internal UplinkClient(UplinkOptions options, Uplink uplink, UplinkConnector connector, PeerServices services)
    {
        _options = options;
        _uplink = uplink;
        _connector = connector;
        _services = services;
    }

    /// <summary>The most recently discovered servers of the NATS system, other than the configured ones.</summary>
    internal IReadOnlyList<RouteUrl> Learned { get => _learned; init => _learned = value; }

    /// <summary>Connects for the first time. Without that the server is of no use, and should not start.</summary>
    /// <param name="mayWait">Whether the server starts all the same, and goes on trying as after a lost connection.</param>
    /// <exception cref="IOException">No server can be reached, or none lets this one in; the message says why.</exception>
    public async Task ConnectAsync(bool mayWait = false)
    {
        UplinkLink? link = null;
        IOException? failure = null;
        foreach (var url in _options.Urls)
        {
            try
            {
                link = await _connector.ConnectAsync(url, _stopping.Token);
                break;
            }
            catch (IOException e)
            {
                failure = e;
            }
        }

        _running = ReportAsync(KeepAsync(link is null && !mayWait ? throw failure! : link, _stopping.Token));
    }

    /// <summary>Completes when the subscriptions made so far are known at the other end, if there is a connection.</summary>
    public Task SettleAsync() => _uplink.Connection?.SettleAsync() ?? Task.CompletedTask;

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (_uplink.IsShared)
        {
            _watching = ReportAsync(WatchTurnAsync(_stopping.Token));
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_running, _watching).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    public void Dispose() => _stopping.Dispose();

    private async Task WatchTurnAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(TurnInterval, _services.Time);
        for (var ticksWithout = 0; await timer.WaitForNextTickAsync(stopping);)
        {
            // Another server may be able to reach the clients. Repeat at the same interval, since the turn may come back to this server.
            ticksWithout = _uplink.Connection is null ? ticksWithout + 1 : 0;
            if (ticksWithout == TicksBeforeAnother)
            {
                _uplink.PassTurnOn();
                ticksWithout = 0;
            }

            if (!_uplink.TakeTurn())
            {
                continue;
            }

            // Settle before logging, so that a reader of the log can rely on it: a message sent after that line finds a server that is subscribed.
            await SettleAsync();
            if (_uplink.Answers)
            {
                LogTurnBegun(_services.Logger);
            }
            else
            {
                LogTurnEnded(_services.Logger);
            }
        }
    }

    /// <summary>Logs the failure of a background task. Both tasks should run until the server stops.</summary>
    private async Task ReportAsync(Task work)
    {
        try
        {
            await work;
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The server stops.
        }
        catch (Exception e)
        {
            LogGivenUp(_services.Logger, e);
        }
    }

    private Task KeepAsync(UplinkLink? first, CancellationToken stopping)
    {
        var (ready, lost, hasReported) = (first, first?.Url ?? _options.Urls[^1], false);
        return Redial.RunAsync(AttemptAsync, LongestPause, _services.Time, stopping);

        async Task<NextDial> AttemptAsync()
        {
            if ((ready ?? await ConnectAgainAsync(lost, hasReported, stopping)) is not { } link)
            {
                hasReported = true;
                return NextDial.AfterBackoff;
            }

            (ready, lost, hasReported) = (null, link.Url, false);
            var start = _services.Time.GetTimestamp();
            await ServeAsync(link, stopping);

            // Back off after a short-lived connection instead of reconnecting at once.
            return _services.Time.GetElapsedTime(start) > LongestPause ? NextDial.AtOnce with { ResetsBackoff = true } : NextDial.AfterBackoff;
        }
    }

    private async Task ServeAsync(UplinkLink link, CancellationToken stopping)
    {
        Learn(link.Url, link.Info);
        await using var transport = link.Transport;
        UplinkConnection? connection = null;
        using var outbound = _services.CreateOutbound(transport, () => connection);
        connection = new UplinkConnection(
            _services.Ledger.NextId(), transport, outbound, _services.Accounts.Global.Router, new ConnectionStatistics(Moment.Now(_services.Time)), link.Url,
            roomBytes: _services.Options.MaxPendingBytes / 2, _services.Logger)
        {
            MaxPayloadBytes = link.Info.MaxPayloadBytes,
        };
        await using var shutdown = stopping.Register(
            static state => ((UplinkConnection)state!).CloseAfterFlush(ClosedReason.ServerShutdown), connection);
        await new UplinkSession(connection, transport, _uplink, _services, info => Learn(link.Url, info)).RunAsync();
    }

    /// <summary>
    /// Remembers the servers listed in INFO, with the current URL's credentials. The remote server sends INFO whenever a server joins or leaves.
    /// </summary>
    private void Learn(RouteUrl there, UplinkInfo info)
    {
        if (info.Others.Count == 0)
        {
            return;
        }

        var named = info.Others
            .Select(text => RouteUrl.TryParse(text, out var url, UplinkOptions.DefaultPort) ? there with { Host = url.Host, Port = url.Port } : null)
            .OfType<RouteUrl>()
            .Where(url => !_options.Urls.Any(known => known.Address == url.Address));
        _learned = [.. named.Distinct().Take(MaxLearned)];
    }

    /// <summary>Tries each server in turn, ending with the one just lost; null if none connects.</summary>
    private async Task<UplinkLink?> ConnectAgainAsync(RouteUrl lost, bool hasReported, CancellationToken stopping)
    {
        foreach (var url in _options.Urls.Concat(_learned).Where(url => url.Address != lost.Address).Append(lost))
        {
            try
            {
                return await _connector.ConnectAsync(url, stopping);
            }
            catch (IOException e) when (hasReported)
            {
                LogFailedAgain(_services.Logger, e.Message);
            }
            catch (IOException e)
            {
                LogFailed(_services.Logger, e.Message);
            }
        }

        return null;
    }

    [LoggerMessage(1405, LogLevel.Error, "{Reason}")]
    private static partial void LogFailed(ILogger logger, string reason);

    [LoggerMessage(1406, LogLevel.Debug, "{Reason}")]
    private static partial void LogFailedAgain(ILogger logger, string reason);

    [LoggerMessage(1407, LogLevel.Error, "Streaming clients of the external NATS server are no longer served")]
    private static partial void LogGivenUp(ILogger logger, Exception exception);

    [LoggerMessage(1408, LogLevel.Information, "This server now serves the streaming clients for its cluster")]
    private static partial void LogTurnBegun(ILogger logger);

    [LoggerMessage(1409, LogLevel.Information, "Another server of the cluster now serves the streaming clients")]
    private static partial void LogTurnEnded(ILogger logger);
}

/// <summary>A connection over which this server has logged in.</summary>
/// <param name="Transport">The connection.</param>
/// <param name="Url">The URL that was dialed.</param>
/// <param name="Info">The remote server's INFO.</param>
internal sealed record UplinkLink(DialedTransport Transport, RouteUrl Url, UplinkInfo Info);
