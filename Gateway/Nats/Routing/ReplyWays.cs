using System.Text;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Routes replies between clusters. A request can overtake the interest in its reply subject, so while that interest is new the requester's server adds a
/// routing prefix, the <em>way</em>: <c>_GR_.cluster.server.reply</c>. Responders see the plain subject. For a moment this class stands in for the interest,
/// and sends replies to that server alone, which delivers them to all others. Any thread.
/// </summary>
internal sealed class ReplyWays(string cluster, string serverId, TimeProvider time)
{
    /// <summary>Length of <c>_GR_.cluster.server.</c>.</summary>
    public const int PrefixBytes = 19;

    /// <summary>Requests that are remembered; the oldest are forgotten first.</summary>
    public const int MaxCount = 16 * 1024;

    /// <summary>Time within which the interest is expected to arrive after its request.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(2);

    private const int HashBytes = 6;
    private const int StampsPerSecond = 4;

    private readonly long _start = time.GetTimestamp();
    private readonly Lock _gate = new();
    private readonly Dictionary<(SubjectRouter Router, Interest Subject), ReplyWay> _known = [];
    private readonly Queue<(SubjectRouter Router, InternalSubscription StandIn, int Since)> _oldestFirst = new();
    private volatile ClusterPeer[] _connections = [];
    private volatile Peer[] _routes = [];

    /// <summary>The way to this server.</summary>
    public byte[] Prefix { get; } = [.. "_GR_."u8, .. Hash(cluster), (byte)'.', .. Hash(serverId), (byte)'.'];

    /// <summary>The time for <see cref="Subscription.Since"/>; never 0.</summary>
    public int Now => 1 + (int)(time.GetElapsedTime(_start).TotalSeconds * StampsPerSecond);

    /// <summary>The outbound connections to the clusters in reach.</summary>
    public ClusterPeer[] Connections
    {
        get => _connections;
        set => _connections = value;
    }

    /// <summary>The routes to the other servers of the cluster.</summary>
    public Peer[] Routes
    {
        get => _routes;
        set => _routes = value;
    }

    /// <summary>The short form of a cluster's name or a server's id.</summary>
    public static byte[] Hash(string name) => Encoding.ASCII.GetBytes(NameHash.Of(name), 0, HashBytes);

    /// <summary>Whether a subject is one by which the servers of a super-cluster send replies to each other.</summary>
    public static bool IsWay(ReadOnlySpan<byte> subject) => subject.StartsWith("_GR_."u8) || subject.StartsWith("$GR."u8);

    public static bool HasWay(ReadOnlySpan<byte> subject) => subject.Length > PrefixBytes && subject.StartsWith("_GR_."u8);

    /// <summary>Whether a subscription that began at this time may still be unknown to other clusters.</summary>
    public bool IsYoung(int since) => since > 0 && Now - since <= Lifetime.TotalSeconds * StampsPerSecond;

    /// <summary>Whether a way leads to this cluster.</summary>
    public bool LeadsHere(ReadOnlySpan<byte> way) => ClusterOf(way).SequenceEqual(ClusterOf(Prefix));

    /// <summary>Finds the connection to the cluster that a routing prefix names; null if that is out of reach, or is this one.</summary>
    public ClusterPeer? FindConnection(ReadOnlySpan<byte> way)
    {
        foreach (var connection in _connections)
        {
            if (ClusterOf(way).SequenceEqual(connection.ClusterHash))
            {
                return connection;
            }
        }

        return null;
    }

    /// <summary>Finds the route to the server that a routing prefix names; null if that is this one, or is gone.</summary>
    public Peer? FindRoute(ReadOnlySpan<byte> way)
    {
        foreach (var route in _routes)
        {
            if (way.Slice(PrefixBytes - HashBytes - 1, HashBytes).SequenceEqual(route.ServerHash))
            {
                return route.Target;
            }
        }

        return null;
    }

    /// <summary>Remembers the routing prefix of a reply subject, unless the requester's interest has arrived.</summary>
    public void Remember(MessageDispatcher dispatcher, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> way)
    {
        var router = dispatcher.Router;
        var plain = way[PrefixBytes..];
        if (FindConnection(way) is not { } connection || !SubjectRules.IsValidLiteral(plain) || !PeerSubscriptions.IsShallow(plain)
            || connection.Fence.KeptIn.Match(plain) || HasArrived(connection, router.Account, plain))
        {
            return;
        }

        var (key, responders) = (new Interest(plain.ToArray(), QueueGroup: null), dispatcher.Match(HasWay(subject) ? subject[PrefixBytes..] : subject));
        lock (_gate)
        {
            if (!_known.TryGetValue((router, key), out var known))
            {
                _known[(router, key)] = known = new ReplyWay(connection, way.ToArray());
                var standIn = new InternalSubscription(key.Subject, known, InterestScope.Local);
                _oldestFirst.Enqueue((router, standIn, Now));
                router.Tree.Insert(standIn);
                Expire();
            }

            known.Admit(responders);
        }
    }

    /// <summary>Forgets the requests whose time is over.</summary>
    public void Expire()
    {
        lock (_gate)
        {
            while (_oldestFirst.TryPeek(out var oldest) && (_oldestFirst.Count > MaxCount || !IsYoung(oldest.Since)))
            {
                _oldestFirst.Dequeue();
                _known.Remove((oldest.Router, new Interest(oldest.StandIn.Subject, QueueGroup: null)));
                oldest.Router.Tree.Remove(oldest.StandIn);
            }
        }
    }

    private static ReadOnlySpan<byte> ClusterOf(ReadOnlySpan<byte> way) => way.Slice("_GR_."u8.Length, HashBytes);

    /// <summary>Whether a connection has interest in a subject, or in the inbox that it belongs to. Wider patterns are those of observers.</summary>
    private static bool HasArrived(ClusterPeer connection, byte[] account, ReadOnlySpan<byte> subject)
    {
        var inbox = subject[..(subject.LastIndexOf(SubjectRules.Separator) + 1)];
        return connection.Subscriptions.Contains(account, subject) || (inbox.Count(SubjectRules.Separator) > 1
            && (connection.Subscriptions.Contains(account, [.. inbox, (byte)'*']) || connection.Subscriptions.Contains(account, [.. inbox, (byte)'>'])));
    }
}

/// <summary>Sends the answers to one request to the requester's server.</summary>
internal sealed class ReplyWay(ClusterPeer connection, byte[] way) : IForwarder
{
    /// <summary>Limit on the requests with one reply subject whose responders are remembered. The answers to further ones go by interest.</summary>
    private const int MaxRequests = 16;

    private volatile MatchResult[] _responders = [];

    /// <summary>Allows the receivers of a request to reply through this prefix. One caller at a time.</summary>
    public void Admit(MatchResult responders)
    {
        if (_responders.Length < MaxRequests && Array.IndexOf(_responders, responders) < 0)
        {
            _responders = [.. _responders, responders];
        }
    }

    /// <summary>Whether a publisher may answer. Otherwise a requester could name any subject as its reply, and divert what others publish there.</summary>
    public bool Takes(IPublisher? publisher)
    {
        if (publisher is not { Kind: ConnectionKind.Client })
        {
            return true;
        }

        foreach (var responders in _responders)
        {
            if (responders.IsFor(publisher))
            {
                return true;
            }
        }

        return false;
    }

    public PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher) =>
        Takes(message.Publisher) ? dispatcher.SendTo(connection, message.As(way), queueGroups: default) : default;
}
