using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>A group's row, which holds its state at the last checkpoint.</summary>
internal sealed record GroupRow(
    GroupId Group, StoredHardState HardState, ulong AppliedIndex, ulong AppliedTerm, ReadOnlyMemory<byte> State, MessageRange Messages)
{
    /// <summary>The row stays until the sweeper has removed the group's other rows.</summary>
    public bool IsDeleted { get; init; }

    /// <inheritdoc cref="RecoveredGroup.LostCount"/>
    public ulong LostCount { get; init; }
}
