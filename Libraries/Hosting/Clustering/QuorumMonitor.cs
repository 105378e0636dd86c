using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Withdraws the streaming side while this server reaches no majority of its cluster or has no silo, and restores it afterwards. A failover does not trigger
/// it: one lost silo leaves a majority, and if several fall silent for a moment, clients wait.
/// </summary>
internal sealed class QuorumMonitor : BackgroundService
{
    internal static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly int _maxMisses;
    private readonly Func<bool> _reachesMajority;
    private readonly Action _onLost;
    private readonly Action _onFound;
    private readonly TimeProvider _time;

    public QuorumMonitor(ReplicaHost replicas, CurrentSilo silo, StanGateway gateway, StreamingOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        _maxMisses = MissesIn(options.MajorityTimeout);
        var logger = loggers.CreateLogger(StreamingServer.LogCategory);
        var hasSaid = false;

        // A cluster whose servers are started together has no majority for a while.
        _reachesMajority = () => gateway.IsStarting || (replicas.ReachesMajority && (silo.IsActive || !gateway.HasServed));
        _onLost = () =>
        {
            if (replicas is { IsFormed: true, ReachesMajority: false })
            {
                hasSaid = true;
                ServerLog.MajorityLost(logger, replicas.DescribeAbsent());
            }

            gateway.Withdraw();
        };
        _onFound = () =>
        {
            if (hasSaid)
            {
                hasSaid = false;
                ServerLog.MajorityFound(logger);
            }

            gateway.Restore();
        };
        _time = time;
    }

    /// <summary>Takes callbacks instead of the parts of a server.</summary>
    internal QuorumMonitor(TimeSpan timeout, Func<bool> reachesMajority, Action onLost, Action onFound, TimeProvider time) =>
        (_maxMisses, _reachesMajority, _onLost, _onFound, _time) = (MissesIn(timeout), reachesMajority, onLost, onFound, time);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => WatchAsync(stoppingToken);

    /// <summary>
    /// Number of consecutive checks without a majority that make up the timeout. Checks are counted instead of time, since after a process pause all other
    /// servers seem to have been silent.
    /// </summary>
    private static int MissesIn(TimeSpan timeout) => Math.Max(1, (int)(timeout / Interval));

    internal async Task WatchAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(Interval, _time);
        for (var misses = 0; await timer.WaitForNextTickAsync(stopping);)
        {
            if (!_reachesMajority())
            {
                misses++;
                if (misses == _maxMisses)
                {
                    _onLost();
                }

                continue;
            }

            if (misses >= _maxMisses)
            {
                _onFound();
            }

            misses = 0;
        }
    }
}
