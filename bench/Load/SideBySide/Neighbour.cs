namespace Bayou.Load.SideBySide;

/// <summary>Work that servers do beside a small stream.</summary>
/// <param name="Work">Works until it is done or the time of the row is up.</param>
public sealed record Neighbour(Action<CancellationToken> Work)
{
    /// <summary>A count of bytes that grows only while the work goes on, and the word for them; null where the work waits for each of its steps.</summary>
    public (string Verb, Func<long> Count)? Bytes { get; init; }

    /// <summary>Runs right before the row, and is not measured.</summary>
    public Action? Begin { get; init; }

    /// <summary>Whether the row goes on after its time until the work is done.</summary>
    public bool MayOverrun { get; init; }
}
