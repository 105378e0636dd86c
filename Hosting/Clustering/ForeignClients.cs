using System.Text;
using Bayou.Gateway.Routes;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Has one server of each streaming cluster answer the clients of foreign servers on the same routes, and another one when that is lost: the one whose turn it
/// is. Servers that share no more than a cluster id know nothing of turns: the first answers. Clients that have a streaming server of this cluster id
/// already, which is connected to the foreign servers as they are, stay with it: they would take a second one for the end of their session.
/// </summary>
internal sealed partial class ForeignClients(
    RouteMesh mesh, StreamingOptions streaming, StoreOrder order, TimeProvider time, ILogger<ForeignClients> logger, IForeignTurn? turn = null)
    : BackgroundService
{
    /// <summary>A streaming server that has lost its NATS server is subscribed again after this: clients of NATS try every two seconds.</summary>
    internal static readonly TimeSpan Moment = TimeSpan.FromSeconds(3);

    /// <summary>So long after a route began it is known who is subscribed behind it. Clients ask once, and wait for two seconds or more.</summary>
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

    /// <summary>Begins to answer, or ends it.</summary>
    internal void Look()
    {
        // Servers look whether it is their turn or not, so that the next one need not wait.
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
