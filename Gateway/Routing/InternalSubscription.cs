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
