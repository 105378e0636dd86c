namespace Bayou.Workloads.Ledgers;

/// <summary>A broken promise.</summary>
/// <param name="Symptom">The same words in each world, by which known faults are listed: <c>kind: anomaly, circumstance</c>.</param>
/// <param name="Details">Its first case in this world, with the life of the message.</param>
public sealed record Finding(string Symptom, string Details)
{
    /// <summary>When its first case was found.</summary>
    public TimeSpan FoundAt { get; init; }

    public int Count { get; set; } = 1;
}
