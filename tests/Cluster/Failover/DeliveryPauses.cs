using System.Diagnostics;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Failover;

/// <summary>Notes the longest pause between two deliveries to one reader.</summary>
internal sealed class DeliveryPauses
{
    private readonly Lock _noting = new();
    private TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long? _last;

    public TimeSpan Longest { get; private set; }

    /// <summary>Waits for a delivery after this call.</summary>
    public Task NextAsync()
    {
        lock (_noting)
        {
            _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _next.Task.WaitAsync(Timeouts.Long);
        }
    }

    public void NoteDelivery()
    {
        lock (_noting)
        {
            var pause = _last is { } last ? Stopwatch.GetElapsedTime(last) : TimeSpan.Zero;
            (Longest, _last) = (pause > Longest ? pause : Longest, Stopwatch.GetTimestamp());
            _next.TrySetResult();
        }
    }
}
