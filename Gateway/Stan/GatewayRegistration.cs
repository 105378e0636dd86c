using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Shared.Calls;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Keeps the gateway registered. While the registration is current, the end of every session is announced here before anything relies on that end. After a gap,
/// <c>onRegained</c> is called before the registration becomes current again, since announcements may have been missed.
/// </summary>
internal sealed class GatewayRegistration(
    GatewayId id, Func<IGatewayRegistryGrain> registry, Action onRegained, TimeProvider time, ILogger logger, IGatewayTroubles? troubles = null) : IDisposable
{
    /// <summary>Number of consecutive failures at which a warning is logged.</summary>
    private const int QuietFailures = 10;

    /// <summary>Short enough for several renewals within the registry's lease.</summary>
    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private Task _renewing = Task.CompletedTask;
    private volatile IGatewayObserver? _gateway;
    private long _currentUntil = long.MinValue;
    private long _renewed;
    private int _failures;

    public bool IsCurrent => time.GetTimestamp() < Volatile.Read(ref _currentUntil);

    /// <summary>Whether the registry answers: one of the last two renewals has succeeded.</summary>
    public bool IsAnswered => IsCurrent && time.GetElapsedTime(Volatile.Read(ref _renewed)) < 2.5 * RenewInterval;

    /// <summary>Registers, and renews until <see cref="StopAsync"/>. A later call replaces the <paramref name="gateway"/> reference.</summary>
    public async Task StartAsync(IGatewayObserver gateway)
    {
        _gateway = gateway;
        await LeaderCalls.RetryAsync(time, RegisterAsync);
        if (_renewing.IsCompleted)
        {
            _renewing = RenewAsync(_stopping.Token);
        }
    }

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _renewing;
        lock (_gate)
        {
            Volatile.Write(ref _currentUntil, long.MinValue);
        }

        try
        {
            await registry().UnregisterAsync(id);
        }
        catch (Exception exception) when (exception.IsFailedCall() || exception is ObjectDisposedException)
        {
            // The silo went down before us, as after a failed start. The registration then expires with its lease, so there is nothing to report.
        }
    }

    public void Dispose() => _stopping.Dispose();

    private async Task RegisterAsync()
    {
        var asked = time.GetTimestamp();
        var lease = await registry().RegisterAsync(id, _gateway!, troubles?.Find());
        var until = asked + (long)(lease.TotalSeconds * time.TimestampFrequency);
        lock (_gate)
        {
            if (until < _currentUntil || _stopping.IsCancellationRequested)
            {
                return;
            }

            if (!IsCurrent)
            {
                onRegained();
            }

            Volatile.Write(ref _renewed, time.GetTimestamp());
            Volatile.Write(ref _currentUntil, until);
        }
    }

    private async Task RenewAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(RenewInterval, time);
        try
        {
            while (await timer.WaitForNextTickAsync(stopping))
            {
                // A call that went through a server which is gone takes ten seconds to fail, and must not hold up the next. A late answer still counts.
                using var late = new CancellationTokenSource(RenewInterval, time);
                await RenewOnceAsync().WaitAsync(late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (OperationCanceledException)
        {
            // The gateway stops.
        }
    }

    private async Task RenewOnceAsync()
    {
        try
        {
            await RegisterAsync();
            _failures = 0;
        }
        catch (Exception exception)
        {
            // Renewals must go on, whatever failed. The first few failures are not logged, since a failover ends within that time.
            if (Interlocked.Increment(ref _failures) == QuietFailures)
            {
                StreamingLog.RegistrationFailed(logger, exception);
            }
        }
    }
}
