using System.Text;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Lets one server of each streaming cluster answer the clients of foreign servers on the same routes: the server whose turn it is, and another when that one
/// is lost. Servers that share only a cluster id take no turns: the first in order answers. If a streaming server with this cluster id is already a client of
/// the foreign servers, its clients stay with it: a second server's answers would end their sessions.
/// </summary>
internal sealed partial class ForeignClients(
    RouteMesh mesh, StreamingOptions streaming, StoreOrder order, TimeProvider time, ILogger<ForeignClients> logger, IResponderLease? turn = null)
    : BackgroundService
{
    /// <summary>Time in which a streaming server that lost its NATS server subscribes again: NATS clients retry every two seconds.</summary>
    internal static readonly TimeSpan Moment = TimeSpan.FromSeconds(3);

    /// <summary>Time after which the subscriptions behind a new route are known. Clients ask once, and wait for two seconds or more.</summary>
    internal static readonly TimeSpan Introduction = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly byte[] _discover = Encoding.UTF8.GetBytes($"{streaming.DiscoverPrefix}.{streaming.ClusterId}");
    private long _freeSince = time.GetTimestamp();
    private bool _hasBeenTaken;
    private bool _hasToldWhy;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            Look();
        }
    }

    /// <summary>Starts or stops answering the clients of foreign servers.</summary>
    internal void Look()
    {
        // Every server checks, even out of turn, so that the next one to take over need not wait.
        var isTaken = mesh.IsWantedAtForeignServers(_discover);
        if (isTaken is not false)
        {
            _freeSince = time.GetTimestamp();
        }

        _hasBeenTaken |= isTaken is true;
        var isOurs = order.IsFirst && turn?.IsOurs != false;
        var pause = _hasBeenTaken ? Moment : Introduction;
        var answers = isOurs && isTaken is not null && (mesh.ServesForeignServers || time.GetElapsedTime(_freeSince) >= pause);
        if (mesh.ServesForeignServers != answers)
        {
            mesh.ServesForeignServers = answers;
            LogTurn(answers);
        }

        if (isOurs && !answers && isTaken is true && !_hasToldWhy)
        {
            _hasToldWhy = true;
            LogTaken(streaming.ClusterId);
        }
    }

    [LoggerMessage(5107, LogLevel.Debug, "Whether this server answers the streaming clients of foreign servers: {IsOurs}")]
    private partial void LogTurn(bool isOurs);

    [LoggerMessage(5108, LogLevel.Warning,
        "Streaming clients of foreign NATS servers are not served: another streaming server there has the cluster id {ClusterId}")]
    private partial void LogTaken(string clusterId);
}
