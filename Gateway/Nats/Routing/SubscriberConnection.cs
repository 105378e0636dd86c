using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Routing;

/// <summary>The part of a client's connection that the dispatcher reads for each delivery. None of it is virtual, since a call would cost speed.</summary>
public abstract class SubscriberConnection : Connection
{
    private protected SubscriberConnection(
        ConnectionId id, IConnectionTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : base(ConnectionKind.Client, id, transport, outbound, router, statistics) => Subscriptions = new ClientSubscriptions(router);

    /// <summary>The client's wishes and credentials, from its CONNECT.</summary>
    public ConnectOptions Options { get; set; } = new();

    /// <summary>Permissions of the connection; null for everything.</summary>
    public ConnectionPermissions? Permissions { get; set; }

    /// <inheritdoc/>
    public sealed override string? User => Options.Login;

    /// <inheritdoc/>
    public sealed override IPublishRights? Rights => Permissions;

    /// <inheritdoc/>
    public sealed override UserPermissions? Granted => Permissions?.Granted;

    internal ClientSubscriptions Subscriptions { get; }

    /// <summary>Encodes the messages of a client that does not speak NATS; null for one that does.</summary>
    internal IMessageReceiver? Receiver { get; private protected set; }

    /// <summary>The name of the account whose subjects the client uses.</summary>
    internal abstract string AccountName { get; }

    internal sealed override string? RemoteName => Options.Name;

    /// <summary>Ends a subscription at once.</summary>
    internal void End(ClientSubscription subscription)
    {
        Outbound.EndSubscription(subscription, maxDeliveries: 0);
        Subscriptions.Remove(subscription);
    }

    private protected sealed override void EndInterest() => Subscriptions.Close();
}
