using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>One token's node in the tree: the subscriptions that end here, and the tokens that may follow.</summary>
internal sealed class SubjectTreeNode
{
    private Dictionary<byte[], SubjectTreeNode>? _literals;
    private SubjectTreeNode? _partialWildcard;
    private SubjectTreeNode? _fullWildcard;
    private List<ClientSubscription>? _plain;
    private List<InternalSubscription>? _internals;
    private List<PeerSubscription>? _peers;
    private Dictionary<byte[], SubjectTreeQueueGroup>? _queueGroups;

    private bool HasSubscriptions => _plain is not null || _internals is not null || _peers is not null || _queueGroups is not null;

    private int ChildCount => (_literals?.Count ?? 0) + (_partialWildcard is null ? 0 : 1) + (_fullWildcard is null ? 0 : 1);

    public SubjectTreeNode GetOrAddChild(ReadOnlySpan<byte> token)
    {
        if (SubjectRules.IsPartialWildcard(token))
        {
            return _partialWildcard ??= new SubjectTreeNode();
        }

        if (SubjectRules.IsFullWildcard(token))
        {
            return _fullWildcard ??= new SubjectTreeNode();
        }

        _literals ??= new Dictionary<byte[], SubjectTreeNode>(Utf8KeyComparer.Instance);
        var lookup = _literals.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (!lookup.TryGetValue(token, out var child))
        {
            lookup[token] = child = new SubjectTreeNode();
        }

        return child;
    }

    public void Add(Subscription subscription)
    {
        switch (subscription)
        {
            case InternalSubscription own:
                (_internals ??= []).Add(own);
                break;
            case ClientSubscription { QueueGroup: { } group } member:
                (GetOrAddQueueGroup(group).Locals ??= []).Add(member);
                break;
            case ClientSubscription plain:
                (_plain ??= []).Add(plain);
                break;
            case PeerSubscription { QueueGroup: { } group } remote:
                (GetOrAddQueueGroup(group).Remotes ??= []).Add(remote);
                break;
            case PeerSubscription remote:
                (_peers ??= []).Add(remote);
                break;
            default:
                throw new InvalidOperationException("Unknown kind of subscription.");
        }
    }

    /// <summary>Adds everything below this node that matches a subject. A loop, since clients choose how deep the tree is.</summary>
    /// <param name="subject">Has no empty token.</param>
    /// <param name="collector">Takes the subscriptions.</param>
    /// <param name="forks">An empty stack for the literal branches that wait while a <c>*</c> is followed, each with the start of its next token.</param>
    public void Collect(ReadOnlySpan<byte> subject, MatchCollector collector, Stack<(SubjectTreeNode Node, int Start)> forks)
    {
        (SubjectTreeNode Node, int Start) place = (this, 0);
        do
        {
            var (node, start) = place;
            while (node is not null && start < subject.Length)
            {
                node._fullWildcard?.CollectHere(collector);
                var rest = subject[start..];
                var token = rest.IndexOf(SubjectRules.Separator) is >= 0 and var dot ? rest[..dot] : rest;
                start += token.Length + 1;
                SubjectTreeNode? literal = null;
                if (node._literals is not null)
                {
                    collector.NoteLookup(Math.Max(0, subject.Length - start));
                    node._literals.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(token, out literal);
                }

                if (literal is not null && node._partialWildcard is not null)
                {
                    forks.Push((literal, start));
                }

                node = node._partialWildcard ?? literal;
            }

            node?.CollectHere(collector);
        }
        while (forks.TryPop(out place));
    }

    /// <summary>Takes a subscription out of the tree below this node, together with the nodes that only it needed.</summary>
    public void Remove(Subscription subscription)
    {
        ReadOnlySpan<byte> subject = subscription.Subject;

        // The last node on the way that another subscription needs too, and the token that leads on from it.
        var (node, shared, branch) = (this, this, default(Range));
        foreach (var token in SubjectRules.Tokens(subject))
        {
            if (node == this || node.HasSubscriptions || node.ChildCount > 1)
            {
                (shared, branch) = (node, token);
            }

            node = node.GetOrAddChild(subject[token]);
        }

        node.RemoveHere(subscription);
        if (!node.HasSubscriptions && node.ChildCount == 0)
        {
            shared.RemoveChild(subject[branch]);
        }
    }

    private void CollectHere(MatchCollector collector)
    {
        if (_plain is not null)
        {
            collector.AddPlain(_plain);
        }

        if (_internals is not null)
        {
            collector.AddInternals(_internals);
        }

        if (_peers is not null)
        {
            collector.AddPeers(_peers);
        }

        if (_queueGroups is null)
        {
            return;
        }

        foreach ((var group, var members) in _queueGroups)
        {
            collector.AddQueueGroup(group, members);
        }
    }

    private void RemoveHere(Subscription subscription)
    {
        var removed = subscription switch
        {
            InternalSubscription own => RemoveFrom(ref _internals, own),
            { QueueGroup: { } group } => RemoveMember(group, subscription),
            ClientSubscription plain => RemoveFrom(ref _plain, plain),
            PeerSubscription remote => RemoveFrom(ref _peers, remote),
            _ => false,
        };
        if (!removed)
        {
            throw new InvalidOperationException("The subscription is not where its subject says.");
        }
    }

    private SubjectTreeQueueGroup GetOrAddQueueGroup(byte[] group)
    {
        _queueGroups ??= new Dictionary<byte[], SubjectTreeQueueGroup>(Utf8KeyComparer.Instance);
        if (!_queueGroups.TryGetValue(group, out var members))
        {
            _queueGroups[group] = members = new SubjectTreeQueueGroup();
        }

        return members;
    }

    private bool RemoveMember(byte[] group, Subscription member)
    {
        if (_queueGroups is null || !_queueGroups.TryGetValue(group, out var members))
        {
            return false;
        }

        var removed = member switch
        {
            ClientSubscription local => RemoveFrom(ref members.Locals, local),
            PeerSubscription remote => RemoveFrom(ref members.Remotes, remote),
            _ => false,
        };
        if (members.IsEmpty)
        {
            _queueGroups.Remove(group);
        }

        if (_queueGroups.Count == 0)
        {
            _queueGroups = null;
        }

        return removed;
    }

    private void RemoveChild(ReadOnlySpan<byte> token)
    {
        if (SubjectRules.IsPartialWildcard(token))
        {
            _partialWildcard = null;
        }
        else if (SubjectRules.IsFullWildcard(token))
        {
            _fullWildcard = null;
        }
        else if (_literals is not null)
        {
            _literals.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(token);
            if (_literals.Count == 0)
            {
                _literals = null;
            }
        }
    }

    private static bool RemoveFrom<T>(ref List<T>? list, T item)
        where T : class
    {
        // Order among the subscriptions of a node means nothing, so the last one fills the gap.
        if (list is null)
        {
            return false;
        }

        var index = list.LastIndexOf(item);
        if (index < 0)
        {
            return false;
        }

        list[index] = list[^1];
        list.RemoveAt(list.Count - 1);
        if (list.Count == 0)
        {
            list = null;
        }

        return true;
    }
}

/// <summary>The members that one queue group has on exactly one subject; null stands for an empty list.</summary>
internal sealed class SubjectTreeQueueGroup
{
    public List<ClientSubscription>? Locals;

    public List<PeerSubscription>? Remotes;

    public bool IsEmpty => Locals is null && Remotes is null;
}
