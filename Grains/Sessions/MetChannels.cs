namespace Bayou.Grains.Sessions;

/// <summary>
/// The names of the channels that one wildcard subscription has met. Its acks say only a name and a sequence, so it must never be on two channels of one name:
/// a late ack for the deleted one would count for a message of the next. The session is written with each new channel, and stores only how many there have
/// been. If an activation finds fewer, one was deleted, and any new channel may have its name.
/// </summary>
/// <param name="wildcard">The subscription as it is stored.</param>
/// <param name="existing">All channels that match it now.</param>
internal sealed class MetChannels(WildcardSubscription wildcard, WildcardChannels.Matches existing)
{
    /// <summary>Further names are only counted, since a client may live for months and meet a channel for each job.</summary>
    private const int MaxNames = 20 * WildcardChannels.MaxCount;

    private readonly HashSet<string> _names =
        [.. existing.Channels.Where(channel => HasMet(wildcard, channel.Key.Value)).Select(static channel => channel.Value)];

    /// <summary>A new channel that is to be joined, and may have the name of a deleted one; null if there is none.</summary>
    public string? FindSuccessor(WildcardSubscription stored, WildcardChannels.Matches matches) =>
        NewIn(stored, matches).SkipLast(matches.Excess).FirstOrDefault(name => _names.Count < stored.Met || _names.Contains(name));

    /// <summary>Notes the new channels, and returns what is to be stored before they are joined; null if there are none.</summary>
    public WildcardSubscription? Add(WildcardSubscription stored, WildcardChannels.Matches matches)
    {
        var names = NewIn(stored, matches);
        var count = Math.Max(stored.Met, _names.Count) + names.Count;
        _names.UnionWith(names.Take(MaxNames - _names.Count));
        return names.Count == 0 ? null : stored with { MetTo = matches.Newest.Value, Met = count };
    }

    /// <summary>Earlier releases store only what they have joined.</summary>
    private static bool HasMet(WildcardSubscription stored, ulong group) => group <= stored.MetTo || group <= stored.JoinedTo;

    private static List<string> NewIn(WildcardSubscription stored, WildcardChannels.Matches matches) =>
        [.. matches.Channels.Where(channel => !HasMet(stored, channel.Key.Value)).Select(static channel => channel.Value)];
}
