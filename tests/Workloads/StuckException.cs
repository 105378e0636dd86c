namespace Bayou.Workloads;

/// <summary>Ends a workload that cannot go on, since a server does not give what it owes. It counts as a finding.</summary>
/// <param name="symptom">The same words in each world, such as <c>request: STREAM.CREATE is never answered</c>.</param>
/// <param name="details">Names and answers of this world.</param>
public sealed class StuckException(string symptom, string details) : Exception(details)
{
    public string Symptom => symptom;
}
