using System.Text;
using Bayou.Gateway.Mqtt.Stores;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// The subscriptions of a connection by their filters. It keeps its sums and notes its changes, so that a SUBSCRIBE need not go through all the others.
/// On the client's read loop.
/// </summary>
/// <param name="measures">Whether the size of the record has a limit, for which each subscription is serialized once more.</param>
internal sealed class SubscriptionTable(bool measures = false)
{
    private readonly Dictionary<string, SessionSubscription> _all = new(StringComparer.Ordinal);

    /// <summary>For each pattern by which the session reads the log, the number of subscriptions that have it.</summary>
    private readonly Dictionary<string, int> _uses = new(StringComparer.Ordinal);

    private List<string> _changedPatterns = [];
    private List<(SessionSubscription Subscription, bool IsAdded)> _changes = [];
    private int _noLocalCount;
    private long _lastOrder;

    /// <summary>The subscriptions that the client has made, which its inbox is not.</summary>
    public int FilterCount { get; private set; }

    /// <summary>The levels of all filters together.</summary>
    public int Levels { get; private set; }

    /// <summary>The bytes of all filters together.</summary>
    public int Bytes { get; private set; }

    /// <summary>The bytes that all subscriptions take in the record; null unless the table measures them.</summary>
    public int? StoredBytes { get; private set; } = measures ? 0 : null;

    public bool HasNoLocal => _noLocalCount > 0;

    public bool ReadsLog => _uses.Count > 0;

    public SessionSubscription? Find(string filter) => _all.GetValueOrDefault(filter);

    /// <summary>Adds a subscription, or puts it in the place of the one with its filter.</summary>
    public void Set(SessionSubscription subscription)
    {
        var former = Find(subscription.Record.Filter);
        subscription.Order = former?.Order ?? ++_lastOrder;
        if (former is not null)
        {
            Tally(former, -1);
        }

        _all[subscription.Record.Filter] = subscription;
        Tally(subscription, 1);
    }

    public void Remove(SessionSubscription subscription)
    {
        _all.Remove(subscription.Record.Filter);
        Tally(subscription, -1);
    }

    /// <summary>The subscriptions that were added and removed since the last call, in that order.</summary>
    public List<(SessionSubscription Subscription, bool IsAdded)> TakeChanges()
    {
        (var changes, _changes) = (_changes, []);
        return changes;
    }

    /// <summary>The patterns of the log that may have begun or ended since the last call.</summary>
    public (string[] Begun, string[] Ended) TakePatternChanges()
    {
        (var changed, _changedPatterns) = (_changedPatterns, []);
        return ([.. changed.Where(_uses.ContainsKey)], [.. changed.Where(pattern => !_uses.ContainsKey(pattern))]);
    }

    private void Tally(SessionSubscription subscription, int sign)
    {
        var record = subscription.Record;
        _changes.Add((subscription, sign > 0));
        Levels += sign * (record.Filter.AsSpan().Count('/') + 1);
        Bytes += sign * Encoding.UTF8.GetByteCount(record.Filter);
        StoredBytes = StoredBytes is { } stored ? stored + (sign * SessionStore.SizeOf(record)) : null;
        FilterCount += subscription.IsInbox ? 0 : sign;
        _noLocalCount += record.NoLocal ? sign : 0;
        foreach (var pattern in subscription.LogPatterns)
        {
            _changedPatterns.Add(pattern);
            if ((_uses[pattern] = _uses.GetValueOrDefault(pattern) + sign) == 0)
            {
                _uses.Remove(pattern);
            }
        }
    }
}
