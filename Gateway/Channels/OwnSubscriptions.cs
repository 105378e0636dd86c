using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Channels;

/// <summary>
/// The subscriptions made over one connection, whose clients must get their own messages before the pub acks. One channel can have thousands, so a change
/// touches one entry only, and the list is built only when a publish needs it. Any thread.
/// </summary>
internal sealed class OwnSubscriptions
{
    private const int MaxChannels = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<ChannelName, Subscribers> _channels = [];

    /// <summary>Subscriptions to a channel over this connection. Any thread.</summary>
    public SubscriptionId[] To(ChannelName channel)
    {
        lock (_gate)
        {
            return _channels.TryGetValue(channel, out var known) ? known.List ??= [.. known.Clients.Keys] : [];
        }
    }

    public void Add(ChannelName channel, SubscriptionId subscription, ClientId client)
    {
        lock (_gate)
        {
            if (_channels.TryGetValue(channel, out var known))
            {
                known.List = null;
                known.Clients[subscription] = client;
            }
            else if (_channels.Count < MaxChannels)
            {
                _channels.Add(channel, new Subscribers { Clients = { [subscription] = client } });
            }
        }
    }

    /// <summary>
    /// Removes a subscription that has ended. Without an id, all subscriptions to the channel are removed, and the others lose the guarantee of getting their
    /// own messages before the pub acks.
    /// </summary>
    public void Remove(ChannelName channel, SubscriptionId? subscription)
    {
        lock (_gate)
        {
            if (_channels.TryGetValue(channel, out var known))
            {
                known.List = null;
                if (subscription is not { } ended || (known.Clients.Remove(ended) && known.Clients.Count == 0))
                {
                    _channels.Remove(channel);
                }
            }
        }
    }

    /// <summary>Removes all subscriptions of a client.</summary>
    public void Remove(ClientId client)
    {
        lock (_gate)
        {
            foreach (var (channel, known) in _channels)
            {
                foreach (var (subscription, _) in known.Clients.Where(pair => pair.Value == client))
                {
                    Remove(channel, subscription);
                }
            }
        }
    }

    private sealed class Subscribers
    {
        public Dictionary<SubscriptionId, ClientId> Clients { get; } = [];

        /// <summary>Cached keys of <c>Clients</c>; null after a change.</summary>
        public SubscriptionId[]? List { get; set; }
    }
}
