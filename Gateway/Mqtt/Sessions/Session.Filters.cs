using System.Text;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Takes changes of the subscriptions, and notes them for the record. A large session saves only these, and not all its filters.</summary>
internal sealed partial class Session
{
    /// <summary>The filters that have begun, changed or ended since all were recorded. It stops growing once they are too many for a record.</summary>
    private readonly HashSet<string> _unlisted = new(StringComparer.Ordinal);

    /// <summary>The places in the retained messages when all subscriptions were recorded; null for none.</summary>
    private Dictionary<string, (ulong? After, ulong? Until)>? _listedPlaces;

    /// <summary>Counts the calls of <see cref="Subscribe"/>.</summary>
    private int _changeCount;

    private bool _readsLog;

    /// <summary>The bytes of the filters in the record. The inbox is left out, since a session has only one and cannot do without it.</summary>
    private int _filterBytes;

    /// <summary>The same in the stored record; null until the subscriptions of the last connection are taken.</summary>
    private int? _savedFilterBytes;

    /// <summary>Whether the record has a subscription. A session that does not last needs only those for which the log keeps messages.</summary>
    public bool Records(SubscriptionRecord subscription) => IsPersistent || subscription.ReadsLog;

    /// <summary>Takes the changed subscriptions. <paramref name="end"/> is a recent end of the log if one of them begins to read it.</summary>
    public void Subscribe(SubscriptionTable table, ulong end)
    {
        var changes = table.TakeChanges();
        lock (_gate)
        {
            Advance();
            _index.Change(changes);
            (_readsLog, _changeCount, _isPositionHeld) = (table.ReadsLog, _changeCount + 1, false);
            foreach (var (subscription, isAdded) in changes)
            {
                var (filter, isRecorded) = (subscription.Record.Filter, Records(subscription.Record));
                _filterBytes += isRecorded && !subscription.IsInbox ? (isAdded ? 1 : -1) * Encoding.UTF8.GetByteCount(filter) : 0;
                if (isRecorded && _unlisted.Count <= SessionWriter.MaxChanges)
                {
                    _unlisted.Add(filter);
                }

                if (table.Find(filter) is null)
                {
                    _retainedReads.Remove(filter);
                }

                if (subscription.Filter.Group is not null)
                {
                    NoteShare(filter, table.Find(filter));
                }
            }

            NoteEnded(changes.Select(static change => change.Subscription).Where(one => table.Find(one.Record.Filter) is null));
            if (_savedFilterBytes is null)
            {
                _savedFilterBytes = _filterBytes;
                ResumePass();
            }

            if (table.HasNoLocal && _record.Will is { } will && MqttHeaders.ReadQos(will.Headers) > 0
                && HeaderBlock.Find(will.Headers, MqttHeaders.Origin).IsEmpty)
            {
                var origin = HeaderBlock.Line(MqttHeaders.Origin, Encoding.ASCII.GetBytes(Key));
                _record = _record with { Will = will with { Headers = HeaderBlock.Rewrite(will.Headers, origin) } };
            }
        }

        MarksOrigin = table.HasNoLocal;
        var (begun, ended) = table.TakePatternChanges();
        _stores.Log.Change(this, begun, ended, end);

        // The retained messages of a subscription that has ended may have been all that kept a pause going.
        _wake.Set();
    }

    /// <summary>Under the lock: all subscriptions, or if that is allowed and they are few, only the changes since, with the filters that have ended.</summary>
    private (SubscriptionRecord[] Subscriptions, FilterList? List) RecordSubscriptions(bool mayBeChanges)
    {
        var places = FindRetainedPlaces();
        _unlisted.UnionWith(places.Except(_listedPlaces ?? []).Concat(_listedPlaces?.Except(places) ?? []).Select(static place => place.Key));

        // While one is hidden, each save changes all the others.
        if (mayBeChanges && _unlisted.Count <= SessionWriter.MaxChanges && _index.HiddenCount == 0)
        {
            var changed = _unlisted.Select(FindRecorded).OfType<SessionSubscription>().OrderBy(static one => one.Order);
            return ([.. changed.Select(Record)], new FilterList { Ended = [.. _unlisted.Where(filter => FindRecorded(filter) is null)] });
        }

        _unlisted.Clear();
        _listedPlaces = places.Count > 0 ? places : null;
        return ([.. Subscriptions.Where(one => Records(one.Record)).Select(Record)], null);

        SessionSubscription? FindRecorded(string filter) => _index.Find(filter) is { } found && Records(found.Record) ? found : null;

        SubscriptionRecord Record(SessionSubscription one)
        {
            var place = places.Count > 0 && one.Record.Qos > 0 ? places.GetValueOrDefault(one.Record.Filter) : default;
            return place == (one.Record.RetainedAfter, one.Record.RetainedUntil) ? one.Record
                : one.Record with { RetainedAfter = place.After, RetainedUntil = place.Until };
        }
    }

    /// <summary>Under the lock: the place in the retained messages of each filter that has not been sent all of them.</summary>
    private Dictionary<string, (ulong? After, ulong? Until)> FindRetainedPlaces()
    {
        var places = new Dictionary<string, (ulong? After, ulong? Until)>(StringComparer.Ordinal);
        if (_queue.TryPeek(out var first) && first.Read is { } queued)
        {
            // The queue is filled only when it is empty, so its retained messages are of one subscription.
            places[queued.Filter] = (first.Message.Sequence - 1, queued.FirstUntil);
        }

        foreach (var read in _retainedReads.All)
        {
            // A record at a hub has no room for the ends of very many reads. Without its end, a read may repeat a value.
            var until = places.Count < _stores.Sessions.MaxDeliveries ? read.FirstUntil : null;
            places[read.Filter] = (Math.Min(read.After, places.GetValueOrDefault(read.Filter).After ?? ulong.MaxValue), until);
        }

        foreach (var (filter, until) in _expectRetained)
        {
            places[filter] = (0, places.Count < _stores.Sessions.MaxDeliveries ? until : null);
        }

        return places;
    }
}
