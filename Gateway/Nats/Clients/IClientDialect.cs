using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Clients;

/// <summary>
/// Another protocol that one client speaks, in place of NATS. The client is one like all others for logins, limits, subscriptions, monitoring and reloads;
/// but its dialect reads and writes every byte, and keeps the time.
/// </summary>
internal interface IClientDialect : IClientOperationParser, IReadSequel, IMessageReceiver, IDisposable
{
    /// <summary>Messages that the client has not acknowledged, or that wait until it does. Any thread.</summary>
    long PendingCount { get; }

    /// <summary>Called once before the first read, if the client is admitted.</summary>
    void Begin();

    /// <inheritdoc cref="IPublisher.RefusePublish"/>
    void RefusePublish();

    /// <summary>Called when the connection has got new permissions, under <see cref="ClientSession.RightsGate"/>. Any thread.</summary>
    void TakeRights();

    /// <summary>Called once after the last read. The connection still takes bytes, unless it was aborted.</summary>
    Task EndAsync(ClosedReason reason);
}

/// <summary>The server's side of such a protocol.</summary>
internal interface IClientDialects
{
    /// <summary>Makes the dialect of a client that has just connected.</summary>
    IClientDialect Open(ClientSession session);

    /// <summary>Begins to make the stores that a NATS client's message needs; null if it need not wait. The task never fails.</summary>
    Task? Prepare(ClientConnection publisher, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers);

    /// <summary>
    /// Dispatches a NATS client's message if its headers ask for something of this protocol; null if they do not. On the read loop of the publisher.
    /// </summary>
    PublishOutcome? TryDispatch(ClientConnection publisher, in PublishedMessage message);
}
