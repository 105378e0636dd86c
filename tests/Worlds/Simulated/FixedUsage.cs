using Bayou.Gateway.SystemServices.Monitoring;

namespace Bayou.Worlds.Simulated;

/// <summary>The memory and processor use that a simulated server shows. The real figures would change its pages and events from run to run.</summary>
internal sealed class FixedUsage : IProcessUsage
{
    public long MemoryBytes => 100 << 20;

    public double MeasureCpu() => 0;
}
