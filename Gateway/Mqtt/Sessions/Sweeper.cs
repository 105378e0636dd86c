using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Does for an account what no connection does: ends the connections of servers that are gone, publishes wills that are due, and takes out of the log what
/// no session waits for. It follows the changes of the sessions, so one that is away is not read again. Every server runs one; they need not agree, since
/// each change names the version that it replaces. One sweep at a time.
/// </summary>
internal sealed partial class Sweeper(AccountStores stores, SessionOwners owners, SharedSubscriptions shares, CurrentSettings settings, ILogger logger)
{
    /// <summary>The pause between two sweeps.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2.5);

    /// <summary>Sweeps in a row in which a server must be out of reach. A route that is made again takes less.</summary>
    private const int LostSweeps = 3;

    /// <summary>Sweeps for which a will is left to the server that has taken it. That waits for the stores for less time.</summary>
    private const int TakenSweeps = 8;

    /// <summary>Subjects that one request purges, while an old message keeps the log from being cut at its beginning.</summary>
    private const int PurgesAtOnce = 256;

    /// <summary>Sweeps between two comparisons of the number of sessions with that in their stream.</summary>
    private const int RecountSweeps = 24;

    private const int PageLength = 1024;

    /// <summary>A will waits for room no longer, since the sessions that keep such wills use up the reserve of a full account.</summary>
    private const uint LongestOwedSeconds = 86_400;

    /// <summary>After this time a sweep leaves further subjects to the next, so that sessions are held to their limit meanwhile.</summary>
    private static readonly TimeSpan PurgeTime = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, Entry> _sessions = new(StringComparer.Ordinal);
    private readonly PatternTree<Entry> _index = new();

    /// <summary>The lists of filters in the stream of the sessions, by their subjects.</summary>
    private readonly Dictionary<string, StoredList> _lists = new(StringComparer.Ordinal);

    private ulong _version;

    /// <summary>The stream removes an expired session without a new version, and its messages must go all the same.</summary>
    private long _expiredCount;

    /// <summary>The end of the log and the state of the sessions before the last trim that left nothing to do.</summary>
    private (ulong End, ulong Version, long ExpiredCount) _trimmed;

    /// <summary>The ends of the log at the last two sweeps.</summary>
    private (ulong Former, ulong Last) _ends;

    /// <summary>The subjects that kept messages when they were last purged, with the sequence up to which that was.</summary>
    private Dictionary<string, ulong> _purged = [];

    private int _sweepCount;
    private long _tendedAt;

    /// <summary>The sessions whose clients are away, as of the last sweep. Any thread.</summary>
    public int AwayCount { get; private set; }

    /// <summary>The messages in the log, as of the last sweep. Any thread.</summary>
    public long LogCount { get; private set; }

    public async Task SweepAsync()
    {
        var log = await stores.Log.Stream.InspectAsync(new StreamQuestion());
        await TendAsync();
        await RemoveListsAsync();
        if (++_sweepCount % RecountSweeps == 0 && await stores.Sessions.CountAsync() < _sessions.Count + _lists.Count)
        {
            // An operator has deleted sessions, which leaves no change to follow.
            _sessions.Keys.ToList().ForEach(key => Forget(key));
            _lists.Clear();
            (_version, _trimmed) = (0, default);
            await FollowSessionsAsync();
        }

        // Trim only to the end that the previous sweep has seen: a subscription that is not saved yet may need newer messages.
        var state = (End: _ends.Last, _version, _expiredCount);
        LogCount = log.Messages;
        if (log.Messages > 0 && _trimmed != state)
        {
            _trimmed = await TrimAsync(log.FirstSequence, state.End) ? state : default;
        }

        _ends = (state.End, log.LastSequence);
    }

    private async Task TendAsync()
    {
        await FollowSessionsAsync();
        await TendSessionsAsync();
        _tendedAt = stores.Time.GetTimestamp();
    }

    /// <summary>
    /// The work on a long log, or for many sessions, can take minutes. Wills and roll calls must not wait for that, so each of its loops calls this. It may
    /// replace any <see cref="Entry"/>.
    /// </summary>
    private async Task TendIfDueAsync()
    {
        if (stores.Time.GetElapsedTime(_tendedAt) >= Interval)
        {
            shares.Tend();
            await TendAsync();
        }
    }

    private async Task FollowSessionsAsync()
    {
        // Until a page has none behind it. A record that is replaced meanwhile moves to the end, so no fixed end would do.
        for (var hasMore = true; hasMore;)
        {
            (var changes, var lists, _version, hasMore) = await stores.Sessions.ReadChangesAsync(_version);
            Array.ForEach(lists, list => _lists[list.Subject] = list);
            foreach (var session in changes)
            {
                var former = Forget(session.Key);
                var entry = _sessions[session.Key] = new Entry(session with { Record = session.Record!.In(stores.Log.Id) });
                former?.PassOn(entry);
                Array.ForEach(entry.Patterns, pattern => _index.Add(pattern, entry));
                if (session.Record.Server != owners.Server && owners.Find(session.Key) is { Version: > 0 } owner && owner.Version < session.Version)
                {
                    _ = owner.EndAsync(session.Record.WasOverLimit ? ReasonCode.QuotaExceeded : ReasonCode.SessionTakenOver);
                }
            }
        }
    }

    /// <summary>A session is written whole when its connection ends, which leaves its lists behind.</summary>
    private async Task RemoveListsAsync()
    {
        foreach (var list in _lists.Values.Where(list => _sessions.GetValueOrDefault(list.Key)?.Session.Record?.Server is null).ToList())
        {
            if (await stores.Sessions.TryRemoveAsync(list))
            {
                _lists.Remove(list.Subject);
            }
        }
    }

    private Entry? Forget(string key)
    {
        if (_sessions.Remove(key, out var entry))
        {
            Array.ForEach(entry.Patterns, pattern => _index.Remove(pattern, entry));
        }

        return entry;
    }

    private async Task TendSessionsAsync()
    {
        var reachable = await CallRollAsync();
        var (now, away) = (stores.Sessions.Now, 0);
        var longest = settings.Options.Mqtt.MaxSessionExpiry is { Ticks: > 0 } limit ? (uint?)Math.Min(uint.MaxValue, Math.Ceiling(limit.TotalSeconds)) : null;
        List<Func<Task>> work = [];
        List<StoredSession> owing = [];
        foreach (var (key, entry) in _sessions)
        {
            if (entry.Session.Record is { Share.Members.Length: > 0 } share)
            {
                TendMembers(key, share);
            }
            else if (entry.Session.Record?.Server is { } server)
            {
                var isConnected = server == owners.Server ? owners.Find(key) is not null
                    : reachable.TryGetValue(server, out var known) ? known
                    : reachable[server] = owners.IsReachable(server);
                entry.LostCount = isConnected ? 0 : entry.LostCount + 1;
                if (entry.LostCount >= LostSweeps)
                {
                    work.Add(() => EndLostAsync(entry));
                }
            }
            else if (entry.Session.Record is { Will.IsTaken: true })
            {
                if (++entry.LostCount >= TakenSweeps)
                {
                    work.Add(() => PublishWillAsync(entry));
                }
            }
            else if (entry.Session.Record is { Will.Owed: { } owed } record)
            {
                if (owed.Since + (1000L * Math.Min(longest ?? LongestOwedSeconds, LongestOwedSeconds)) <= now)
                {
                    work.Add(() => DropWillAsync(entry.Session));
                }
                else if (record.Subscriptions.Length > 0 && (entry.End <= now || entry.Left + (1000L * longest) <= now))
                {
                    // The session ends without its will, which may wait for the very room that the session's messages take.
                    work.Add(() => AbandonAsync(entry.Session, (record with { Expiry = 0 }).Leave(now)));
                }
                else
                {
                    owing.Add(entry.Session);
                }
            }
            else if (entry.Session.Record?.WillDue <= now)
            {
                work.Add(() => PublishWillAsync(entry));
            }
            else if (entry.End <= now)
            {
                work.Add(() => ExpireAsync(entry));
            }
            else if (entry.Left + (1000L * longest) <= now)
            {
                work.Add(() => ShortenAsync(entry, longest!.Value));
            }
            else
            {
                away++;
            }
        }

        AwayCount = away + owing.Count;

        // Each try writes a session twice, so one will shows whether there is room. One that fails gets a new version, and the next sweep tries another.
        owing.Sort(static (one, other) => one.Version.CompareTo(other.Version));
        if (owing.Count > 0 && await owners.PublishWillAsync(owing[0]))
        {
            owing[1..].ForEach(session => work.Add(() => owners.PublishWillAsync(session)));
        }

        foreach (var page in work.Chunk(PageLength))
        {
            await Task.WhenAll(page.Select(static start => start()));
        }
    }

    /// <summary>Answers for this server, and says of each server with sessions and without a route whether it may still reach the hub.</summary>
    private async Task<Dictionary<string, bool>> CallRollAsync()
    {
        var reachable = new Dictionary<string, bool>(StringComparer.Ordinal);
        if (stores.RollCall is { } call)
        {
            await call.AnswerAsync(owners.Server);
            var servers = _sessions.Values.Select(static entry => entry.Session.Record?.Server).OfType<string>().ToHashSet(StringComparer.Ordinal);
            var silent = await call.FindSilentAsync(servers.Where(server => server != owners.Server && !owners.IsReachable(server)));
            foreach (var server in servers)
            {
                reachable[server] = !silent.Contains(server);
            }
        }

        return reachable;
    }

    /// <summary>Another server may have published the will, and the session may have expired before a sweep saw that.</summary>
    private async Task PublishWillAsync(Entry entry)
    {
        if (!await owners.TryAbandonAsync(entry.Session, entry.Session.Record!, entry.Session.Record!.Will))
        {
            await ExpireAsync(entry);
        }
    }

    private async Task DropWillAsync(StoredSession session)
    {
        var record = session.Record!;
        if (await AbandonAsync(session, record with { Will = null }))
        {
            LogWillDropped(logger, GoQuote.Quote(Encoding.UTF8.GetBytes(record.ClientId)), stores.Account.Name);
        }
    }

    /// <summary>Ends a session's connection that no server has. If the record has changed, the session may have expired before a sweep saw that.</summary>
    private async Task EndLostAsync(Entry entry)
    {
        if (!await AbandonAsync(entry.Session, entry.Session.Record!))
        {
            await ExpireAsync(entry);
        }
    }

    /// <summary>Forgets a session once the stream has removed it. By a clock that is wrong, the log would lose the session's messages.</summary>
    private async Task ExpireAsync(Entry entry)
    {
        if (entry.Patterns.Length > 0 && await stores.Sessions.ReadAsync(entry.Session.Key) is { Record: not null })
        {
            return;
        }

        lock (_sessions)
        {
            Forget(entry.Session.Key);
            _expiredCount += entry.Patterns.Length > 0 ? 1 : 0;
        }
    }

    /// <summary>Ends a session that has been away for longer than <c>max_session_expiry</c>, which was higher or not set when its client left.</summary>
    private async Task ShortenAsync(Entry entry, uint expiry)
    {
        var stored = await stores.Sessions.ReadAsync(entry.Session.Key);
        if (stored.Record is null)
        {
            await ExpireAsync(entry);
        }
        else if (stored.Version == entry.Session.Version)
        {
            await AbandonAsync(stored, stored.Record with { Expiry = expiry });
        }
    }

    /// <summary>Replaces one version of a session by a record whose client is away. If a connection still has the session, it ends.</summary>
    private Task<bool> AbandonAsync(StoredSession session, SessionRecord record, bool isOverLimit = false)
    {
        var now = stores.Sessions.Now;
        record = record.Server is null ? record : record.Leave(now) with { WasOverLimit = isOverLimit };
        return owners.TryAbandonAsync(session, record, record.WillDue <= now ? record.Will : null);
    }

    /// <summary>Removes messages that no session waits for; false if some are left for the next sweep.</summary>
    private async Task<bool> TrimAsync(ulong first, ulong end)
    {
        var (subjects, loads) = await ListSubjectsAsync(end);
        _hasDollarTopics = subjects.Exists(static subject => subject.Name.StartsWith('$'));
        var keep = end + 1;
        foreach (var group in subjects.GroupBy(static subject => subject.Floor).OrderBy(static group => group.Key).TakeWhile(group => group.Key + 1 < keep))
        {
            foreach (var filters in group.Select(static subject => subject.Name).Chunk(PageLength))
            {
                await TendIfDueAsync();
                var page = await stores.Log.Stream.ReadNextAsync(filters, group.Key, count: 1);
                keep = Math.Min(keep, page.Messages is [var oldest, ..] ? oldest.Sequence : keep);
            }
        }

        if (keep > first)
        {
            await stores.Log.Stream.PurgeAsync(new StreamPurge(Before: keep));
        }

        // Cutting the beginning is much cheaper, so subjects are purged one by one only once a message has held the log for a whole sweep.
        var behind = subjects.FindAll(subject => subject.Floor >= keep);
        var isDone = (behind.Count == 0 || keep <= _ends.Former) && await PurgeSubjectsAsync(behind);
        foreach (var (key, _) in loads.Where(load => load.Value > settings.Options.Mqtt.MaxWaiting))
        {
            await TendIfDueAsync();
            if (_sessions.TryGetValue(key, out var entry))
            {
                isDone &= await LimitAsync(entry);
                entry.PassOn(_sessions.GetValueOrDefault(key, entry));
            }
        }

        return isDone;
    }

    /// <summary>Purges each subject up to its floor, unless that has not moved since the last time; false if the time was too short for all.</summary>
    private async Task<bool> PurgeSubjectsAsync(List<LogSubject> subjects)
    {
        var (known, begun) = (_purged, stores.Time.GetTimestamp());
        _purged = subjects.Where(subject => known.GetValueOrDefault(subject.Name) == subject.Floor)
            .ToDictionary(static subject => subject.Name, static subject => subject.Floor, StringComparer.Ordinal);
        var due = subjects.Where(subject => !_purged.ContainsKey(subject.Name)).OrderByDescending(static subject => subject.Count).ToList();
        foreach (var page in due.Chunk(stores.Formats.AllJoinRemovals() ? PurgesAtOnce : 1))
        {
            if (stores.Time.GetElapsedTime(begun) > PurgeTime)
            {
                return false;
            }

            await TendIfDueAsync();
            var purges = Array.ConvertAll(page, static subject => new SubjectPurge(subject.Name, subject.Floor + 1));
            await stores.Log.Stream.PurgeAsync(new StreamPurge(purges[0].Subject, purges[0].Before) { Others = purges[1..] });
            Array.ForEach(page, subject => _purged[subject.Name] = subject.Floor);
        }

        return true;
    }

    /// <summary>The subjects of the log, and for each session the number of messages that it may be waiting for at most.</summary>
    private async Task<(List<LogSubject> Subjects, Dictionary<string, long> Loads)> ListSubjectsAsync(ulong end)
    {
        var (subjects, loads, found) = (new List<LogSubject>(), new Dictionary<string, long>(StringComparer.Ordinal), new List<Entry>());
        for (string? behind = null; ;)
        {
            var page = await stores.Log.Stream.InspectAsync(new StreamQuestion(">", Behind: behind));
            foreach (var (name, count) in page.Subjects)
            {
                TopicFilter.FindMatches(_index, name, found);
                subjects.Add(new LogSubject(name, count, Math.Min(end, found.Min(static entry => (ulong?)entry.Floor) ?? end)));
                found.ForEach(entry => loads[entry.Session.Key] = loads.GetValueOrDefault(entry.Session.Key) + count);
                found.Clear();
            }

            if (page.Subjects.Count == 0 || page.FoundSubjectCount <= page.Subjects.Count)
            {
                return (subjects, loads);
            }

            behind = subjects[^1].Name;
            await TendIfDueAsync();
        }
    }

    [LoggerMessage(3439, LogLevel.Warning, "The will of MQTT session {Client} in account {Account} has waited too long for room, and is dropped")]
    private static partial void LogWillDropped(ILogger logger, string client, string account);

    /// <summary>A subject of the log, with the number of its messages, and the sequence up to which no session waits for them.</summary>
    private sealed record LogSubject(string Name, long Count, ulong Floor);

    private sealed class Entry
    {
        public Entry(StoredSession session)
        {
            var record = session.Record!;
            (Session, End, Left) = (record is { Server: null, Will: null, Share: null } ? session with { Record = null } : session, record.End, record.Left);
            (Patterns, var position) = SessionSubscription.ReadingOf(record);
            Floor = record.Sent.Where(static sent => sent is { IsRetained: false, IsReleased: false }).Select(static sent => sent.Sequence - 1)
                .Concat(record.Share?.ListOpen().Select(static sequence => sequence - 1) ?? []).Append(position).Min();
            var hasOnlyRetained = record.Sent.Length > 0 && Array.TrueForAll(record.Sent, static sent => sent.IsRetained);
            Progress = (Floor, hasOnlyRetained ? record.Sent.Min(static sent => sent.Sequence) : 0);
            SharedFilters = [.. record.Subscriptions.Where(static one => one.ReadsLog).Select(static one => one.Filter).Where(TopicFilter.IsShared)];
            Array.Sort(SharedFilters, StringComparer.Ordinal);
        }

        /// <summary>Without its record if the client is away and has left no will, since such sessions are many.</summary>
        public StoredSession Session { get; }

        /// <inheritdoc cref="SessionRecord.End"/>
        public long? End { get; }

        /// <inheritdoc cref="SessionRecord.Left"/>
        public long Left { get; }

        public string[] Patterns { get; }

        /// <summary>The shared subscriptions whose messages wait for the session while it is away. Sorted, since each of them looks itself up.</summary>
        public string[] SharedFilters { get; }

        /// <summary>The session needs no message of the log up to this sequence.</summary>
        public ulong Floor { get; }

        /// <summary>Changes when the client gets on. The log waits for retained messages, so the oldest open one of those counts too.</summary>
        public (ulong Floor, ulong Retained) Progress { get; }

        /// <summary>The last sweep that has found too many messages; null for none.</summary>
        public int? OverInSweep { get; set; }

        public int LostCount { get; set; }

        /// <summary>Null until a sweep has found too many messages behind this <see cref="Floor"/>.</summary>
        public Stall? Stall { get; set; }

        /// <summary>Null until a sweep has found too many messages waiting for a connected client.</summary>
        public Backlog? Backlog { get; set; }

        /// <summary>The session counts as within its limit until more than so many messages have come after a sequence; null for no such time.</summary>
        public (ulong After, long Count)? Respite { get; set; }

        /// <summary>How far the session had come when a sweep first counted the messages that have passed this <see cref="Floor"/>; null until then.</summary>
        public ulong? NewestSince { get; set; }

        /// <summary>Gives a later version of the session what sweeps have found out, as far as that still holds.</summary>
        public void PassOn(Entry later)
        {
            later.Stall = later.Progress == Progress ? Stall : null;
            later.NewestSince = later.Floor == Floor ? NewestSince : null;
            (later.Backlog, later.Respite, later.OverInSweep) = (Backlog, Respite, OverInSweep);
        }
    }
}
