using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Gathers the subscriptions of one match; reused under the tree's lock.</summary>
internal sealed class MatchCollector
{
    private readonly List<ClientSubscription> _plain = [];
    private readonly List<InternalSubscription> _internals = [];
    private readonly List<Peer> _peers = [];
    private readonly Dictionary<byte[], (List<ClientSubscription> Members, List<PeerSubscription> Remotes)> _queueGroups = new(Utf8KeyComparer.Instance);

    private byte[] _subject = [];
    private bool _hasSubscriber;
    private bool _isAwaited;
    private int _openBytes;

    /// <summary>Forgets the last match.</summary>
    public void Begin(byte[] subject)
    {
        (_subject, _hasSubscriber, _isAwaited, _openBytes) = (subject, false, false, subject.Length);
        _plain.Clear();
        _internals.Clear();
        _peers.Clear();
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

        _internals.AddRange(subscriptions);
    }

    public void AddPeers(List<PeerSubscription> subscriptions)
    {
        foreach (var subscription in subscriptions)
        {
            NoteRemote(subscription);
            var target = subscription.Peer.Target;
            if (!_peers.Contains(target))
            {
                _peers.Add(target);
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
            members.Remotes.ForEach(NoteRemote);
            merged.Remotes.AddRange(members.Remotes);
        }
    }

    public MatchResult ToResult(long generation)
    {
        // Predicates and the permissions of peers look at the whole subject.
        var isOpen = MatchResult.CanBeOpen(_subject.AsSpan(^_openBytes..)) && !_internals.Exists(static own => own.Predicate is not null)
            && !_peers.Exists(static peer => peer.Rules is not null);
        _internals.RemoveAll(own => own.Predicate is { } predicate && !predicate(_subject));
        _peers.RemoveAll(IsHidden);
        foreach ((_, var remotes) in _queueGroups.Values)
        {
            remotes.RemoveAll(remote => IsHidden(remote.Peer));

            // While a new connection to a server replaces the old one, both may announce the same members.
            remotes.RemoveAll(old => old.Peer.Successor is not null
                && remotes.Exists(other => other.Peer == old.Peer.Target && other.Subject.AsSpan().SequenceEqual(old.Subject)));
        }

        QueueGroupMatch[] groups = [.. _queueGroups.Select(group => new QueueGroupMatch(
            group.Key, [.. group.Value.Members], [.. group.Value.Remotes], group.Value.Members.Exists(IsExact) || group.Value.Remotes.Exists(IsExact)))];
        return new MatchResult(_subject, [.. _plain], groups, [.. _internals], [.. _peers], _hasSubscriber, _isAwaited)
        {
            OpenBytes = isOpen ? _openBytes : 0,
            Generation = generation,
        };
    }

    /// <summary>All subscriptions of one list have the same subject or pattern.</summary>
    private void Note(Subscription subscription)
    {
        _hasSubscriber |= subscription.QueueGroup is null && IsExact(subscription);
        _isAwaited |= !SubjectRules.BeginsWithWildcard(subscription.Subject);
    }

    private bool IsExact(Subscription subscription) => subscription.Subject.AsSpan().SequenceEqual(_subject);

    private void NoteRemote(PeerSubscription subscription)
    {
        _openBytes = subscription.Peer.Rules is null ? _openBytes : 0;
        if (!IsHidden(subscription.Peer))
        {
            Note(subscription);
        }
    }

    /// <summary>Whether the peer's permissions deny this subject, even though the other server may subscribe to a pattern that covers it.</summary>
    private bool IsHidden(Peer peer) => peer.Rules?.Subscribe.Denied.Match(_subject) is true;
}
