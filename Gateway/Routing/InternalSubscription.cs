using Bayou.Gateway.Connections;
using Bayou.Gateway.Routes;

namespace Bayou.Gateway.Routing;

/// <summary>A subscription of the server itself, made by <see cref="SubjectRouter"/>.</summary>
public sealed class InternalSubscription : Subscription
{
    public InternalSubscription(byte[] subject, IInternalSubscriber subscriber, SubjectPredicate? predicate, InterestScope scope)
        : base(subject, queueGroup: null)
    {
        Subscriber = subscriber;
        Predicate = predicate;
        Scope = scope;
    }

    internal InternalSubscription(byte[] subject, IForwarder forwarder, InterestScope scope)
        : base(subject, queueGroup: null)
    {
        Forwarder = forwarder;
        Scope = scope;
    }

    /// <summary>Whose messages it takes.</summary>
    public InterestScope Scope { get; }

    /// <summary>Receiver of the messages; null where <see cref="Forwarder"/> takes them elsewhere.</summary>
    internal IInternalSubscriber? Subscriber { get; }

    internal IForwarder? Forwarder { get; }

    internal SubjectPredicate? Predicate { get; }

    /// <summary>Its number where this server is a client and subscribes to the same there. Guarded by the lock of <see cref="Uplinks.Uplink"/>.</summary>
    internal int Sid { get; set; }

    /// <summary>Whether it takes what comes over a route.</summary>
    internal bool Accepts(RouteConnection route) => Scope switch
    {
        InterestScope.Cluster => true,
        InterestScope.Expected => route.IsForeign,
        InterestScope.OwnClients => false,
        InterestScope.WithStandbys => !route.IsForeign,
        _ => route.IsServed,
    };
}

/// <summary>Forwards messages to another subject, or to another account, on behalf of their publisher.</summary>
internal interface IForwarder
{
    /// <summary>Dispatches a message where it belongs. Runs on the publisher's thread.</summary>
    /// <returns>What became of it there.</returns>
    PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher);
}

/// <summary>A part of this server that receives messages as if it were a client.</summary>
/// <remarks>Both methods run on the read loop of the publisher and must neither block nor throw.</remarks>
public interface IInternalSubscriber
{
    /// <summary>Whether consumers send to it as they do to a client that waits for messages. Default false.</summary>
    bool IsReceiver => false;

    /// <summary>Takes one message. Its spans are valid only during the call.</summary>
    void OnMessage(in PublishedMessage message);

    /// <summary>
    /// Called once after each read of a connection in which <see cref="OnMessage"/> was called at least once:
    /// the moment to act on everything that arrived together.
    /// </summary>
    void OnReadCompleted(Connection publisher);
}

/// <summary>Whose messages a subscription of the server itself takes.</summary>
public enum InterestScope
{
    /// <summary>
    /// Those of this server's own clients. Other Bayou servers have the same subscription for theirs, so they are never told of it, and
    /// what they pass on for other reasons is not taken. Foreign servers, which have not, are told where this server is the one to
    /// answer for their clients (<see cref="Routes.RouteMesh.ServesForeignServers"/>).
    /// </summary>
    ThisServer,

    /// <summary>
    /// Those of this server's own clients, and whatever a foreign server sends that matches. It is told of single subjects
    /// (<see cref="SubjectRouter.Expect"/>), where a pattern would have it send much that is for others.
    /// </summary>
    Expected,

    /// <summary>Those of this server's own clients alone: foreign servers answer such messages themselves.</summary>
    OwnClients,

    /// <summary>The same, and those of the clients of other Bayou servers with this cluster id, which stand by while this one serves.</summary>
    WithStandbys,

    /// <summary>Those of every client of the cluster, as with the subscription of a client.</summary>
    Cluster,
}
