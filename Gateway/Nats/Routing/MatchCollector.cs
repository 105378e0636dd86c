using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Gathers the subscriptions of one match; reused under the tree's lock.</summary>
internal sealed class MatchCollector
{
    private readonly List<ClientSubscription> _plain = [];
    private readonly List<InternalSubscription> _internals = [];
    private readonly List<Peer> _peers = [];
    private readonly List<PeerSubscription> _shadows = [];
    private readonly List<PeerSubscription> _forwarded = [];
    private readonly HashSet<(Peer Peer, StreamImport? Import)> _reached = [];
    private readonly List<LeafPeer> _leaves = [];
    private readonly List<ClusterPeer> _clusters = [];
    private readonly Dictionary<byte[], (List<ClientSubscription> Members, List<PeerSubscription> Remotes)> _queueGroups = new(Utf8KeyComparer.Instance);

    private byte[] _subject = [];
    private bool _hasSubscriber;
    private bool _isAwaited;
    private int _openBytes;
    private int _since;

    /// <summary>Forgets the last match.</summary>
    public void Begin(byte[] subject)
    {
        (_subject, _hasSubscriber, _isAwaited, _openBytes, _since) = (subject, false, false, subject.Length, 0);
        _plain.Clear();
        _internals.Clear();
        _peers.Clear();
        _shadows.Clear();
        _forwarded.Clear();
        _reached.Clear();
        _leaves.Clear();
        _clusters.Clear();
        _queueGroups.Clear();
    }

    /// <summary>Notes that a token was looked up by its text, and how many bytes of tokens follow it.</summary>
    public void NoteLookup(int followingBytes) => _openBytes = Math.Min(_openBytes, followingBytes);

    public void AddPlain(List<ClientSubscription> subscriptions)
    {
        Note(subscriptions[0]);
        _plain.AddRange(subscriptions);
    }

    public void AddInternals(List<InternalSubscription> subscriptions)
    {
        if (subscriptions.Find(static own => own.Subscriber is null or { IsReceiver: true }) is { } receiver)
        {
            Note(receiver);
        }

        _since = Math.Max(_since, subscriptions[0].Since);
        _internals.AddRange(subscriptions);
    }

    public void AddPeers(List<PeerSubscription> subscriptions)
    {
        foreach (var subscription in subscriptions)
        {
            var target = subscription.Peer.Target;
            if (!Admit(subscription) || !_reached.Add((target, subscription.Import)))
            {
                continue;
            }

            if (subscription.Import is null)
            {
                _peers.Add(target);
            }
            else
            {
                _shadows.Add(subscription);
            }
        }
    }

    public void AddQueueGroup(byte[] group, SubjectTreeQueueGroup members)
    {
        if (!_queueGroups.TryGetValue(group, out var merged))
        {
            _queueGroups[group] = merged = ([], []);
        }

        if (members.Locals is not null)
        {
            Note(members.Locals[0]);
            merged.Members.AddRange(members.Locals);
        }

        if (members.Remotes is not null)
        {
            merged.Remotes.AddRange(members.Remotes.Where(Admit));
        }
    }

    public MatchResult ToResult(long generation)
    {
        // Predicates and the permissions of peers depend on the whole subject.
        var isOpen = MatchResult.CanBeOpen(_subject.AsSpan(^_openBytes..)) && !_internals.Exists(static own => own.Predicate is not null)
            && !DoPeersDistinguish();
        _internals.RemoveAll(own => own.Predicate is { } predicate && !predicate(_subject));
        foreach ((_, var remotes) in _queueGroups.Values)
        {
            // While a new connection to a server replaces the old one, both may announce the same members.
            remotes.RemoveAll(old => old.Peer.Successor is not null
                && remotes.Exists(other => other.Peer == old.Peer.Target && other.Subject.AsSpan().SequenceEqual(old.Subject)));
        }

        QueueGroupMatch[] groups = [.. _queueGroups.Select(group => new QueueGroupMatch(
            group.Key, [.. group.Value.Members], [.. group.Value.Remotes], group.Value.Members.Exists(IsExact) || group.Value.Remotes.Exists(IsExact)))];
        var way = _internals.Find(static own => own.Forwarder is ReplyWay);
        return new MatchResult(_subject, [.. _plain], ShareGroups.Link(groups), [.. _internals], [.. _peers], _hasSubscriber, _isAwaited, [.. _shadows], way)
        {
            Since = _since,
            OpenBytes = isOpen ? _openBytes : 0,
            Generation = generation,
            Forwarded = [.. _forwarded],
        };
    }

    /// <summary>All subscriptions of one list have the same subject or pattern.</summary>
    private void Note(Subscription subscription)
    {
        _hasSubscriber |= subscription.QueueGroup is null && IsExact(subscription);
        _isAwaited |= !SubjectRules.BeginsWithWildcard(subscription.Subject);
        _since = Math.Max(_since, subscription.Since);
    }

    private bool IsExact(Subscription subscription) => subscription.Subject.AsSpan().SequenceEqual(_subject);

    /// <summary>Notes a peer's interest; false if this subject is forwarded to it, or denied although it may subscribe to a pattern that covers it.</summary>
    private bool Admit(PeerSubscription subscription)
    {
        _openBytes = subscription is { Peer.Rules: null, Import: null } ? _openBytes : 0;
        if (subscription.Peer is LeafPeer leaf)
        {
            _leaves.Add(leaf);
            ReadOnlySpan<byte> shown = _subject;
            if (subscription.Import?.TryBring(_subject, out shown) is false || !leaf.Subjects.MaySend(shown, subscription.QueueGroup)
                || leaf.Subjects.IsTooWide(subscription.Subject, _subject))
            {
                return false;
            }

            if (leaf.Subjects.IsForwarded(shown))
            {
                // An imported message goes through the outbox of its importer, where this interest is not a shadow.
                _forwarded.AddRange(subscription.Import is null ? [subscription] : []);
                return false;
            }
        }
        else if (subscription.Peer is ClusterPeer cluster)
        {
            _clusters.Add(cluster);
            if (cluster.Fence.KeptIn.Match(_subject))
            {
                return false;
            }
        }
        else if (subscription.Peer.Rules?.Subscribe.Denied.Match(_subject) is true)
        {
            return false;
        }

        Note(subscription);
        return true;
    }

    /// <summary>Whether the rules of a connection to a leaf or another cluster depend on the tokens that the tree's match has ignored.</summary>
    private bool DoPeersDistinguish()
    {
        if (_leaves.Count + _clusters.Count == 0 || _openBytes == 0)
        {
            return false;
        }

        byte[] alike = [.. _subject.AsSpan(..^_openBytes), (byte)'>'];
        return _leaves.Exists(leaf => leaf.Subjects.Distinguishes(alike)) || _clusters.Exists(cluster => cluster.Fence.KeptIn.Overlap(alike));
    }
}
