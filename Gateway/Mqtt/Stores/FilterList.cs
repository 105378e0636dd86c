namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// Refers to a message with the subscriptions of a large session. The record of the session then has only those that have begun or changed since, so it stays
/// small. Only the record of a connected client has one.
/// </summary>
internal sealed record FilterList
{
    /// <summary>The sequence of the message, which is in the stream of the sessions.</summary>
    public ulong Sequence { get; init; }

    /// <summary>The filters in that message that the session no longer has.</summary>
    public string[] Ended { get; init => field = value ?? []; } = [];

    /// <summary>All subscriptions of the session, from those in the message and those in its record.</summary>
    public SubscriptionRecord[] Apply(SubscriptionRecord[] listed, SubscriptionRecord[] changed)
    {
        var ended = Ended.ToHashSet(StringComparer.Ordinal);
        var all = new OrderedDictionary<string, SubscriptionRecord>(StringComparer.Ordinal);
        foreach (var subscription in listed.Where(one => !ended.Contains(one.Filter)).Concat(changed))
        {
            all[subscription.Filter] = subscription;
        }

        return [.. all.Values];
    }
}
