using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Protocol;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Holds each session to <c>max_waiting</c>, so that none makes the log grow without end.</summary>
internal sealed partial class Sweeper
{
    /// <summary>Sweeps in a row that must find the same oldest message with a connected client: half a minute, and the time to store its progress.</summary>
    private const int StuckSweeps = 14;

    /// <summary>Drops the oldest messages of a session that has too many waiting; false if it has to be looked at again.</summary>
    private async Task<bool> LimitAsync(Entry entry)
    {
        if (entry.Respite is { } respite && await CountAsync(entry.Patterns, respite.After) <= Math.Min(respite.Count, settings.Options.Mqtt.MaxWaiting))
        {
            return true;
        }

        entry.Respite = null;
        var stored = entry.Session.Record is null ? await stores.Sessions.ReadAsync(entry.Session.Key) : entry.Session;
        if (stored.Record is null)
        {
            // An operator has deleted it, and it must not hold the log.
            Forget(entry.Session.Key);
            return false;
        }

        // A new version would keep the server that has taken a will from noting that it is stored.
        if (stored.Version != entry.Session.Version || stored.Record.Will is { IsTaken: true })
        {
            return false;
        }

        var (record, max) = (stored.Record.In(stores.Log.Id), settings.Options.Mqtt.MaxWaiting);
        var isConnected = record.Server is not null || record.Share?.Members.Any(static member => member.Server is not null) == true;
        var holder = record.Share?.Members.FirstOrDefault(member => member.Taken.Contains(entry.Floor + 1));
        var openCount = !isConnected ? 0 : record.Share is null ? record.Sent.Length : holder is null ? 0 : record.Share.ListOpen().Count();
        var waiting = await CountAsync(record, record.Position, until: ulong.MaxValue);
        var passed = openCount == 0 ? [] : await CountPassedAsync(entry, record);
        var load = new Load(waiting, passed, openCount);

        // A client is not slow for the messages that it may not have. But an older open message with too many behind it comes first.
        if (record.Hidden is { } hidden && (hidden.After <= entry.Floor || load.PassedCount <= max) && await TryLimitHiddenAsync(entry, record, hidden))
        {
            return false;
        }

        if (Sum(waiting) <= max && load.PassedCount <= max)
        {
            // The time of a client goes on with its next connection, or one that often reconnects would never be late.
            if (isConnected || record.Share is not null)
            {
                entry.Stall?.Restart();
            }

            return true;
        }

        await EnforceAsync(entry, record, load, isConnected, holder);
        return false;
    }

    /// <summary>Drops messages or disconnects, once a connected client has had its time.</summary>
    private async Task EnforceAsync(Entry entry, SessionRecord record, Load rough, bool isConnected, MemberRecord? holder)
    {
        // That time must not begin while only the rough count is too high.
        var begins = isConnected && entry.OverInSweep != _sweepCount - 1;
        entry.OverInSweep = _sweepCount;
        if (begins && await ConfirmAsync(entry, record, rough) is null)
        {
            return;
        }

        // A stored position is up to a sweep old, so the client may have got all newer messages long ago.
        var count = isConnected ? Sum(await CountAsync(record, record.Position, until: _ends.Former)) : 0;
        var max = settings.Options.Mqtt.MaxWaiting;
        var isTooSlow = count > max && (entry.Backlog ??= new()).Grows(_sweepCount, entry.Progress, count + rough.OpenCount);
        var isLate = !isConnected || (entry.Stall ??= new()).Count(holder);
        if (!(isLate || isTooSlow) || await ConfirmAsync(entry, record, rough) is not { } load)
        {
            return;
        }

        if (isLate)
        {
            ulong? lastPassed = load.PassedCount > max ? await SkipAsync(load.Passed, load.PassedCount - max) : null;
            await (holder is not null ? LimitHolderAsync(entry, record, holder, load.Waiting, lastPassed)
                : lastPassed is { } last ? DropPassedAsync(entry, record, last)
                : DropOldestAsync(entry, record, load.Waiting));
        }
        else if (Sum(load.Waiting) > max && entry.Backlog!.ReallyGrows(Sum(load.Waiting), Sum(rough.Waiting)))
        {
            await DropBacklogAsync(entry, record, load.Waiting);
        }
    }

    /// <summary>Counts exactly; null if the session is within its limit after all.</summary>
    private async Task<Load?> ConfirmAsync(Entry entry, SessionRecord record, Load rough)
    {
        var (isUnwanted, end) = (await FindUnwantedAsync(entry.Session.Key, record), await stores.Log.ReadEndAsync());
        isUnwanted = await WithOrderedAsync(entry, end, isUnwanted);
        var load = new Load(await RecountWantedAsync(rough.Waiting, isUnwanted), await RecountWantedAsync(rough.Passed, isUnwanted), rough.OpenCount);
        var count = Math.Max(Sum(load.Waiting), load.PassedCount);
        if (count > settings.Options.Mqtt.MaxWaiting)
        {
            return load;
        }

        (entry.Stall, entry.Backlog, entry.OverInSweep) = (null, null, null);
        if (record.Share?.Members.All(static member => member.Server is null) == true && load.Waiting is [{ Count: 0 }] && entry.Floor == record.Position
            && await RecountAsync(rough.Waiting, FindServed(record)) is [{ Count: 0 }])
        {
            // Others have got all these messages, and no member is there to move the position. Denied ones stay, since only a member that comes back shows
            // whether its denial still holds.
            await AbandonAsync(entry.Session, record with { Position = Math.Max(record.Position, end) });
        }
        else
        {
            GiveRespite(entry, end, count);
        }

        return null;
    }

    /// <summary>An exact count reads every message, so the next one waits until enough new ones have come to pass the limit.</summary>
    private void GiveRespite(Entry entry, ulong end, long count) =>
        entry.Respite = (end, Math.Max(settings.Options.Mqtt.MaxWaiting - count, settings.Options.Mqtt.MaxWaiting / 10));

    /// <summary>
    /// Gives up what a permission keeps, as far as it is not among the session's newest messages. Those that the client has got count too, since the log keeps
    /// them behind the others. True if the cut has brought the session back within its limit.
    /// </summary>
    private async Task<bool> TryLimitHiddenAsync(Entry entry, SessionRecord record, HiddenRange hidden)
    {
        var (after, session) = (Math.Max(hidden.After, entry.Floor), record.Server is null ? null : owners.Find(entry.Session.Key)?.Session);
        if (session is null && (record.Server is not null || hidden.Until <= after))
        {
            return false;
        }

        List<Stretch> held = [new(entry.Patterns, after, ulong.MaxValue, await CountAsync(entry.Patterns, after))];
        if (CountExcess(held) == 0)
        {
            return false;
        }

        held = await RecountAsync(held);
        if (CountExcess(held) is not (> 0 and var excess))
        {
            GiveRespite(entry, held[0].Until, Sum(held));
            return false;
        }

        var wanted = await SkipAsync(held, excess);
        var last = session is null ? Math.Min(wanted, hidden.Until) : await session.DropHiddenAsync(wanted);
        if (record.Share is not null)
        {
            shares.Dismiss(record.ClientId, new Dismissal(Id: 0, Stays: true) { KeepsConnection = true, DroppedUpTo = last });
        }
        else if (session is null)
        {
            var cut = WithoutSent(record, one => !one.IsRetained && one.Sequence <= last);
            last = await AbandonAsync(entry.Session, cut with { Position = Math.Max(record.Position, last) }) ? last : 0;
        }

        if (last > 0)
        {
            stores.Account.Counts.Count(stores.Account.Name, "mqtt.max_waiting");
            LogHiddenDropped(logger, GoQuote.Quote(Encoding.UTF8.GetBytes(record.ClientId)), stores.Account.Name, settings.Options.Mqtt.MaxWaiting, excess);
        }

        return last == wanted;
    }

    /// <summary>The client may hold the packet id of a dropped delivery of QoS 2, so that one is released.</summary>
    private static SessionRecord WithoutSent(SessionRecord record, Predicate<DeliveryRecord> isDropped) => record.AfterDrop() with
    {
        Sent =
        [
            .. record.Sent.Where(one => one is { Qos: 2, IsUnsent: false } || !isDropped(one))
                .Select(one => isDropped(one) ? one with { IsReleased = true } : one),
        ],
    };

    /// <summary>
    /// Counts the messages between a session's oldest open one and its position. A subscription that is made again, or stands beside a hidden one, is recorded
    /// as new each time, and its earlier messages still hold the log. So none counts as newer than the first look at this open message.
    /// </summary>
    private Task<List<Stretch>> CountPassedAsync(Entry entry, SessionRecord record)
    {
        var newest = entry.NewestSince ??= record.Subscriptions.Select(static one => one.Since).Append(record.Position).Max();
        var subscriptions = Array.ConvertAll(record.Subscriptions, one => one.Since > newest ? one with { Since = newest } : one);
        return CountAsync(record with { Subscriptions = subscriptions }, entry.Floor, until: record.Position);
    }

    /// <summary>Brings the number of waiting messages below the limit, unless it is within that or the session has changed.</summary>
    private async Task DropOldestAsync(Entry entry, SessionRecord record, List<Stretch> waiting)
    {
        if (CountExcess(waiting) is > 0 and var excess)
        {
            await DropUpToAsync(entry.Session with { Record = record }, await SkipAsync(waiting, excess), excess);
        }
    }

    /// <summary>The same for a client that gets on. It changes its record too often for a write that names the version from before the count.</summary>
    private async Task DropBacklogAsync(Entry entry, SessionRecord record, List<Stretch> waiting)
    {
        var excess = CountExcess(waiting);
        if (record.Share is not null)
        {
            shares.Dismiss(record.ClientId, new Dismissal(Id: 0, Stays: true) { KeepsConnection = true, DroppedUpTo = await SkipAsync(waiting, excess) });
            CountDrop(record, excess);
            return;
        }

        // The connection would end with the drop anyway. Its own server ends it first, and so has the record to itself for a moment.
        if (owners.Find(entry.Session.Key) is not { } owner)
        {
            return;
        }

        if (record.Expiry == 0)
        {
            // The session ends with its connection, and all its messages with it.
            await owner.EndAsync(ReasonCode.QuotaExceeded);
            CountDrop(record, Sum(waiting));
            return;
        }

        var position = await SkipAsync(waiting, excess);
        await owner.EndAsync(ReasonCode.QuotaExceeded);
        var stored = await stores.Sessions.ReadAsync(entry.Session.Key);
        if (stored.Record?.In(stores.Log.Id) is { } current && current.Position < position)
        {
            await DropUpToAsync(stored with { Record = current }, position, excess);
        }
    }

    /// <summary>The messages to drop: a tenth more than are too many, so that a session that stays away is not written at every sweep.</summary>
    private long CountExcess(List<Stretch> waiting)
    {
        var (count, max) = (Sum(waiting), settings.Options.Mqtt.MaxWaiting);
        return count <= max ? 0 : count - max + (max / 10);
    }

    /// <summary>Moves a session past some of its waiting messages, unless it has changed.</summary>
    private async Task DropUpToAsync(StoredSession session, ulong position, long count)
    {
        var record = session.Record!;

        // The log keeps all that is behind a message which a member has given back.
        var share = record.Share is null ? null : record.Share with { Returned = [] };
        if (await AbandonAsync(session, WithoutSent(record, IsDropped) with { Position = position, Share = share }, isOverLimit: true))
        {
            CountDrop(record, count + (record.Share?.Returned.Length ?? 0));
        }

        // An open message can be newer than those that wait for a hidden subscription.
        bool IsDropped(DeliveryRecord delivery) => delivery.IsRetained || delivery.Sequence <= position;
    }

    /// <summary>Disconnects a client, and drops its open messages up to a sequence. The log keeps all that it has acknowledged behind them.</summary>
    private async Task DropPassedAsync(Entry entry, SessionRecord record, ulong last)
    {
        if (await AbandonAsync(entry.Session, WithoutSent(record, IsDropped), isOverLimit: true))
        {
            CountDisconnect(record, record.Sent.Count(one => !one.IsReleased && IsDropped(one)));
        }

        bool IsDropped(DeliveryRecord delivery) => !delivery.IsRetained && delivery.Sequence <= last;
    }

    private void CountDrop(SessionRecord record, long count)
    {
        stores.Account.Counts.Count(stores.Account.Name, "mqtt.max_waiting");
        LogDropped(logger, GoQuote.Quote(Encoding.UTF8.GetBytes(record.ClientId)), stores.Account.Name, settings.Options.Mqtt.MaxWaiting, count);
    }

    private void CountDisconnect(SessionRecord record, int droppedCount)
    {
        stores.Account.Counts.Count(stores.Account.Name, "mqtt.max_waiting");
        LogPassed(logger, GoQuote.Quote(Encoding.UTF8.GetBytes(record.ClientId)), stores.Account.Name, settings.Options.Mqtt.MaxWaiting, droppedCount);
    }

    [LoggerMessage(3413, LogLevel.Warning,
        "A client of MQTT session {Client} in account {Account} is disconnected: it leaves a message unacknowledged, with more than {Limit} behind it. "
        + "Messages dropped: {Count}")]
    private static partial void LogPassed(ILogger logger, string client, string account, int limit, int count);

    [LoggerMessage(3410, LogLevel.Warning, "MQTT session {Client} in account {Account} has more than {Limit} messages waiting: dropped the oldest {Count}")]
    private static partial void LogDropped(ILogger logger, string client, string account, int limit, long count);

    [LoggerMessage(3453, LogLevel.Warning,
        "MQTT session {Client} in account {Account} has lacked a permission for more than {Limit} messages: dropped any denied ones among the oldest {Count}")]
    private static partial void LogHiddenDropped(ILogger logger, string client, string account, int limit, long count);

    /// <summary>The messages of a session that are not sent yet, and those from its oldest open one up to there, of which some are open too.</summary>
    private sealed record Load(List<Stretch> Waiting, List<Stretch> Passed, int OpenCount)
    {
        public long PassedCount => Sum(Passed) - OpenCount;
    }

    /// <summary>Tells a client that gets on but falls further behind from one that catches up. One that does not get on has a <see cref="Stall"/>.</summary>
    private sealed class Backlog
    {
        private (int Sweep, (ulong, ulong) Progress) _start;
        private int? _lastSweep;

        /// <summary>The most messages in the first half minute, which so may be that of a burst.</summary>
        private long _peak;

        /// <summary>The first exact count, where that is below the rough one; null until then.</summary>
        private long? _exact;

        /// <summary>Takes a sweep that finds too many messages; true if they are more than that peak.</summary>
        public bool Grows(int sweep, (ulong, ulong) progress, long count)
        {
            if (_lastSweep != sweep - 1)
            {
                (_start, _peak, _exact) = ((sweep, progress), 0, null);
            }

            (_lastSweep, _peak) = (sweep, sweep - _start.Sweep < StuckSweeps ? Math.Max(_peak, count) : _peak);
            return count > _peak && progress != _start.Progress;
        }

        /// <summary>Messages that the client will not get may be all that has grown. If there are such, it gets another half minute to show that.</summary>
        public bool ReallyGrows(long exact, long rough)
        {
            if (exact >= rough || exact > _exact)
            {
                return true;
            }

            (_start.Sweep, _exact) = (_lastSweep!.Value, _exact ?? exact);
            return false;
        }
    }

    /// <summary>The time for which one message has stayed the oldest of a session with too many. Each member that gets it has the full time.</summary>
    private sealed class Stall
    {
        /// <summary>Members that may have the message in turn. Without a limit, one that ends each connection would hold the log for ever.</summary>
        private const int MaxHolders = 10;

        private long? _holder;
        private int _holderCount;
        private int _sweepCount;

        /// <summary>The first member whose time was up; null for none.</summary>
        private long? _firstLate;

        /// <summary>The messages of the first member that had it.</summary>
        public ulong[] FirstTaken { get; private set; } = [];

        /// <summary>Whether the present client has had it for the full time.</summary>
        public bool IsLate => _sweepCount >= StuckSweeps;

        /// <summary>Whether a shared subscription tries no further member.</summary>
        /// <param name="canHandOn">Whether the message would go to another connection.</param>
        public bool IsGivenUp(bool canHandOn) => (IsLate && _firstLate is not null && (_firstLate != _holder || !canHandOn)) || _holderCount > MaxHolders;

        /// <summary>Counts a sweep that finds too many messages; true if something is to be done.</summary>
        /// <param name="holder">The member of a shared subscription that has the message; null for none.</param>
        public bool Count(MemberRecord? holder)
        {
            if (holder?.Id != _holder)
            {
                Restart();
                _holder = holder?.Id;
                if (holder is not null && ++_holderCount == 1)
                {
                    FirstTaken = holder.Taken;
                }
            }

            _sweepCount++;
            return IsLate || _holderCount > MaxHolders;
        }

        /// <summary>Starts the time again. Another server may have acted just before this one would have, so one sweep less counts as the full time.</summary>
        public void Restart()
        {
            _firstLate ??= _sweepCount >= StuckSweeps - 1 ? _holder : null;
            _sweepCount = 0;
        }
    }
}
