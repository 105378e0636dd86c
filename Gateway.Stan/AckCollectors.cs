using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Finds the collector of the acks that one connection sends for one subscription. Gateways are not told of each subscription that ends, so a collector goes
/// when it was not used for a while. Nothing is lost with it: its connection knows it until all its acks are delivered. They wait until
/// <paramref name="serving"/> has ended.
/// </summary>
internal sealed class AckCollectors(ChannelClient channels, Task serving, ILogger logger)
{
    /// <summary>More collectors than are used within seconds, unless a client makes up ack inboxes.</summary>
    private const int Limit = 256 * 1024;

    private readonly RecentlyUsed<(StanConnection Connection, AckInbox Inbox, ChannelName? Channel), AckCollector> _recent =
        new(channels.Time) { Limit = Limit };

    /// <summary>With a <paramref name="channel"/> for what a subscription by wildcard has there.</summary>
    public AckCollector Find(StanConnection connection, AckInbox inbox, ChannelName? channel = null) =>
        _recent.GetOrAdd((connection, inbox, channel), static (key, self) => self.Create(key.Connection, key.Inbox, key.Channel), this);

    private AckCollector Create(StanConnection connection, AckInbox inbox, ChannelName? channel) =>
        new(connection, inbox, channels, serving, logger, channel);
}
