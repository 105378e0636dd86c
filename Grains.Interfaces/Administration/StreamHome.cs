namespace Bayou.Grains.Interfaces.Administration;

/// <summary>A stream of a super-cluster, with the cluster that has it.</summary>
public sealed record StreamHome
{
    /// <summary>The name; ACCOUNT/NAME in an account.</summary>
    public required string Name { get; init; }

    /// <summary>The cluster that has the stream.</summary>
    public required string Home { get; init; }

    /// <summary>Whether the server that answers reaches that cluster.</summary>
    public required bool InReach { get; init; }

    /// <summary>Its subjects, or the first few of them.</summary>
    public required IReadOnlyList<string> Subjects { get; init; }

    /// <summary>The cluster that it moves to. Only the two homes of a move know that.</summary>
    public string? MovingTo { get; init; }

    /// <summary>A sentence about a stream of another cluster that has its name, or some of its subjects; null for none.</summary>
    public string? Conflict { get; init; }
}
