using System.Text;
using System.Text.Json;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Routing;

/// <summary>
/// A connection to another cluster of the super-cluster, as the dispatcher and the announcement of interest see it. The server that has dialed sends messages
/// over it, and the other one interest.
/// </summary>
public abstract class ClusterPeer : PacedPeer
{
    private long _distanceTicks = long.MaxValue;

    private protected ClusterPeer(
        ConnectionId id, PacedTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics, ClusterTerms terms)
        : base(ConnectionKind.SuperCluster, id, transport, outbound, router, statistics)
    {
        (Terms, ClusterHash) = (terms, ReplyWays.Hash(terms.Cluster));
        (TakesHeaders, TakesTraces) = (terms.TakesHeaders, terms is { TakesHeaders: true, TakesTraces: true });
    }

    /// <summary>The server at the other end.</summary>
    public ClusterTerms Terms { get; }

    /// <summary>Prefix of the queue group in which a message carries an address. Interest in such a group is never announced to other clusters.</summary>
    internal static ReadOnlySpan<byte> AddressPrefix => "$JS.HOME."u8;

    /// <summary>The queue group of <see cref="InterestScope.NearestOfDomain"/>.</summary>
    internal static byte[] DomainGroup { get; } = "$JS.DOMAIN"u8.ToArray();

    /// <summary>The other cluster's name as it appears in the routing prefix of reply subjects.</summary>
    internal byte[] ClusterHash { get; }

    /// <summary>Subjects that each side keeps for itself.</summary>
    internal PeerFence Fence { get; set; } = new([], []);

    /// <summary>The name of this server's cluster, which announcements repeat.</summary>
    internal string OwnCluster { get; init; } = "";

    /// <summary>The shortest of the last round trips, by which queue groups choose a cluster. Any thread.</summary>
    internal TimeSpan Distance
    {
        get => new(Volatile.Read(ref _distanceTicks));
        set => Volatile.Write(ref _distanceTicks, value.Ticks);
    }

    internal override string? RemoteName => Terms.ServerName;

    /// <summary>Whether the other cluster has announced exactly this pattern, and gets its messages. Only an outbound connection knows.</summary>
    public bool HasAnnounced(SubjectRouter account, ReadOnlySpan<byte> pattern) => Subscriptions.Contains(account.Account, pattern);

    /// <summary>Whether messages of this publisher go to the other cluster at all. Those of a hub do not.</summary>
    public bool GetsMessagesOf(IPublisher? publisher) => publisher is not Peer peer || peer.ForwardsTo(this);

    /// <summary>The lines that begin the interest in an account. A nats-server drops plain interest that comes before them.</summary>
    internal byte[] OpeningOf(byte[] account)
    {
        var (name, payload) = (JsonEncodedText.Encode(OwnCluster), Convert.ToBase64String(account));
        return Encoding.UTF8.GetBytes(Command(2) + Command(3));

        string Command(int number) => $$"""INFO {"gateway":"{{name}}","gateway_cmd":{{number}},"gateway_cmd_payload":"{{payload}}"}""" + "\r\n";
    }
}

/// <summary>The outcome of the handshake with a server of another cluster.</summary>
public sealed record ClusterTerms
{
    /// <summary>Subjects that are internal to one cluster, and routing prefixes that publishers may not send to another.</summary>
    private static readonly string[] NeverSent = ["_STAN.peers.>", "_GR_.>", "$GR.>"];

    public required string Cluster { get; init; }

    public required string ServerId { get; init; }

    public required string ServerName { get; init; }

    public bool IsBayou { get; init; }

    /// <summary>Whether the server at the other end is of a release of Bayou before 0.5.0.</summary>
    public bool IsOlder { get; init; }

    /// <summary>Whether a Bayou server has JetStream, and no standbys. A nats-server does not say.</summary>
    public bool HasJetStream { get; init; }

    /// <summary>The JetStream domain of a Bayou server; empty for none.</summary>
    public string Domain { get; init; } = "";

    /// <summary>The cluster id of a Bayou server's NATS Streaming; null for any other server.</summary>
    public string? StreamingId { get; init; }

    /// <summary>Whether both clusters are Bayou's and have JetStream, in the same domain or in none.</summary>
    public bool SharesJetStream { get; init; }

    /// <summary>Whether the other cluster has no JetStream, so that its clients use this one's. Both have the same domain, or none.</summary>
    internal bool BorrowsJetStream { get; init; }

    /// <summary>The same the other way round: this cluster's clients use the JetStream of the other, or that which a nats-server may have.</summary>
    internal bool LendsJetStream { get; init; }

    internal bool TakesHeaders { get; init; }

    internal bool TakesTraces { get; init; }

    /// <summary>
    /// Each side keeps its JetStream API and its buckets, unless they share them or one has none. Requests for this server's NATS Streaming stay here, since
    /// the other side may have the same cluster id.
    /// </summary>
    internal PeerFence ToFence(StreamingOptions? streaming)
    {
        string[] jetStream = SharesJetStream ? [] : [.. PeerFence.OfJetStream, .. PeerFence.OfJetStreamClusterButAnswers];
        var keptIn = LendsJetStream ? PeerFence.OfJetStreamClusterButAnswers : jetStream;
        var keptOut = BorrowsJetStream ? PeerFence.OfJetStreamClusterButAnswers : jetStream;
        return new PeerFence([.. keptIn, .. NeverSent, .. PeerFence.OfChannels(streaming)], [.. keptOut, .. NeverSent]);
    }
}
