using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Channels;

/// <summary>
/// Subscriptions by number, and by name, ack secret and client. A channel may have thousands, so neither finding nor counting them needs a scan.
/// </summary>
internal sealed class SubscriptionTable
{
    private readonly SortedDictionary<ulong, SubscriptionState> _all = [];
    private readonly NumberIndex<(string QueueGroup, string DurableName, string Client)> _names = new();
    private readonly NumberIndex<ulong> _secrets = new();
    private readonly NumberIndex<ClientId> _clients = new();

    /// <summary>All subscriptions, in the order of their numbers.</summary>
    public IReadOnlyCollection<SubscriptionState> All => _all.Values;

    /// <summary>Number of members, plus the number of subscriptions without a member.</summary>
    public int PlaceCount { get; private set; }

    /// <summary>Subscriptions that have members.</summary>
    public int ActiveCount { get; private set; }

    /// <summary>Number of volatile consumers that are recorded in the log.</summary>
    public int VolatileCount { get; private set; }

    public SubscriptionState? Find(ulong number) => _all.GetValueOrDefault(number);

    /// <summary>Finds a queue group by its names, or a durable by its name and its client.</summary>
    public SubscriptionState? Find(string queueGroup, string durableName, ClientId client) =>
        _names.First(KeyOf(queueGroup, durableName, client)) is { } number ? _all[number] : null;

    /// <summary>The subscription that has a member whose acks bear this secret.</summary>
    public SubscriptionState? FindBySecret(ulong secret) => _secrets.First(secret) is { } number ? _all[number] : null;

    /// <summary>The subscriptions of which a client is a member.</summary>
    public IEnumerable<SubscriptionState> Of(ClientId client) => _clients[client].Select(number => _all[number]);

    public void Add(SubscriptionState subscription)
    {
        _all.Add(subscription.Number, subscription);
        if (subscription.IsDurable || subscription.IsQueueGroup)
        {
            _names.Add(KeyOf(subscription.QueueGroup, subscription.DurableName, subscription.Client), subscription.Number);
        }

        foreach (var member in subscription.Members)
        {
            Note(subscription, member);
        }

        Count(subscription, 1);
    }

    public void Remove(ulong number)
    {
        if (!_all.Remove(number, out var subscription))
        {
            return;
        }

        Count(subscription, -1);
        _names.Remove(KeyOf(subscription.QueueGroup, subscription.DurableName, subscription.Client), number);
        foreach (var member in subscription.Members)
        {
            _secrets.Remove(member.AckSecret, number);
            _clients.Remove(member.Client, number);
        }
    }

    public void AddMember(ulong number, MemberState member)
    {
        if (Find(number) is { } subscription)
        {
            Count(subscription, -1);
            subscription.Add(member);
            Count(subscription, 1);
            Note(subscription, member);
        }
    }

    public void RemoveMember(ulong number, MemberId id)
    {
        if (Find(number) is not { } subscription)
        {
            return;
        }

        Count(subscription, -1);
        if (subscription.Remove(id) is { } member)
        {
            _secrets.Remove(member.AckSecret, number);
            if (!subscription.Members.Any(other => other.Client == member.Client))
            {
                _clients.Remove(member.Client, number);
            }
        }

        Count(subscription, 1);
    }

    /// <summary>Replaces a consumer's settings.</summary>
    public void Change(ulong number, ConsumerRecord consumer)
    {
        if (Find(number) is { } subscription)
        {
            Count(subscription, -1);
            subscription.Change(consumer);
            Count(subscription, 1);
        }
    }

    private static (string QueueGroup, string DurableName, string Client) KeyOf(string queueGroup, string durableName, ClientId client) =>
        (queueGroup, durableName, queueGroup.Length > 0 ? string.Empty : client.Value);

    private void Note(SubscriptionState subscription, MemberState member)
    {
        _secrets.Add(member.AckSecret, subscription.Number);
        _clients.Add(member.Client, subscription.Number);
    }

    private void Count(SubscriptionState subscription, int sign)
    {
        PlaceCount += sign * Math.Max(1, subscription.Members.Count);
        ActiveCount += subscription.Members.Count > 0 ? sign : 0;
        VolatileCount += subscription.Consumer is { IsVolatile: true } ? sign : 0;
    }
}
