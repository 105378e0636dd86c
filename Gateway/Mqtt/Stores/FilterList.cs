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

    /// <summary>Finds the changes that <see cref="Apply"/> needs. They are few, since a session keeps the order of its filters and adds at the end.</summary>
    public static (List<SubscriptionRecord> Changed, List<string> Ended) Compare(SubscriptionRecord[] listed, SubscriptionRecord[] current)
    {
        var (changed, ended, next) = (new List<SubscriptionRecord>(), new List<string>(), 0);
        foreach (var former in listed)
        {
            if (next == current.Length || current[next].Filter != former.Filter)
            {
                ended.Add(former.Filter);
            }
            else if (current[next++] is var kept && kept != former)
            {
                changed.Add(kept);
            }
        }

        changed.AddRange(current.AsSpan(next));
        return (changed, ended);
    }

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
