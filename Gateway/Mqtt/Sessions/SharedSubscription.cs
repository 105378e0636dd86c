using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// A shared subscription at a server that has members of it. No server owns it: each changes the one record, and names the version that it replaces. The
/// server of the member whose turn it is deals the next messages to all members, and tells their servers to read the record. A message is sent only once
/// the record says who has it. Any thread.
/// </summary>
internal sealed partial class SharedSubscription : ILogReader
{
    private const int PageLength = 1024;
    private const int MaxTries = 64;

    /// <summary>Messages that are read at least while some are skipped or were dealt before, since these take no room and each deal costs a write.</summary>
    private const int PassPageLength = 128;

    private readonly Lock _gate = new();
    private readonly SharedSubscriptions _all;
    private readonly AccountStores _stores;
    private readonly ILogger _logger;
    private readonly string _filter;
    private readonly string[] _patterns;

    /// <summary>The share name, and its own queue group. A message that one of these groups has got is not dealt.</summary>
    private readonly byte[] _name, _group;

    private readonly SharedCall<bool> _update;

    /// <summary>The servers whose writes have failed. Without a pause for them, the server nearest to the stream would always win.</summary>
    private readonly HashSet<string> _waiting = new(StringComparer.Ordinal);

    private TaskCompletionSource? _turnEnded;
    private bool _hasWritten;
    private bool _hasDropped;
    private StoredSession _stored;

    /// <summary>Set by any thread, and reset by the update that acts on it.</summary>
    private bool _isWoken, _isStale = true, _isDue, _hasFailed;

    private volatile bool _isFollowing;

    /// <summary>Whether messages that were given back or skipped wait to be dealt.</summary>
    private volatile bool _hasOlder;

    /// <summary>The newest message that the log has offered, and the sequence up to which none is left to deal.</summary>
    private ulong _offered, _dealt;

    /// <summary>The messages that were read last, which the members here mostly want next.</summary>
    private volatile StoredMessage[] _page = [];

    private volatile Dictionary<ulong, InboxRecord> _inboxes = [];

    public SharedSubscription(string filter, SharedSubscriptions all, AccountStores stores, ILogger logger)
    {
        var parsed = TopicFilter.Parse(filter)!;
        (_filter, _all, _stores, _logger, _update) = (filter, all, stores, logger, new(UpdateAsync));
        (Key, _patterns, _name, _group) = (KeyOf(filter), parsed.Patterns, Encoding.UTF8.GetBytes(parsed.Group!), GroupOf(filter));
    }

    public string Key { get; }

    /// <summary>The members at this server. Guarded by the lock of <see cref="SharedSubscriptions"/>, as are the dismissals.</summary>
    public List<ShareMember> Members { get; } = [];

    /// <summary>The ids of <see cref="Members"/>, since each sweep asks for every one.</summary>
    public HashSet<long> MemberIds { get; } = [];

    /// <summary>By the ids of their members.</summary>
    public Dictionary<long, Dismissal> Dismissals { get; } = [];

    /// <summary>The longest wait for other servers to make their changes.</summary>
    private TimeSpan TurnTime => CallTimes.Of(_stores.Time).StepTimeout / 8;

    private ulong? StoredReach => _stored.Record is { } record ? ShareDraft.ReachOf(record.Position, record.Passes) : null;

    /// <summary>The key of the record, which no client id has.</summary>
    public static string KeyOf(string filter) => "share-" + SessionStore.KeyOf(filter);

    /// <summary>The queue group through which the members get the messages that are not in the log.</summary>
    public static byte[] GroupOf(string filter) => ShareGroups.NameOf(KeyOf(filter), TopicFilter.Parse(filter)!.Group!);

    /// <summary>The inbox into which a member has begun to move a message, as of the last record that was read or written; null for none.</summary>
    public InboxRecord? FindInbox(ulong sequence) => _inboxes.GetValueOrDefault(sequence);

    /// <summary>Completes when all that the members here have done is stored.</summary>
    public Task SaveAsync() => _update.CallAsync();

    public void Wake()
    {
        if (!Interlocked.Exchange(ref _isWoken, true))
        {
            _ = Task.Run(UpdateQuietlyAsync);
        }
    }

    /// <summary>Called when a member has room again.</summary>
    public void WakeIfBehind()
    {
        if (_hasOlder || Volatile.Read(ref _offered) > Volatile.Read(ref _dealt))
        {
            Wake();
        }
    }

    /// <summary>Reads the record, stores progress, and deals out of turn, which makes up for lost notices and for a server that stands still.</summary>
    public void Tend()
    {
        Volatile.Write(ref _isStale, true);
        Volatile.Write(ref _isDue, true);
        Wake();
    }

    /// <summary>Notes that another server waits for its turn to write, or is done.</summary>
    public void Hear(string server, bool isWaiting)
    {
        lock (_gate)
        {
            if (isWaiting)
            {
                _waiting.Add(server);
                return;
            }

            Volatile.Write(ref _isStale, true);
            if (_waiting.Remove(server) && _waiting.Count == 0)
            {
                _turnEnded?.TrySetResult();
            }
        }

        Wake();
    }

    /// <summary>Reads the first of some messages, in ascending order. Those up to the returned sequence that are not found have left the log.</summary>
    public async Task<(List<StoredMessage> Found, ulong Last)> ReadAsync(ulong[] sequences)
    {
        var page = _page;
        if (page.Length == 0 || sequences[0] < page[0].Sequence || sequences[0] > page[^1].Sequence)
        {
            var count = (long)Math.Min(PageLength, sequences[^1] - sequences[0] + 1);
            _page = page = (await _stores.Log.Stream.ScanAsync(_patterns, sequences[0] - 1, count)).Messages;
        }

        return ([.. page.Where(message => Array.BinarySearch(sequences, message.Sequence) >= 0)], page is [.., var last] ? last.Sequence : ulong.MaxValue);
    }

    void ILogReader.Offer(StoredMessage message)
    {
        RaiseOffered(message.Sequence);
        Wake();
    }

    void ILogReader.Fail(Exception exception) => _isFollowing = false;

    private void RaiseOffered(ulong sequence)
    {
        for (var known = Volatile.Read(ref _offered); known < sequence; known = Volatile.Read(ref _offered))
        {
            Interlocked.CompareExchange(ref _offered, sequence, known);
        }
    }

    private async Task UpdateQuietlyAsync()
    {
        try
        {
            await _update.CallAsync();
            Volatile.Write(ref _hasFailed, false);
        }
        catch (Exception exception)
        {
            // The members stay connected, and the next sweep tries again.
            if (!Interlocked.Exchange(ref _hasFailed, true))
            {
                LogNotUpdated(_logger, _stores.Account.Name, exception.Message);
            }
        }
    }

    private async Task<bool> UpdateAsync()
    {
        await GiveWayAsync();
        Interlocked.Exchange(ref _isWoken, false);
        var isDue = Interlocked.Exchange(ref _isDue, false);
        var (members, dismissals) = _all.TakeWork(this);
        var told = new HashSet<string>(StringComparer.Ordinal);
        try
        {
            var end = await FollowLogAsync(members);

            // No call has failed here: another server has written first, and will now give way. So there is no pause.
            for (var tries = 1; !await TryUpdateAsync(members, dismissals, end, isDue); tries++)
            {
                if (tries == MaxTries)
                {
                    throw new MqttException(ReasonCode.ServerBusy, "other servers keep changing a shared subscription");
                }

                told.UnionWith(ListServers());
                _all.Tell(told, Key, isWaiting: true);
                Volatile.Write(ref _isStale, true);
            }
        }
        catch
        {
            // A write may have succeeded all the same.
            Volatile.Write(ref _isStale, true);
            throw;
        }

        told.UnionWith(_hasWritten ? ListServers() : []);
        _all.Tell(told, Key, isWaiting: false);
        var entries = (_stored.Record?.Share?.Members ?? []).ToDictionary(static entry => entry.Id);
        Array.ForEach(members, member => member.Accept(entries.GetValueOrDefault(member.Id)));
        if (_all.TryClose(this))
        {
            _stores.Log.Set(this, [], end: 0);
        }
        else if (_hasWritten)
        {
            WakeIfBehind();
        }
        else if (isDue)
        {
            _page = [];
        }

        return true;
    }

    /// <summary>After a write, waits until the servers that have asked for their turn have had it.</summary>
    private async Task GiveWayAsync()
    {
        (var hasWritten, _hasWritten) = (_hasWritten, false);
        Task ended;
        lock (_gate)
        {
            if (!hasWritten || _waiting.Count == 0)
            {
                return;
            }

            ended = (_turnEnded = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }

        await ended.WaitAsync(TurnTime, _stores.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            _waiting.Clear();
        }
    }

    /// <summary>Has the log offer its new messages. Returns its end if a member is about to join.</summary>
    private async Task<ulong> FollowLogAsync(ShareMember[] members)
    {
        if (members.Length == 0 || (_isFollowing && Array.TrueForAll(members, static member => member.HasJoined)))
        {
            return 0;
        }

        var end = await _stores.Log.ReadEndAsync();
        _isFollowing = true;
        _stores.Log.Set(this, _patterns, end);
        RaiseOffered(Math.Max(end, _stores.Log.Position));
        return end;
    }

    /// <summary>Updates the record, and refuses the joining members if they find no room. False if another server has changed the record first.</summary>
    private async Task<bool> TryUpdateAsync(ShareMember[] members, Dismissal[] dismissals, ulong end, bool isDue)
    {
        try
        {
            return await TryWriteAsync(members, dismissals, end, isDue, hasRoom: true);
        }
        catch (MqttException exception) when (exception.LacksRoom && Array.Exists(members, static member => !member.HasJoined))
        {
            return await TryWriteAsync(members, dismissals, end, isDue, hasRoom: false);
        }
    }

    /// <summary>Makes the next version of the record, and stores it if that is needed.</summary>
    private async Task<bool> TryWriteAsync(ShareMember[] members, Dismissal[] dismissals, ulong end, bool isDue, bool hasRoom)
    {
        if (Interlocked.Exchange(ref _isStale, false) || dismissals.Length > 0)
        {
            Keep(await _stores.Sessions.ReadAsync(Key));
        }

        var draft = new ShareDraft(_stored.Record, _all.IsReachable, _stores.Sessions.MaxRecordBytes);
        Array.ForEach(members, member => member.WriteTo(draft, end, hasRoom));
        foreach (var dismissal in dismissals)
        {
            draft.Drop(dismissal.Id, dismissal.Dropped);
            draft.DropWaiting(dismissal.DroppedUpTo);
            if (!dismissal.KeepsConnection)
            {
                draft.Dismiss(dismissal.Id, dismissal.Stays);
            }
        }

        if (draft.NextServer is { } next && (next == _all.Server || draft.MustBeStored || isDue))
        {
            // A scan for a filter that begins with a wildcard also finds the topics with "$", which MQTT keeps from it.
            var skipsDollar = SubjectRules.BeginsWithWildcard(Encoding.UTF8.GetBytes(_patterns[0]));
            var plan = draft.PlanPass();
            var undealt = (await ReadUndealtAsync(draft, plan?.Until ?? draft.Position)).Select(message => (
                message.Sequence,
                message.Subject,
                !(skipsDollar && message.Subject.StartsWith('$')) && !ServedGroups.HasEither(message.Headers, _name, _group)));
            draft.Deal(undealt, plan);
        }

        if (!draft.MustBeStored && !(isDue && draft.HasProgress))
        {
            return true;
        }

        var record = draft.ToRecord(_filter, _stores.Log.Id);
        if (await _stores.Sessions.TryWriteAsync(Key, _stored.Version, record) is not { } version)
        {
            return false;
        }

        Keep(new StoredSession(Key, version, record));
        if (draft.DroppedCount > 0)
        {
            CountDrop();
        }

        return _hasWritten = true;
    }

    private void CountDrop()
    {
        _stores.Account.Counts.Count(_stores.Account.Name, "mqtt.withheld");
        if (!_hasDropped)
        {
            _hasDropped = true;
            LogDropped(_logger, GoQuote.Quote(Encoding.UTF8.GetBytes(_filter)), _stores.Account.Name);
        }
    }

    private async Task<StoredMessage[]> ReadUndealtAsync(ShareDraft draft, ulong after)
    {
        var offered = Volatile.Read(ref _offered);
        if (after == draft.Reach && offered <= Math.Max(after, _dealt))
        {
            return [];
        }

        var count = Math.Clamp(draft.Room, draft.Position < draft.Reach ? PassPageLength : 0, PageLength);
        var page = await _stores.Log.Stream.ScanAsync(_patterns, after, count);
        if (page.Messages.Length == 0 && after == StoredReach)
        {
            Volatile.Write(ref _dealt, offered);
        }

        return _page = page.Messages;
    }

    private void Keep(StoredSession stored)
    {
        _stored = stored with { Record = stored.Record?.In(_stores.Log.Id) };
        _inboxes = _stored.Record?.Share?.ListInboxes() ?? [];
        _hasOlder = _stored.Record is { Share.Returned.Length: > 0 } or { Passes: not null };
        Volatile.Write(ref _dealt, Math.Max(_dealt, StoredReach ?? 0));
    }

    private IEnumerable<string> ListServers() =>
        (_stored.Record?.Share?.Members ?? []).Select(static member => member.Server).OfType<string>().Where(server => server != _all.Server);

    [LoggerMessage(3450, LogLevel.Warning, "A shared MQTT subscription in account {Account} cannot be served, retrying: {Reason}")]
    private static partial void LogNotUpdated(ILogger logger, string account, string reason);

    [LoggerMessage(3451, LogLevel.Warning, "Shared MQTT subscription {Filter} in account {Account} drops messages that no connected member may have")]
    private static partial void LogDropped(ILogger logger, string filter, string account);
}
