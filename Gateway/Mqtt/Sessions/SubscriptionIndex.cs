using System.Runtime.InteropServices;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>The subscriptions by which a session delivers. A message costs the same however many of them do not match it. Any thread.</summary>
internal sealed class SubscriptionIndex
{
    /// <summary>So many subscriptions are tried one by one, since a tree would take memory for each of very many small devices.</summary>
    private const int MaxWithoutTree = 16;

    [ThreadStatic]
    private static List<SessionSubscription>? _found;

    private readonly Lock _gate = new();
    private volatile SessionSubscription[] _all = [];
    private volatile PatternTree<SessionSubscription>? _tree;

    /// <summary>The oldest comes first. Each change makes a new array.</summary>
    public SessionSubscription[] All => _all;

    /// <summary>Takes all subscriptions, and the changes that have led to them. One call at a time.</summary>
    public void Change(SessionSubscription[] all, List<(SessionSubscription Subscription, bool IsAdded)> changes)
    {
        lock (_gate)
        {
            if (_tree is not null || all.Length > MaxWithoutTree)
            {
                var tree = _tree ?? new();
                foreach (var (subscription, isAdded) in _tree is null ? all.Select(static one => (one, true)) : changes)
                {
                    foreach (var pattern in subscription.Filter.Patterns)
                    {
                        if (isAdded)
                        {
                            tree.Add(pattern, subscription);
                        }
                        else
                        {
                            tree.Remove(pattern, subscription);
                        }
                    }
                }

                _tree = tree;
            }

            _all = all;
        }
    }

    /// <summary>The subscriptions that match a subject, and perhaps a few others, the oldest first. Valid until this thread's next call.</summary>
    public ReadOnlySpan<SessionSubscription> FindCandidates(scoped ReadOnlySpan<byte> subject)
    {
        if (_tree is not { } tree)
        {
            return _all;
        }

        var found = _found ??= [];
        found.Clear();
        lock (_gate)
        {
            tree.Find(subject, found);
        }

        found.Sort(static (one, other) => one.Order.CompareTo(other.Order));
        return CollectionsMarshal.AsSpan(found);
    }
}
