using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting;

/// <summary>
/// Slowly and repeatedly reads everything on disk, so that damage in unread data is found while another replica, or a backup, can still mend it.
/// </summary>
internal sealed partial class ScrubService(SiloStore store, TimeSpan interval, IReplicaScheduler scheduler, TimeProvider time, ILogger<ScrubService> logger)
    : BackgroundService
{
    /// <summary>Delay before the first pass, since a start needs the disk for other work.</summary>
    public static readonly TimeSpan FirstDelay = TimeSpan.FromHours(1);

    /// <summary>Read rate, low enough not to slow down the server's own use of the disk.</summary>
    public const long BytesPerSecond = 8 << 20;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (interval <= TimeSpan.Zero)
        {
            return;
        }

        await Task.Delay(FirstDelay < interval ? FirstDelay : interval, time, stoppingToken);
        while (true)
        {
            var start = time.GetTimestamp();
            await PassAsync(stoppingToken);
            while (interval - time.GetElapsedTime(start) is var rest && rest > TimeSpan.Zero)
            {
                await Task.Delay(TimerRange.Fit(rest), time, stoppingToken);
            }
        }
    }

    private async Task PassAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);
        var bytes = 0L;
        while (await timer.WaitForNextTickAsync(stopping))
        {
            var step = await scheduler.RunBlockingAsync(() => store.Scrub(BytesPerSecond));
            bytes += step.Bytes;
            if (step.FaultCount > 0)
            {
                LogDamage(step.FaultCount);
            }

            if (step.IsPassComplete)
            {
                LogComplete(bytes);
                return;
            }
        }
    }

    [LoggerMessage(5017, LogLevel.Error, "Store has {Count} damaged files: other replicas repair them, anything else needs a backup")]
    private partial void LogDamage(int count);

    [LoggerMessage(5018, LogLevel.Debug, "Scrub finished: {Bytes} bytes on disk were read and checked")]
    private partial void LogComplete(long bytes);
}
