using Bayou.Gateway.Mqtt.Stores;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Keeps the subscriptions that this connection may not use, with their messages, since the permission may come back.</summary>
internal sealed partial class Session
{
    /// <summary>See <see cref="SessionRecord.PassedHidden"/>.</summary>
    private long _passedHiddenCount;

    /// <summary>The sequence up to which the hidden subscriptions have lost their messages, because too many waited.</summary>
    private ulong _hiddenDroppedUpTo;

    /// <summary>How many messages of the others may pass a hidden subscription. Without a limit it would hold them all in the log for ever.</summary>
    public int MaxHiddenLag { private get; init; }

    /// <summary>Whether the log keeps messages for a hidden subscription, or skipped ones.</summary>
    public bool KeepsHidden => _skippedAfter is not null
        || (_index.HiddenCount > 0 && Array.Exists(Subscriptions, static one => one is { IsHidden: true, Record.ReadsLog: true, Filter.Group: null }));

    /// <summary>Drops the messages that the client may not have up to a sequence; false if the others have not come that far either.</summary>
    public async Task<bool> TryDropHiddenAsync(ulong last)
    {
        lock (_gate)
        {
            if (_isEnded || (_readsLog && FindPosition() < last))
            {
                return false;
            }

            (_read, _hiddenDroppedUpTo) = (Math.Max(_read, last), Math.Max(_hiddenDroppedUpTo, last));
            _skippedAfter = _skippedAfter < last ? last : _skippedAfter;
            _withheld.FindAll(one => one.Record.Sequence <= last).ForEach(Drop);
            SaveSoon();
        }

        _wake.Set();
        await SaveIfDueAsync();
        return true;
    }

    private bool IsOnlyForHidden(byte[] subject)
    {
        var covering = Array.FindAll(_index.FindCandidates(subject).ToArray(), one => one.Covers(subject));
        return covering.Length > 0 && Array.TrueForAll(covering, static one => one.IsHidden);
    }

    /// <summary>Under the lock: puts a record's position back to the hidden subscriptions. The others note in <c>Since</c> how far they have come.</summary>
    private SessionRecord KeepHidden(SessionRecord record)
    {
        // A record at a hub has no room for notes on very many subscriptions. The hidden ones then share a count, and one that overlaps gets its own copy.
        var hasRoom = record.Subscriptions.Length <= _stores.Sessions.MaxDeliveries;
        var hidden = (_index.HiddenCount == 0 ? [] : Subscriptions).Where(static one => one is { IsHidden: true, Record.ReadsLog: true })
            .Select(one => one.Record with { HiddenAt = hasRoom ? one.Record.HiddenAt ?? _record.PassedHidden : null })
            .ToDictionary(static one => one.Filter, StringComparer.Ordinal);
        if (hidden.Count == 0)
        {
            return record;
        }

        var (position, lag) = (record.Position, (ulong)MaxHiddenLag);
        var limit = position > lag && _readsLog ? position - lag : 0;
        var isOver = hidden.Values.ToLookup(one => IsOverLimit(one, _passedHiddenCount));
        var oldest = Math.Max(_hiddenDroppedUpTo, Math.Min(limit, isOver[false].Min(static one => (ulong?)one.Since) ?? limit));

        // Open deliveries do not name their subscription. While one is within the limit, they go only as another one passes it.
        var passing = isOver[true].Where(one => !IsOverLimit(one, _record.PassedHidden)).Select(static one => one.Since);
        var oldestSent = Math.Max(_hiddenDroppedUpTo, isOver.Contains(false) ? Math.Min(limit, passing.DefaultIfEmpty().Max()) : limit);
        var since = hidden.Values.Min(static one => one.Since);
        var kept = record with
        {
            Position = Math.Min(position, Math.Max(oldest, since)),
            PassedHidden = _passedHiddenCount,
            Subscriptions = Array.ConvertAll(record.Subscriptions, one => hidden.GetValueOrDefault(one.Filter) ?? MoveOn(one)),

            // The client may hold the packet id of a dropped delivery of QoS 2, so that one is released.
            Sent = [.. record.Sent.Where(sent => sent.Qos == 2 || !IsDropped(sent)).Select(sent => IsDropped(sent) ? sent with { IsReleased = true } : sent)],
        };
        return oldest > since ? kept.AfterDrop() : kept;

        bool IsOverLimit(SubscriptionRecord one, long passedCount) => passedCount - (one.HiddenAt ?? 0) > MaxHiddenLag;

        SubscriptionRecord MoveOn(SubscriptionRecord one) => one with
        {
            Since = Math.Max(one.Since, position),
            ServedAfter = one.Qos > 0 && hasRoom ? one.ServedAfter ?? one.Since : null,
        };

        bool IsDropped(DeliveryRecord sent) => !sent.IsRetained && sent.Sequence <= oldestSent && _inFlight[sent.Id].IsHidden;
    }
}
