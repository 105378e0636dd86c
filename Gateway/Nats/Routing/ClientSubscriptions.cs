using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The subscriptions of one connection by sid. The connection's read loop adds and removes them; publishers remove subscriptions that have reached
/// their delivery limit.
/// </summary>
internal sealed class ClientSubscriptions(SubjectRouter router)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], ClientSubscription> _bySid = new(Utf8KeyComparer.Instance);
    private SubjectRouter _router = router;
    private bool _isClosed;

    /// <summary>The router of the client's account.</summary>
    public SubjectRouter Router => _router;

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _bySid.Count;
            }
        }
    }

    /// <summary>False when the sid is in use; the older subscription stays.</summary>
    public bool TryAdd(ClientSubscription subscription)
    {
        lock (_gate)
        {
            if (_isClosed || !_bySid.TryAdd(subscription.Sid, subscription))
            {
                return false;
            }

            _router.Add(subscription);
            Import(subscription);
            return true;
        }
    }

    public ClientSubscription? Find(ReadOnlySpan<byte> sid)
    {
        lock (_gate)
        {
            return _bySid.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(sid, out var found) ? found : null;
        }
    }

    public bool Contains(ReadOnlySpan<byte> sid) => Find(sid) is not null;

    public void Remove(ClientSubscription subscription)
    {
        lock (_gate)
        {
            if (!_bySid.TryGetValue(subscription.Sid, out var current) || !ReferenceEquals(current, subscription))
            {
                return;
            }

            _bySid.Remove(subscription.Sid);
            End(subscription);
        }
    }

    /// <summary>Ends all subscriptions and refuses new ones.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            foreach (var subscription in _bySid.Values)
            {
                End(subscription);
            }

            _bySid.Clear();
        }
    }

    /// <summary>Sets the account of future subscriptions. The connection has no subscriptions at that point.</summary>
    public void Move(SubjectRouter router)
    {
        lock (_gate)
        {
            _router = router;
        }
    }

    /// <summary>Updates the subscriptions' shadows in other accounts to match the account's current imports.</summary>
    public void RefreshImports()
    {
        lock (_gate)
        {
            foreach (var subscription in _bySid.Values)
            {
                Import(subscription);
            }
        }
    }

    public ClientSubscription[] Snapshot()
    {
        lock (_gate)
        {
            return [.. _bySid.Values];
        }
    }

    /// <summary>Updates a subscription's shadows. Shadows of unchanged imports are kept, so that no message is duplicated or lost.</summary>
    private void Import(ClientSubscription subscription)
    {
        var (imports, before) = (_router.StreamImports, subscription.Shadows);
        if (imports.Length == 0 && before.Length == 0)
        {
            return;
        }

        subscription.Shadows =
            [.. imports.Select(import => Array.Find(before, shadow => shadow.Import == import) ?? import.Shadow(subscription)).OfType<ClientSubscription>()];
        foreach (var added in subscription.Shadows.Except(before))
        {
            added.Import!.Router.Add(added);
        }

        foreach (var gone in before.Except(subscription.Shadows))
        {
            gone.Import!.Router.Remove(gone);
        }
    }

    private void End(ClientSubscription subscription)
    {
        _router.Remove(subscription);
        foreach (var shadow in subscription.Shadows)
        {
            shadow.Import!.Router.Remove(shadow);
        }

        subscription.Connection.Trace?.OnSubscriptionEnded(subscription.Sid);
    }
}
