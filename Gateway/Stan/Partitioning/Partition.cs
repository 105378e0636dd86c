using System.Text;
using Bayou.Records;

namespace Bayou.Gateway.Stan.Partitioning;

/// <summary>
/// The channels that this server owns when several servers share a cluster id: with <c>partitioning</c>, those that the limits name. Requests for another
/// server's channel go unanswered here. Every server accepts every client.
/// </summary>
/// <param name="channels">Names and patterns.</param>
/// <param name="server">Id that stays with the data directory. Ack inboxes include it, because all servers number their subscriptions alike.</param>
public sealed class Partition(IEnumerable<string> channels, Guid server)
{
    private readonly string[] _channels = [.. channels.Order(StringComparer.Ordinal)];

    /// <summary>
    /// How long to wait for an unknown client's session. When another server answers the connect request first, the client's next message may overtake that
    /// request here.
    /// </summary>
    public static TimeSpan Timeout { get; } = TimeSpan.FromSeconds(1);

    /// <summary>Names and patterns, in ordinal order.</summary>
    public IReadOnlyList<string> Channels => _channels;

    /// <summary>The prefix that distinguishes acks for this server's subscriptions from other servers' acks.</summary>
    internal AckPrefix Acks { get; } = new(server.ToString("N"));

    /// <summary>Whether this server owns a channel.</summary>
    public bool Owns(string channel) => PlaceOf(channel) >= 0;

    /// <summary>The first of another server's channels that overlaps this server's; null if there is none.</summary>
    public string? FindConflict(IEnumerable<string> others) =>
        others.FirstOrDefault(other => Array.Exists(_channels, own => Wildcards.Overlap(own, other)));

    /// <summary>Index of the first entry that matches a channel; -1 for none. Entries may overlap, and a message must be taken only once.</summary>
    internal int PlaceOf(string channel) => Array.FindIndex(_channels, pattern => Wildcards.Covers(pattern, channel));

    internal bool Owns(ReadOnlySpan<byte> channel) => Owns(Encoding.UTF8.GetString(channel));
}
