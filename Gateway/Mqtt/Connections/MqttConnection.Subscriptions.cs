using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>
/// The client's subscriptions. Each is a core subscription, which delivers with QoS 0. A subscription above QoS 0 skips the messages that are in the log, and
/// the session sends those from there.
/// </summary>
internal sealed partial class MqttConnection
{
    /// <summary>Limit on the average number of levels in a session's filters. Each level takes memory on every server, even while the client is away.</summary>
    private const int LevelsPerSubscription = 8;

    /// <summary>Each level of each filter takes a node in the indexes of all servers, also while the client is away.</summary>
    private const int MaxFilterLevels = 64;

    /// <summary>Limit on all filters of a session together. They are stored in one message, which every server reads.</summary>
    private const int MaxSessionFilterBytes = 8 << 20;

    private readonly SubscriptionTable _subscriptions = new(measures: client.Services.Options.Mqtt.Domain is not null);
    private bool _hasDroppedWithheld;

    public AppendResult Deliver(ClientSubscription subscription, in PublishedMessage message)
    {
        var record = (SubscriptionRecord)subscription.Options!;
        if (TopicFilter.IsHidden(subscription.Subject, message.Subject) || SubjectRules.IsMqttAnswer(message.Subject)
            || (record.NoLocal && ReferenceEquals(message.Publisher, Connection)))
        {
            return AppendResult.Refused;
        }

        if (subscription.QueueGroup is not null && _storesShares == true && IsInLog(message))
        {
            // The shared subscription deals it from the log. A refusal would make the queue group try every other member.
            return AppendResult.Queued;
        }

        if (!record.ReadsLog || !IsInLog(message))
        {
            var isRetained = record.RetainAsPublished && MqttRetainHeader.IsSet(message.Headers);
            return _isVersion5 ? PassAnswerable(message, isRetained, record.Identifier)
                : subscription.QueueGroup is null && _session!.SubscriptionCount > 1 && IsPassedByOlder(record, message) ? AppendResult.Refused
                : _output!.Pass(message, isRetained, record.Identifier);
        }

        if (subscription.QueueGroup is null)
        {
            return AppendResult.Refused;
        }

        _account!.Stores.HandOver(_key!, record, message);
        return AppendResult.Queued;
    }

    /// <summary>
    /// Whether this account's log has the message. The QoS header is not enough: it survives imports, deliveries of streams and republishing, none of which is
    /// logged.
    /// </summary>
    private static bool IsInLog(in PublishedMessage message) => MqttHeaders.ReadQos(message.Headers) > 0 && !message.IsImported
        && message.StoredSubject.IsEmpty && HeaderBlock.Find(message.Headers, "Nats-Stream"u8).IsEmpty;

    private static string Quote(string text) => GoQuote.Quote(Encoding.UTF8.GetBytes(text.Length > 256 ? text[..256] : text));

    /// <summary>Builds the id of a core subscription. A space is a safe separator, since only the filter can contain one.</summary>
    private static byte[] SidOf(string pattern, string filter) => Encoding.UTF8.GetBytes($"{pattern} {filter}");

    /// <summary>Ends the connection if its user may now have more of a subscription, or withheld messages. The next connection sends what has waited.</summary>
    public void TakeRights()
    {
        if (_session is not { } session)
        {
            return;
        }

        CheckWill(session);
        if (session.TakeRights() || Array.Exists(session.Subscriptions, HasGainedRight))
        {
            Close(ReasonCode.AdministrativeAction);
        }
    }

    void ISessionOwner.OfferRetained(string filter, LateValue value) => _session?.OfferRetained(filter, value);

    private void CountWithheldDropped()
    {
        CountLimit("mqtt.withheld");
        if (!Interlocked.Exchange(ref _hasDroppedWithheld, true))
        {
            LogWithheldDropped(logger, Connection);
        }
    }

    /// <summary>
    /// Whether an older subscription passes a message on with QoS 0. A client of version 3.1.1 cannot tell copies apart, and hands each to all its matching
    /// callbacks. A subscription that is just beginning or ending is not in the session, and leaves the message to no other.
    /// </summary>
    private bool IsPassedByOlder(SubscriptionRecord record, in PublishedMessage message)
    {
        var hasOlder = false;
        foreach (var other in _session!.FindCandidates(message.Subject))
        {
            if (other.Record.Filter == record.Filter)
            {
                return hasOlder;
            }

            hasOlder = hasOlder || (other.Filter.Group is null && other.Matches(message.Subject) && !(other.Record.ReadsLog && IsInLog(message))
                && !(other.Record.NoLocal && ReferenceEquals(message.Publisher, Connection)));
        }

        return false;
    }

    private bool HasGainedRight(SessionSubscription subscription) =>
        (subscription is { Refusal: ReasonCode.NotAuthorized } or { IsParentDenied: true }) && subscription.Filter is var (patterns, group)
        && Connection.Permissions?.AllowSubscribe(
            Encoding.UTF8.GetBytes(patterns[subscription.IsParentDenied ? 1 : 0]), Encoding.UTF8.GetBytes(group ?? "")) != false;

    /// <summary>Whether there is room now for a subject that the limit has kept out. The first refusal for room ends the search, as each is counted.</summary>
    private bool HasGainedRoom(Session session) => session.Subscriptions
        .Where(static one => one is { Refusal: ReasonCode.QuotaExceeded, IsShareFull: false } or { IsParentOverLimit: true })
        .Select(one => client.CheckSubscribe(
            Encoding.UTF8.GetBytes(TopicFilter.Parse(one.Record.Filter)!.Patterns[one.IsParentOverLimit ? 1 : 0]),
            Encoding.UTF8.GetBytes(one.Filter.Group ?? ""),
            sid: []))
        .TakeWhile(static error => error != ProtocolError.MaxSubscriptionsExceeded)
        .Contains(ProtocolError.None);

    /// <summary>Restores the subscriptions of an earlier connection. Those that this one may not have are hidden.</summary>
    private void Resubscribe(SessionRecord stored, ulong end)
    {
        // The rights must not change before TakeRights can see what they have hidden.
        using var rights = client.RightsGate.EnterScope();
        foreach (var saved in stored.Subscriptions)
        {
            var record = saved.ServedAfter is null || saved.Since > stored.Position ? saved : saved with { ServedAfter = null };
            if (SessionSubscription.IsInboxFilter(record.Filter))
            {
                _subscriptions.Set(new SessionSubscription(record, TopicFilter.Parse(record.Filter)!));
            }
            else if (Listen(record, out var subscription) is var refusal && refusal == ReasonCode.Success)
            {
                _subscriptions.Set(subscription!);
            }
            else if (TopicFilter.Parse(record.Filter) is { } filter)
            {
                _subscriptions.Set(new SessionSubscription(record with { Since = Math.Max(record.Since, stored.Position) }, filter) { Refusal = refusal });
            }
        }

        _session!.Subscribe(_subscriptions, end);
        CheckWill(_session);
        if (Array.FindAll(_session.Subscriptions, static one => one is { IsHidden: false, Record.RetainedAfter: not null }) is [_, ..] unfinished)
        {
            _session.Pause();
            _session.Resume(unfinished, until: ulong.MaxValue, end);
        }
    }

    private async Task SubscribeAsync(SubscribePacket packet)
    {
        var session = _session!;
        if (packet.Filters.Exists(static one => one.NoLocal && TopicFilter.Parse(one.Filter)?.Group is not null))
        {
            throw MqttException.Violation("a shared subscription does not want its own messages");
        }

        var hasShares = packet.Filters.Exists(static one => TopicFilter.IsShared(one.Filter));
        if (hasShares)
        {
            await PrepareSharesAsync();
        }

        // Start reading the log before the core subscriptions begin, since they skip the messages that are in it.
        var readsLog = packet.Filters.Exists(static one => one.Qos > 0);
        var end = readsLog ? await _account!.Stores.Log.ReadEndAsync() : 0;
        List<SessionSubscription> wantRetained = [];
        HashSet<string> added = new(StringComparer.Ordinal);
        session.Pause();
        if (readsLog && (session.HasHidden || packet.Filters.Exists(one => one.Qos > 0 && _subscriptions.Find(one.Filter) is { Record.ReadsLog: false })))
        {
            // The messages of this moment are owed to a hidden subscription, or to one of QoS 0 that is replaced. Both leave them to the new one.
            end = Math.Max(end, session.HoldPosition());
        }

        var results = packet.Filters.ConvertAll(requested =>
        {
            var former = _subscriptions.Find(requested.Filter);
            var reading = former is { LogPatterns.Length: > 0 } ? former.Record : null;
            var record = new SubscriptionRecord
            {
                Filter = requested.Filter,
                Qos = Math.Min(requested.Qos, (byte)(Options.Mqtt.DowngradesQos2 ? 1 : 2)),
                IsDowngraded = requested.Qos == 0 && former is { IsHidden: false, Record.ReadsLog: true },
                NoLocal = requested.NoLocal || (_isBridge && !TopicFilter.IsShared(requested.Filter)),
                RetainAsPublished = requested.RetainAsPublished || _isBridge,
                Identifier = packet.Identifier,
                HasHadParent = former is { IsHidden: false, Record.HasHadParent: true },
                ParentAfter = reading?.ParentAfter ?? 0,
                Since = reading?.Since ?? end,
                ServedAfter = reading?.ServedAfter,
            };
            if (former is null && _subscriptions.FilterCount >= Options.Mqtt.MaxSubscriptions)
            {
                CountLimit("mqtt.max_subscriptions");
                return Refuse(record, ReasonCode.QuotaExceeded, "the session has as many as mqtt.max_subscriptions allows");
            }

            if (former is null && _subscriptions.Levels > LevelsPerSubscription * Options.Mqtt.MaxSubscriptions)
            {
                CountLimit("mqtt.session_levels");
                return Refuse(record, ReasonCode.QuotaExceeded, "the session's filters have as many levels as mqtt.max_subscriptions allows");
            }

            if (former is null && _subscriptions.Bytes + Encoding.UTF8.GetByteCount(record.Filter) > MaxSessionFilterBytes)
            {
                CountLimit("mqtt.session_bytes");
                return Refuse(record, ReasonCode.QuotaExceeded, $"the session's filters would have more than {MaxSessionFilterBytes} bytes");
            }

            if (former is null && _subscriptions.StoredBytes is { } stored
                && stored + SessionStore.SizeOf(record) > _account!.Stores.Sessions.MaxSubscriptionBytes)
            {
                CountLimit("mqtt.session_bytes");
                return Refuse(record, ReasonCode.QuotaExceeded, "the session's subscriptions would take more than three quarters of max_payload");
            }

            if (Listen(record, out var subscription, isNew: former is null) is not ReasonCode.Success and var refusal)
            {
                return refusal;
            }

            // Only a new connection reads the log again. A shared subscription that was full has kept nothing for this session.
            if (session.IsPersistent && former is { IsHidden: true, IsShareFull: false, Record.ReadsLog: true })
            {
                throw new MqttException(ReasonCode.AdministrativeAction, "a refused subscription is allowed again, and the next connection gets its messages");
            }

            _subscriptions.Set(subscription!);
            if (session.Records(record) && (former is null || !session.Records(former.Record)))
            {
                added.Add(record.Filter);
            }

            if (subscription!.Filter.Group is not null)
            {
                if (record.Qos > 0 && SessionSubscription.InboxOf(_key!, end) is var inbox && _subscriptions.Find(inbox.Filter) is null)
                {
                    _subscriptions.Set(new SessionSubscription(inbox, TopicFilter.Parse(inbox.Filter)!));
                }
            }
            else if (requested.RetainHandling == RetainHandling.Always || (requested.RetainHandling == RetainHandling.IfNew && former is null))
            {
                subscription.RetainedTicks = Time.GetUtcNow().UtcTicks;
                wantRetained.Add(subscription);
            }

            return (ReasonCode)record.Qos;
        });
        session.Subscribe(_subscriptions, end);
        var retainedEnd = wantRetained.Count > 0 ? await _account!.Stores.Retained.ReadEndAsync() : 0;
        session.ExpectRetained(wantRetained, retainedEnd);
        if ((readsLog || session.IsPersistent) && !await TrySaveFiltersAsync(added))
        {
            results = [.. results.Zip(packet.Filters, (result, requested) => added.Contains(requested.Filter) ? ReasonCode.QuotaExceeded : result)];
            wantRetained.RemoveAll(one => added.Contains(one.Record.Filter));
        }

        if (hasShares && await UpdateSharesAsync(isResumed: false) is { Count: > 0 } full)
        {
            results = [.. results.Zip(packet.Filters, (result, requested) => full.Contains(requested.Filter) ? ReasonCode.QuotaExceeded : result)];
            await session.SaveAsync();
        }

        var hasOlder = retainedEnd > 0 && (readsLog || _subscriptions.ReadsLog);
        var logEnd = hasOlder ? await _account!.Stores.Log.ReadEndAsync() : 0;
        _output!.Send(PacketWriter.SubAck(_isVersion5, packet.Id, results));
        session.Resume(wantRetained, retainedEnd, logEnd);
    }

    /// <summary>Saves the session. If the filters that its record gains find no room, they are ended, so that the device can still fetch what waits.</summary>
    private async Task<bool> TrySaveFiltersAsync(HashSet<string> added)
    {
        try
        {
            await _session!.SaveAsync();
            return true;
        }
        catch (MqttException exception) when (exception.LacksRoom && added.Count > 0)
        {
            var ended = added.Select(filter => _subscriptions.Find(filter)!).ToList();
            CountLimit("mqtt.session_bytes");
            Refuse(ended[0].Record, ReasonCode.QuotaExceeded, exception.Message);
            ended.ForEach(_subscriptions.Remove);
            _session!.Subscribe(_subscriptions, end: 0);
            ended.ForEach(StopListening);
            await _session.SaveAsync();
            return false;
        }
    }

    private async Task UnsubscribeAsync(UnsubscribePacket packet)
    {
        var session = _session!;
        List<SessionSubscription> ended = [];
        var results = packet.Filters.ConvertAll(filter =>
        {
            if (_subscriptions.Find(filter) is not { IsInbox: false } subscription)
            {
                return ReasonCode.NoSubscriptionExisted;
            }

            _subscriptions.Remove(subscription);
            ended.Add(subscription);
            return ReasonCode.Success;
        });

        // In this order, since others leave a message to an older subscription for as long as the session has that.
        session.Subscribe(_subscriptions, end: 0);
        ended.ForEach(StopListening);
        if (ended.Exists(static one => one.Record.ReadsLog) || session.IsPersistent)
        {
            await session.SaveAsync();
        }

        if (_storesShares is not null && packet.Filters.Exists(TopicFilter.IsShared))
        {
            await UpdateSharesAsync(isResumed: false);
        }

        _output!.Send(PacketWriter.UnsubAck(_isVersion5, packet.Id, results));
    }

    private void StopListening(SessionSubscription subscription)
    {
        foreach (var pattern in subscription.Filter.Patterns)
        {
            if (Connection.Subscriptions.Find(SidOf(pattern, subscription.Record.Filter)) is { } core)
            {
                Connection.End(core);
            }
        }
    }

    /// <summary>Begins the core subscriptions of a filter, or gives those that it has new options.</summary>
    private ReasonCode Listen(SubscriptionRecord record, out SessionSubscription? subscription, bool isNew = false)
    {
        subscription = null;
        if (TopicFilter.Parse(record.Filter) is not { } filter || Encoding.UTF8.GetByteCount(filter.Patterns[0] + filter.Group) > _maxSubjectBytes)
        {
            return Refuse(record, ReasonCode.TopicFilterInvalid, "it is no topic filter, or longer than max_control_line");
        }

        if (filter.Patterns[0].AsSpan().Count('.') >= MaxFilterLevels)
        {
            CountLimit("mqtt.filter_levels");
            return Refuse(record, ReasonCode.TopicFilterInvalid, $"it has more than {MaxFilterLevels} levels");
        }

        if (filter.Patterns[0].StartsWith("$MQTT.", StringComparison.Ordinal) && !filter.Patterns[0].StartsWith(DeviceEvent.Prefix, StringComparison.Ordinal))
        {
            return Refuse(record, ReasonCode.NotAuthorized, "the server keeps these topics for itself");
        }

        var (group, granted) = (filter.Group is null ? null : Encoding.UTF8.GetBytes(filter.Group), new List<string>());
        var parentError = ProtocolError.None;
        lock (client.RightsGate)
        {
            foreach (var pattern in filter.Patterns)
            {
                var (subject, sid) = (Encoding.UTF8.GetBytes(pattern), SidOf(pattern, record.Filter));
                var known = Connection.Subscriptions.Find(sid);
                var error = known is null ? client.CheckSubscribe(subject, group, sid) : ProtocolError.None;
                if (error == ProtocolError.None)
                {
                    var core = known ?? new ClientSubscription(Connection, subject, QueueGroupOf(group, record.Filter), sid) { PermittedGroup = group };
                    core.Options = record;
                    Connection.Subscriptions.TryAdd(core);
                    granted.Add(pattern);
                }
                else if (granted.Count == 0 || (isNew && error == ProtocolError.MaxSubscriptionsExceeded))
                {
                    // A filter with "#" takes two subjects, and would silently lack the level above it.
                    if (granted is [var first] && Connection.Subscriptions.Find(SidOf(first, record.Filter)) is { } begun)
                    {
                        Connection.End(begun);
                    }

                    return error switch
                    {
                        ProtocolError.SubscriptionViolation => Refuse(record, ReasonCode.NotAuthorized, "the user lacks the permission"),
                        ProtocolError.MaxSubscriptionsExceeded => Refuse(record, ReasonCode.QuotaExceeded, "the client has as many as it may have"),
                        _ => Refuse(record, ReasonCode.TopicFilterInvalid, "it has too many levels"),
                    };
                }
                else
                {
                    // The permission for "a.>" does not include "a".
                    parentError = error;
                }
            }
        }

        var (isParentDenied, isParentOverLimit) = (parentError == ProtocolError.SubscriptionViolation, parentError == ProtocolError.MaxSubscriptionsExceeded);
        if (isParentOverLimit)
        {
            Refuse(record with { Filter = record.Filter[..^"/#".Length] }, ReasonCode.QuotaExceeded, "the client has as many as it may have");
        }

        record = granted.Count > 1 && record is { ReadsLog: true, HasHadParent: false } ? _session!.GainParent(record) : record;
        var claimed = isParentDenied || record.HasHadParent ? filter : filter with { Patterns = [.. granted] };
        subscription = new SessionSubscription(record, claimed) { IsParentDenied = isParentDenied, IsParentOverLimit = isParentOverLimit };
        return ReasonCode.Success;
    }

    private ReasonCode Refuse(SubscriptionRecord record, ReasonCode reason, string text)
    {
        LogNotSubscribed(logger, Connection, Quote(record.Filter), text);
        return reason;
    }
}
