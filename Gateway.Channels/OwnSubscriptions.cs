using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Channels;

/// <summary>
/// The subscriptions that were made over one connection, whose clients get their own messages before the acks for them. There can be thousands to one
/// channel, so a change touches one, and a list is made only for a publish. Any thread.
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

    /// <summary>A subscription has ended; without its id all of the channel are forgotten, which costs the others their place before the acks.</summary>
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

    /// <summary>All subscriptions of a client have ended.</summary>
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

        /// <summary>Its keys, since the last change.</summary>
        public SubscriptionId[]? List { get; set; }
    }
}
