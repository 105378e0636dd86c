using System.Text;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Stan.Partitioning;

/// <summary>
/// The channels of a server that shares its cluster id with others, each of which has some: with <c>partitioning</c>, those that the limits
/// name. What is for another server's channel goes unanswered here. Every server welcomes every client.
/// </summary>
/// <param name="channels">Names and patterns.</param>
/// <param name="server">Stays with the data directory. Servers number their subscriptions alike, so ack inboxes say whose they are.</param>
public sealed class Partition(IEnumerable<string> channels, Guid server)
{
    private readonly string[] _channels = [.. channels.Order(StringComparer.Ordinal)];

    /// <summary>
    /// How long a client that is not known may take to become so: what it sends here may overtake its connect request, which another server was
    /// the first to answer.
    /// </summary>
    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(1);

    /// <summary>Names and patterns, in ordinal order.</summary>
    public IReadOnlyList<string> Channels => _channels;

    /// <summary>Tells acks for this server's subscriptions from others.</summary>
    internal AckPrefix Acks { get; } = new(server.ToString("N"));

    /// <summary>Whether this server has a channel.</summary>
    public bool Owns(string channel) => PlaceOf(channel) >= 0;

    /// <summary>The first of another server's channels that this one has, too; null if there is none.</summary>
    public string? FindConflict(IEnumerable<string> others) =>
        others.FirstOrDefault(other => Array.Exists(_channels, own => ChannelPattern.Overlap(own, other)));

    /// <summary>The first entry that a channel belongs to; -1 for none. Entries may overlap, and a message is to be taken once.</summary>
    internal int PlaceOf(string channel) => Array.FindIndex(_channels, pattern => ChannelPattern.Matches(pattern, channel));

    internal bool Owns(ReadOnlySpan<byte> channel) => Owns(Encoding.UTF8.GetString(channel));
}
