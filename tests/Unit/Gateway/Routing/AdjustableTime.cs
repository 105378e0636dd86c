using Microsoft.Extensions.Time.Testing;

namespace Bayou.Unit.Gateway.Routing;

/// <summary>Time on a machine whose wall clock can be set.</summary>
internal sealed class AdjustableTime : FakeTimeProvider
{
    /// <summary>Difference of the wall clock.</summary>
    public TimeSpan Ahead { get; set; }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Ahead;

    public override long GetTimestamp() => base.GetUtcNow().Ticks;
}
