namespace Bayou.Storage.Postgres;

/// <summary>Which messages a channel has. The first is one more than the last when there is none.</summary>
/// <param name="First">The first that readers see.</param>
/// <param name="Last">The last that was ever appended.</param>
/// <param name="LastLogIndex">Log index of its batch.</param>
/// <param name="Kept">Rows of messages before this one go. Between it and the first are trimmed ones whose ids deduplication still needs.</param>
internal readonly record struct MessageRange(ulong First, ulong Last, ulong LastLogIndex, ulong Kept)
{
    /// <summary>Range of a channel that never had a message.</summary>
    public static readonly MessageRange Empty = new(1, 0, 0, 1);
}
