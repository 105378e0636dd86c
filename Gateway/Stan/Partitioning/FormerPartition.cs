namespace Bayou.Gateway.Stan.Partitioning;

/// <summary>The partition that a server may have been before this start, and whose ack inboxes its subscribers would still have.</summary>
/// <param name="server">The id that stays with the data directory.</param>
public sealed class FormerPartition(Guid server)
{
    internal AckPrefix Acks { get; } = new Partition([], server).Acks;
}
