using Microsoft.Extensions.Hosting;

namespace Bayou.Dashboard;

/// <summary>
/// Messages that the cluster stored per second in the last hour, so that the chart is already filled when a user opens the page: one rate for every five
/// seconds of the monotonic clock.
/// </summary>
/// <param name="count">Returns the number of messages ever stored; null if it is not known now.</param>
/// <param name="time">The clock.</param>
internal sealed class RateHistory(Func<Task<long?>> count, TimeProvider time) : BackgroundService
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    public const int MaxCount = 720;

    private readonly Lock _gate = new();
    private readonly Queue<double> _rates = new(MaxCount);
    private (long Count, long Timestamp)? _last;

    /// <summary>The rates, oldest first. Any thread.</summary>
    public double[] Rates
    {
        get
        {
            lock (_gate)
            {
                return [.. _rates];
            }
        }
    }

    /// <summary>Takes a sample. If the count was unavailable for a while, the new rate fills that gap, too.</summary>
    internal async Task SampleAsync()
    {
        if (await TryCountAsync() is not { } stored)
        {
            return;
        }

        var now = time.GetTimestamp();
        if (_last is { } last)
        {
            var elapsed = time.GetElapsedTime(last.Timestamp, now);
            Add(Math.Max(0, stored - last.Count) / elapsed.TotalSeconds, Math.Max(1, (int)Math.Min(MaxCount, Math.Round(elapsed / Interval))));
        }

        _last = (stored, now);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            await SampleAsync();
        }
    }

    private async Task<long?> TryCountAsync()
    {
        try
        {
            return await count();
        }
        catch (Exception)
        {
            // The server is starting or stopping, or other servers do not answer. A gap in a chart is not worth a log line.
            return null;
        }
    }

    private void Add(double rate, int times)
    {
        lock (_gate)
        {
            for (; times > 0; times--)
            {
                if (_rates.Count == MaxCount)
                {
                    _rates.Dequeue();
                }

                _rates.Enqueue(rate);
            }
        }
    }
}
