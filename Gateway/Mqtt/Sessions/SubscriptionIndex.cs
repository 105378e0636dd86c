using System.Runtime.InteropServices;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>The subscriptions by which a session delivers. A message or a change costs the same however many others there are. Any thread.</summary>
internal sealed class SubscriptionIndex
{
    /// <summary>So many subscriptions are tried one by one, since a tree would take memory for each of very many small devices.</summary>
    private const int MaxWithoutTree = 16;

    [ThreadStatic]
    private static List<SessionSubscription>? _found;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, SessionSubscription> _byFilter = new(StringComparer.Ordinal);

    /// <summary>Null after a change, until it is asked for.</summary>
    private volatile SessionSubscription[]? _all = [];

    private volatile PatternTree<SessionSubscription>? _tree;

    /// <summary>The oldest comes first. The first call after a change makes a new array.</summary>
    public SessionSubscription[] All => _all ?? ListAll();

    public int Count { get; private set; }

    public int HiddenCount { get; private set; }

    public SessionSubscription? Find(string filter)
    {
        lock (_gate)
        {
            return _byFilter.GetValueOrDefault(filter);
        }
    }

    /// <summary>Takes the subscriptions that were added and removed, in that order. One call at a time.</summary>
    public void Change(List<(SessionSubscription Subscription, bool IsAdded)> changes)
    {
        lock (_gate)
        {
            foreach (var (subscription, isAdded) in changes)
            {
                HiddenCount += !subscription.IsHidden ? 0 : isAdded ? 1 : -1;
                if (isAdded)
                {
                    _byFilter[subscription.Record.Filter] = subscription;
                    Array.ForEach(subscription.Filter.Patterns, pattern => _tree?.Add(pattern, subscription));
                }
                else
                {
                    _byFilter.Remove(subscription.Record.Filter);
                    Array.ForEach(subscription.Filter.Patterns, pattern => _tree?.Remove(pattern, subscription));
                }
            }

            (_all, Count) = (null, _byFilter.Count);
            if (_tree is null && Count > MaxWithoutTree)
            {
                var tree = new PatternTree<SessionSubscription>();
                foreach (var subscription in _byFilter.Values)
                {
                    Array.ForEach(subscription.Filter.Patterns, pattern => tree.Add(pattern, subscription));
                }

                _tree = tree;
            }
        }
    }

    /// <summary>The subscriptions that match a subject, and perhaps a few others, the oldest first. Valid until this thread's next call.</summary>
    public ReadOnlySpan<SessionSubscription> FindCandidates(scoped ReadOnlySpan<byte> subject)
    {
        if (_tree is not { } tree)
        {
            return All;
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

    private SessionSubscription[] ListAll()
    {
        lock (_gate)
        {
            return _all ??= [.. _byFilter.Values.OrderBy(static one => one.Order)];
        }
    }
}
