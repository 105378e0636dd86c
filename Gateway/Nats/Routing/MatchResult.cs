using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Receivers of a subject: immutable, shared by everyone who publishes to it, valid for one generation of the tree.</summary>
internal sealed class MatchResult(
    byte[] subject, ClientSubscription[] plain, QueueGroupMatch[] queueGroups, InternalSubscription[] internals, Peer[] peers,
    bool hasSubscriber = false, bool isAwaited = false,
    PeerSubscription[]? shadows = null, InternalSubscription? way = null)
{
    private readonly Oddity _oddity = HasAttachedServer(subject, plain) ? Oddity.AttachedServer
        : way is not null || plain.Length + queueGroups.Length + internals.Length + peers.Length + (shadows?.Length ?? 0) == 0 ? Oddity.WayOrNobody
        : Oddity.None;

    private enum Oddity : byte
    {
        None,
        AttachedServer,
        WayOrNobody,
    }

    public byte[] Subject { get; } = subject;

    /// <summary>Bytes of the tokens at the end of <see cref="Subject"/> that only wildcards have looked at; 0 if the match depends on all tokens.</summary>
    public int OpenBytes
    {
        get;
        init => (field, OpenSeparators) = (value, Subject.AsSpan(^value..).Count(SubjectRules.Separator));
    }

    private int OpenSeparators { get; init; }

    /// <summary>The tree's generation for which <see cref="OpenBytes"/> holds. The match of the subject itself may outlive it in the tree's cache.</summary>
    public long Generation { get; init; }

    /// <summary>Plain subscriptions; each gets a copy.</summary>
    public ClientSubscription[] Plain { get; } = plain;

    /// <summary>Queue groups; one member of each gets a copy. Subscriptions of the same group on overlapping subjects form one group.</summary>
    public QueueGroupMatch[] QueueGroups { get; } = queueGroups;

    public InternalSubscription[] Internals { get; } = internals;

    /// <summary>Servers that want a copy, each named once however many of its subscriptions match.</summary>
    public Peer[] Peers { get; } = peers;

    /// <summary>Leaves in other accounts that want a copy, each named once for each import that brings it one.</summary>
    public PeerSubscription[] Shadows { get; } = shadows ?? [];

    /// <summary>The interest of hubs that get such messages from an outbox, and not from their publishers.</summary>
    public PeerSubscription[] Forwarded { get; init; } = [];

    /// <summary>
    /// Whether a client, on this server or another, may be waiting for messages on this subject: it has subscribed to the subject or to a pattern for
    /// such subjects. Subscribers that listen to everything do not count.
    /// </summary>
    public bool IsAwaited { get; } = isAwaited;

    public int FanOut { get; } = plain.Length + queueGroups.Length + internals.Length + peers.Length + (shadows?.Length ?? 0);

    /// <summary>The one of <see cref="Internals"/> that routes a reply to another cluster, instead of all other receivers; null for none.</summary>
    public InternalSubscription? Way { get; } = way;

    /// <summary>Whether the messages are requests to subscribe, for a streaming server that is a client of this one.</summary>
    public bool IsForAttachedServer => _oddity == Oddity.AttachedServer;

    /// <summary>
    /// Whether there is no receiver, a <see cref="Way"/> or an attached server. All share one check, so that ordinary messages pay nothing for the last two.
    /// </summary>
    public bool IsUnusual => _oddity != Oddity.None;

    /// <summary>The latest <see cref="Subscription.Since"/> among the patterns that match.</summary>
    public int Since { get; init; }

    /// <summary>
    /// Whether a client, on this server or another one, has subscribed to exactly this subject; as a member of <paramref name="queueGroup"/>, if there is one.
    /// </summary>
    public bool HasSubscriber(ReadOnlySpan<byte> queueGroup)
    {
        foreach (var group in queueGroup.IsEmpty ? [] : QueueGroups)
        {
            if (group.HasSubscriber && queueGroup.SequenceEqual(group.Name))
            {
                return true;
            }
        }

        return queueGroup.IsEmpty && hasSubscriber;
    }

    /// <summary>Whether a client of this server is among the subscribers.</summary>
    public bool IsFor(IPublisher client)
    {
        foreach (var group in QueueGroups)
        {
            if (Has(group.Members))
            {
                return true;
            }
        }

        return Has(Plain);

        bool Has(ClientSubscription[] subscriptions)
        {
            foreach (var subscription in subscriptions)
            {
                if (ReferenceEquals(subscription.Connection, client))
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>Whether another subject has this match too: it has as many tokens, and differs only in the open ones.</summary>
    public bool HoldsFor(ReadOnlySpan<byte> other)
    {
        var stem = Subject.AsSpan(..^OpenBytes);
        if (!other.StartsWith(stem))
        {
            return false;
        }

        var rest = other[stem.Length..];

        // The inbox of an ack differs in one token, which takes one search instead of four.
        return rest.ContainsAny(SubjectRules.Separator, (byte)'*', (byte)'>')
            ? rest.Count(SubjectRules.Separator) == OpenSeparators && CanBeOpen(rest)
            : OpenSeparators == 0 && !rest.IsEmpty;
    }

    /// <summary>Whether tokens are all alike to wildcards. An empty token matches nothing, and a published wildcard equals a subscription's own.</summary>
    public static bool CanBeOpen(ReadOnlySpan<byte> tokens) => !SubjectRules.HasEmptyToken(tokens) && !tokens.ContainsAny((byte)'*', (byte)'>');

    /// <summary>Whether the message may leave this server.</summary>
    public bool IsRelayed { get; } = peers.Length > 0 || shadows is [_, ..] || Array.Exists(queueGroups, static group => group.Remotes.Length > 0);

    private static bool HasAttachedServer(byte[] subject, ClientSubscription[] plain) =>
        ChannelRights.IsRequest(subject) && Array.Exists(plain, static subscription => ChannelRights.IsRequest(subscription.Subject));
}

/// <summary>The members of one queue group that match a subject, here and on other servers.</summary>
internal sealed class QueueGroupMatch(byte[] name, ClientSubscription[] members, PeerSubscription[] remotes, bool hasSubscriber = false)
{
    public byte[] Name { get; } = name;

    /// <summary>Members that are clients of this server.</summary>
    public ClientSubscription[] Members { get; } = members;

    /// <summary>Members on other servers; each entry's weight is the number of members that it stands for.</summary>
    public PeerSubscription[] Remotes { get; } = remotes;

    /// <summary>Whether a member has subscribed to exactly this subject.</summary>
    public bool HasSubscriber { get; } = hasSubscriber;

    /// <summary>Number of members that are clients of other servers of the cluster.</summary>
    public long ClusterWeight { get; } = remotes.Sum(static remote => remote is { Origin: null, Peer: not ClusterPeer } ? (long)remote.Weight : 0);

    /// <summary>Number of members in this cluster.</summary>
    public long Weight => Members.Length + ClusterWeight;

    /// <summary>The groups with which this one divides its messages; null for none. Only <see cref="ShareGroups.Link"/> sets it.</summary>
    public QueueGroupMatch[]? Rivals { get; set; }
}
