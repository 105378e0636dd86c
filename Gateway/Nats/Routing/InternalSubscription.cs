using Bayou.Gateway.Protocol;
using Bayou.Records;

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

    internal InternalSubscription(byte[] subject, IForwarder forwarder, InterestScope scope, SubjectPredicate? predicate = null)
        : base(subject, queueGroup: null)
    {
        Forwarder = forwarder;
        Predicate = predicate;
        Scope = scope;
    }

    /// <summary>Which clients' messages the subscription takes.</summary>
    public InterestScope Scope { get; }

    /// <summary>Whether it takes only messages that come from other clusters.</summary>
    internal bool IsForOtherClusters => Scope is InterestScope.OtherClustersAlone or InterestScope.OtherDomains or InterestScope.NearestOfDomain;

    /// <summary>Whether it also gets what its account imports as streams. Only for one that <see cref="SubjectRouter.Replace"/> adds.</summary>
    public bool TakesImports { get; init; }

    /// <summary>Receiver of the messages; null where <see cref="Forwarder"/> takes them elsewhere.</summary>
    internal IInternalSubscriber? Subscriber { get; }

    internal IForwarder? Forwarder { get; }

    internal SubjectPredicate? Predicate { get; }

    /// <summary>The subscription's sid on the uplink, if this server is a client of another. Guarded by the lock of <see cref="Uplink"/>.</summary>
    internal int Sid { get; set; }

    /// <summary>The first of some subscriptions that takes a subject; null if none does.</summary>
    public static InternalSubscription? FindMatch(InternalSubscription[] subscriptions, ReadOnlySpan<byte> subject)
    {
        foreach (var subscription in subscriptions)
        {
            if (Wildcards.Matches(subscription.Subject, subject))
            {
                return subscription;
            }
        }

        return null;
    }
}

/// <summary>Forwards messages to another subject, or to another account, on behalf of their publisher.</summary>
internal interface IForwarder
{
    /// <summary>Whether it may be given a message that only probes its path, and leaves no mark of it. Default false.</summary>
    bool TakesProbes => false;

    /// <summary>Whether it knows that no client waits for a reply that it would forward from this subject. Default false.</summary>
    bool IsAbandoned(ReadOnlySpan<byte> subject) => false;

    /// <summary>Dispatches a message at its destination. Runs on the publisher's thread.</summary>
    /// <returns>The outcome at the destination.</returns>
    PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher);
}

/// <summary>A part of this server that receives messages as if it were a client.</summary>
/// <remarks>Both methods run on the read loop of the publisher and must neither block nor throw.</remarks>
public interface IInternalSubscriber
{
    /// <summary>Whether consumers treat this subscriber like a client that waits for messages. Default false.</summary>
    bool IsReceiver => false;

    /// <summary>Whether it never answers, like a stream that records the requests and replies of others. Default false.</summary>
    bool IsSilent => false;

    /// <summary>Whether it also takes the acks that a server which has not joined passes on for its clients. Default false.</summary>
    bool TakesRelayedAcks => false;

    /// <summary>Takes one message. Its spans are valid only during the call.</summary>
    void OnMessage(in PublishedMessage message);

    /// <summary>Says what a stream would do with a message that is traced, without taking it. Null, the default, for other subscribers.</summary>
    TracedStore? Trace(in PublishedMessage message) => null;

    /// <summary>
    /// Called once after each read of a connection in which <see cref="OnMessage"/> was called at least once:
    /// the moment to act on everything that arrived together.
    /// </summary>
    void OnReadCompleted(IPublisher publisher);
}

/// <summary>The stream that a traced message reaches, with the subject under which it is stored there, or the reason why it is not.</summary>
public sealed record TracedStore(string Stream, string? Subject, string? Error);

/// <summary>Which clients' messages an internal subscription takes.</summary>
public enum InterestScope
{
    /// <summary>
    /// Messages of this server's own clients. Other Bayou servers have the same subscription for their clients, so it is never announced to them, and
    /// messages that they relay for other reasons are ignored. Foreign servers lack it, so it is announced to them if this server answers their
    /// clients (<c>RouteMesh.ServesForeignServers</c>).
    /// </summary>
    ThisServer,

    /// <summary>
    /// Messages of this server's own clients, and any matching message from a foreign server. Foreign servers are told single subjects
    /// (<see cref="SubjectRouter.Expect"/>), because a pattern would make them send many messages meant for others.
    /// </summary>
    Expected,

    /// <summary>Messages of this server's own clients and of its leaf connections: foreign servers on routes answer such messages themselves.</summary>
    OwnClients,

    /// <summary>
    /// Like <see cref="OwnClients"/>, but leaves are told only single subjects (<see cref="SubjectRouter.OfferToLeaves"/>). The other server has the same
    /// pattern, so each would get all messages that are meant for the other. It also takes the replies that another cluster routes to this server,
    /// such as acks.
    /// </summary>
    Unannounced,

    /// <summary>Messages of this server's own clients, and of the clients of its standbys: the other Bayou servers with this cluster id.</summary>
    WithStandbys,

    /// <summary>Messages of every client of the cluster and of its super-cluster, as for a client's subscription.</summary>
    Cluster,

    /// <summary>Messages of this server's own clients, and those that enter the cluster here from another cluster of its super-cluster.</summary>
    OtherClusters,

    /// <summary>Messages of this server's own clients, and no others.</summary>
    Local,

    /// <summary>Messages that enter this server from another cluster of the super-cluster, and no others. The same holds for the next two.</summary>
    OtherClustersAlone,

    /// <summary>Messages of the clusters that have another JetStream, or none. The others find a stream by their directory.</summary>
    OtherDomains,

    /// <summary>The same as a member of a queue group, so that only one of the clusters with this server's JetStream gets a message.</summary>
    NearestOfDomain,
}
