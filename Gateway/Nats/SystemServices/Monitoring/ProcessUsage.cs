namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>Measures the memory and the processor use of this process.</summary>
internal sealed class ProcessUsage(TimeProvider time) : IProcessUsage
{
    private readonly Lock _gate = new();
    private long _lastAsked = time.GetTimestamp();
    private TimeSpan _lastUsed = Environment.CpuUsage.TotalTime;
    private double _percent;

    public long MemoryBytes => Environment.WorkingSet;

    public double MeasureCpu()
    {
        lock (_gate)
        {
            var elapsed = time.GetElapsedTime(_lastAsked);
            if (elapsed < TimeSpan.FromMilliseconds(100))
            {
                return _percent;
            }

            var used = Environment.CpuUsage.TotalTime;
            _percent = Math.Round(100 * ((used - _lastUsed) / elapsed), 1);
            _lastAsked = time.GetTimestamp();
            _lastUsed = used;
            return _percent;
        }
    }
}
