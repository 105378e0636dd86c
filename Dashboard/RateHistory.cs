using Microsoft.Extensions.Hosting;

namespace Bayou.Dashboard;

/// <summary>
/// Messages that the cluster stored per second in the last hour, so that the chart is already filled when a user opens the page: one rate for every five
/// seconds of the monotonic clock.
/// </summary>
/// <param name="count">Messages that were ever stored; null if that is not known now.</param>
/// <param name="time">The clock.</param>
internal sealed class RateHistory(Func<Task<long?>> count, TimeProvider time) : BackgroundService
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    public const int MaxCount = 720;

    private readonly Lock _gate = new();
    private readonly Queue<double> _rates = new(MaxCount);
    private (long Count, long Timestamp)? _last;

    /// <summary>The oldest first. Any thread.</summary>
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

    /// <summary>Where the number could not be had for a while, the next one stands for that time, too.</summary>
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
            // The server starts or stops, or others do not answer. A chart is no reason to say so.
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
