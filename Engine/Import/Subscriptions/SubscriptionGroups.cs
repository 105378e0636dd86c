namespace Bayou.Import.Subscriptions;

/// <summary>
/// Assembles the server's records into subscriptions, by the rules of the server's own recovery: a subscription whose client is not connected is an offline
/// durable, or is dropped.
/// </summary>
internal static class SubscriptionGroups
{
    public static IReadOnlyList<SourceSubscription> Assemble(IEnumerable<StoredSubscription> stored, IReadOnlySet<string> clients)
    {
        var found = new List<SourceSubscription>();
        foreach (var group in stored.GroupBy(KeyOf))
        {
            if ((group.Key.QueueGroup.Length > 0 ? Gather(group, clients) : Take(group.Last(), clients)) is { } subscription)
            {
                found.Add(subscription);
            }
        }

        return found;
    }

    /// <summary>
    /// The grouping key: members of a queue group share one, and a plain subscription has its own, by its id. A durable is there twice if the record of its
    /// removal is damaged, and then the newer one counts.
    /// </summary>
    private static (string QueueGroup, bool IsDurable, string Client, string Durable, ulong Number) KeyOf(StoredSubscription subscription) =>
        subscription.IsQueueMember ? (subscription.State.QueueGroup, subscription.IsDurable, "", "", 0)
        : subscription.State.DurableName.Length > 0 ? ("", true, subscription.State.ClientId, subscription.State.DurableName, 0)
        : ("", subscription.IsDurable, "", "", subscription.State.Id);

    private static SourceSubscription? Take(StoredSubscription stored, IReadOnlySet<string> clients)
    {
        var isOnline = !stored.State.IsClosed && clients.Contains(stored.State.ClientId);
        return !isOnline && !stored.IsDurable ? null : new SourceSubscription
        {
            DurableName = stored.State.DurableName,
            QueueGroup = string.Empty,
            Client = stored.State.ClientId,
            LastSent = stored.State.LastSent,
            Pending = [.. stored.Pending],
            Members = isOnline ? [stored.ToMember()] : [],
            LastMember = isOnline ? null : stored.ToMember(),
        };
    }

    private static SourceSubscription? Gather(IEnumerable<StoredSubscription> group, IReadOnlySet<string> clients)
    {
        var members = group.Where(member => clients.Contains(member.State.ClientId) && !member.State.IsClosed).ToList();

        // The server keeps the last member of a durable group with no client id, or as closed. Any other member without its client is left over from a crash.
        var shadow = group.Where(member => member.IsDurable && (member.State.ClientId.Length == 0 || member.State.IsClosed))
            .MaxBy(member => member.State.LastSent);
        if (members.Count == 0 && shadow is null)
        {
            return null;
        }

        var counted = shadow is null ? members : [.. members, shadow];
        var (durable, queue) = NamesOf(counted[0]);
        return new SourceSubscription
        {
            DurableName = durable,
            QueueGroup = queue,
            Client = counted[0].State.ClientId,
            LastSent = counted.Max(member => member.State.LastSent),
            Pending = [.. counted.SelectMany(member => member.Pending).Distinct().Order()],
            Members = [.. members.Select(member => member.ToMember())],
            LastMember = members.Count == 0 ? shadow!.ToMember() : null,
        };
    }

    /// <summary>A durable group is kept as <c>durable:group</c>; the durable's name has no colon.</summary>
    private static (string Durable, string Queue) NamesOf(StoredSubscription member)
    {
        var name = member.State.QueueGroup;
        var colon = member.IsDurable ? name.IndexOf(':', StringComparison.Ordinal) : -1;
        return colon < 0 ? (string.Empty, name) : (name[..colon], name[(colon + 1)..]);
    }
}
