using Bayou.Gateway.Mqtt.Stores;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Keeps the subscriptions that this connection may not use, with their messages, since the permission may come back. All that a permission keeps from the
/// client has one limit: the record names its part of the log, and the sweeper cuts that to the session's newest <c>max_waiting</c> messages.
/// </summary>
internal sealed partial class Session
{
    /// <summary>The sequence up to which the sweeper has cut.</summary>
    private ulong _hiddenDroppedUpTo;

    public bool HasHidden => _index.HiddenCount > 0;

    /// <summary>The hidden subscriptions whose messages wait in the log for this session.</summary>
    private IEnumerable<SessionSubscription> HiddenReaders =>
        _index.HiddenCount == 0 ? [] : Subscriptions.Where(static one => one is { IsHidden: true, Record.ReadsLog: true, Filter.Group: null });

    /// <summary>Drops the messages that the client may not have, up to a sequence but not beyond the others. Returns how far; 0 if none was kept.</summary>
    public async Task<ulong> DropHiddenAsync(ulong last)
    {
        lock (_gate)
        {
            last = _readsLog ? Math.Min(last, FindPosition()) : last;
            if (_isEnded || FindHiddenAfter() is not { } after || after >= last)
            {
                return 0;
            }

            (_read, _hiddenDroppedUpTo) = (Math.Max(_read, last), Math.Max(_hiddenDroppedUpTo, last));
            _skippedAfter = _lastSkipped <= last ? null : _skippedAfter < last ? last : _skippedAfter;
            ListDeliveries(areKept: true).Where(one => one.Record.Sequence <= last).ToList().ForEach(Drop);
            SaveSoon();
        }

        _wake.Set();
        await SaveIfDueAsync();
        return last;
    }

    private bool IsOnlyForHidden(byte[] subject)
    {
        var covering = Array.FindAll(_index.FindCandidates(subject).ToArray(), one => one.Covers(subject));
        return covering.Length > 0 && Array.TrueForAll(covering, static one => one.IsHidden);
    }

    /// <summary>Under the lock: the deliveries that hold the log, either those that a permission keeps from the client or the others.</summary>
    private IEnumerable<Delivery> ListDeliveries(bool areKept) =>
        _inFlight.Values.Where(one => one is { Member: null, Record: { IsRetained: false, IsReleased: false } } && (one.IsHidden || one.IsWithheld) == areKept);

    /// <summary>Under the lock: see <see cref="HiddenRange.After"/>; null if nothing is kept.</summary>
    private ulong? FindHiddenAfter() => HiddenReaders.Select(one => (ulong?)Math.Max(one.Record.Since, _hiddenDroppedUpTo))
        .Concat(ListDeliveries(areKept: true).Select(static one => (ulong?)one.Record.Sequence - 1)).Append(_skippedAfter).Min();

    /// <summary>Under the lock: puts a record's position back to the messages that a permission keeps, and notes what the client has got beyond it.</summary>
    private SessionRecord KeepUnsent(SessionRecord record)
    {
        if (_index.HiddenCount == 0 && _withheldUnder is null && _servedUntil == 0 && record.Hidden is null)
        {
            return record;
        }

        var read = record.Position;
        var pass = _skippedAfter < read ? _pass! with { Until = read, Hidden = ListHidden() } : null;
        var kept = KeepHidden(record with { Position = Math.Min(read, _skippedAfter ?? read) });
        var passes = Array.FindAll(pass?.AddTo(_passes) ?? _passes, one => one.Until > kept.Position);
        var until = ListDeliveries(areKept: false).Select(static one => one.Record.Sequence - 1).Append(read).Min();
        return kept with
        {
            Hidden = FindHiddenAfter() is { } after ? new HiddenRange(after, until) : null,
            Passes = passes.Length > 0 ? passes : null,
            LastSkipped = passes.Length > 0 ? _lastSkipped : 0,
            Served = RecordServed(kept.Position, read, passes),
        };
    }

    /// <summary>Under the lock: puts a record's position back to the hidden subscriptions. The others note in <c>Since</c> how far they have come.</summary>
    private SessionRecord KeepHidden(SessionRecord record)
    {
        var hidden = HiddenReaders.ToDictionary(static one => one.Record.Filter, static one => one.Record, StringComparer.Ordinal);
        if (hidden.Count == 0)
        {
            return record;
        }

        // A record at a hub has no room for notes on very many subscriptions. A hidden one that overlaps another then gets its own copy.
        var hasRoom = record.Subscriptions.Length <= _stores.Sessions.MaxDeliveries;
        var since = hidden.Values.Min(static one => one.Since);
        var kept = record with
        {
            Position = Math.Min(record.Position, Math.Max(_hiddenDroppedUpTo, since)),
            Subscriptions = Array.ConvertAll(record.Subscriptions, one => hidden.GetValueOrDefault(one.Filter) ?? one with
            {
                Since = Math.Max(one.Since, record.Position),
                ServedAfter = one.Qos > 0 && hasRoom ? one.ServedAfter ?? one.Since : null,
            }),
        };
        return _hiddenDroppedUpTo > since ? kept.AfterDrop() : kept;
    }
}
