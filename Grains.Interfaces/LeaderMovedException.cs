using Bayou.Records.Retries;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// The called grain is not on its channel's leader, or leadership moved during the call. Call again to reach the new leader. Whether the request took effect is
/// unknown, so a repeated request must be recognisable as a repeat.
/// </summary>
[GenerateSerializer, Alias("Bayou.LeaderMovedException")]
public sealed class LeaderMovedException : OrleansException, IFailedCall
{
    /// <summary>Whether faults have stopped the channel, so that there is no leader to wait for.</summary>
    [Id(1)] public bool IsStopped { get; init; }

    public LeaderMovedException()
    {
    }

    public LeaderMovedException(string message)
        : base(message)
    {
    }

    public LeaderMovedException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    /// <summary>Whether too many of the channel's servers are down for any leader, so that a caller should soon give up.</summary>
    [Id(0)] public bool IsAbsent { get; init; }

    CallOutcome IFailedCall.Outcome => IsStopped ? CallOutcome.Refused : CallOutcome.Unknown;

    /// <summary>The failure of a call to a channel that is absent.</summary>
    public static LeaderMovedException Absent() => new("Most of the servers that have a copy are down.") { IsAbsent = true };
}
