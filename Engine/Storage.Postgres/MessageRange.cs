namespace Bayou.Storage.Postgres;

/// <summary>The range of a channel's messages. The first sequence is one more than the last if the channel has no message.</summary>
/// <param name="First">First sequence that readers see.</param>
/// <param name="Last">Last sequence ever appended.</param>
/// <param name="LastLogIndex">Log index of the last batch.</param>
/// <param name="Kept">
/// Rows before this sequence are removed. From here up to the first sequence lie trimmed messages whose ids deduplication still needs.
/// </param>
internal readonly record struct MessageRange(ulong First, ulong Last, ulong LastLogIndex, ulong Kept)
{
    /// <summary>Range of a channel that never had a message.</summary>
    public static readonly MessageRange Empty = new(1, 0, 0, 1);
}
