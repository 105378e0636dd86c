namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>Writes the session of one connection. A large one gets a <see cref="FilterList"/>, so that a write stays small. One call at a time.</summary>
/// <param name="store">The sessions of the account.</param>
/// <param name="key">The session's key.</param>
/// <param name="tryRaiseLevel">Raises the format level of lists; false while a server of the cluster is older, or down.</param>
internal sealed class SessionWriter(SessionStore store, string key, Func<Task<bool>> tryRaiseLevel)
{
    /// <summary>A session with no more subscriptions is written whole. Earlier releases allowed that many by default, so their users raise no level.</summary>
    private const int MaxWhole = 1024;

    /// <summary>With more changes, a new list is written.</summary>
    private const int MaxChanges = 256;

    /// <summary>Null until the session is large.</summary>
    private bool? _mayList;

    /// <summary>The list to which the stored record refers; null for none.</summary>
    private (ulong Sequence, SubscriptionRecord[] Subscriptions)? _list;

    /// <summary>The lists take two places in turn, so that a new one never replaces the one that is in use.</summary>
    private int _place;

    /// <inheritdoc cref="SessionStore.TryWriteAsync"/>
    public async Task<ulong?> TryWriteAsync(ulong version, SessionRecord record)
    {
        try
        {
            if (record is { Server: not null, Subscriptions.Length: > MaxWhole } && (_mayList ??= await tryRaiseLevel()))
            {
                return await TryWriteChangesAsync(version, record);
            }

            _list = null;
            return await store.TryWriteAsync(key, version, record);
        }
        catch
        {
            // Either list may be the one in use now, so neither may be replaced.
            _mayList = false;
            throw;
        }
    }

    private async Task<ulong?> TryWriteChangesAsync(ulong version, SessionRecord record)
    {
        var (changed, ended) = FilterList.Compare(_list?.Subscriptions ?? [], record.Subscriptions);
        if (changed.Count + ended.Count > MaxChanges)
        {
            _place = 1 - _place;
            if (await store.TryWriteListAsync(key, _place, version, record) is not { } sequence)
            {
                return null;
            }

            (_list, changed, ended) = ((sequence, record.Subscriptions), [], []);
        }

        var list = new FilterList { Sequence = _list!.Value.Sequence, Ended = [.. ended] };
        return await store.TryWriteAsync(key, version, record with { Subscriptions = [.. changed], List = list });
    }
}
