using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>One version of a session.</summary>
/// <param name="Key">The session's key.</param>
/// <param name="Version">The sequence of its record; 0 if there is none.</param>
/// <param name="Record">Null if there is none.</param>
internal readonly record struct StoredSession(string Key, ulong Version, SessionRecord? Record);

/// <summary>A message with the subscriptions of a session, to which a <see cref="FilterList"/> refers or has referred.</summary>
internal readonly record struct StoredList(string Subject, string Key, ulong Sequence);

/// <summary>
/// The sessions of an account, one message for each, and the lists of filters of large ones. Every write names the version that it replaces, so a server that
/// has lost a session cannot change it. The stream itself removes a session that has expired. Any thread.
/// </summary>
internal sealed partial class SessionStore(MqttStream stream, MqttStream log, MqttStream retained, TimeProvider time, ILogger logger)
{
    private const string Prefix = ServerStreams.MqttSessionPrefix;
    private const string ListPrefix = ServerStreams.MqttFiltersPrefix;
    private const int PageLength = 1024;

    /// <summary>Room for the headers of a record.</summary>
    private const int HeaderRoomBytes = 128;

    /// <summary>Room for all that a record gains while its will is taken or owed.</summary>
    private const int WillRoomBytes = 192;

    /// <summary>Room for a <see cref="DeliveryRecord"/> with all its options. A usual one takes half of it.</summary>
    private const int DeliveryBytes = 128;

    /// <summary>Room for a packet id in <see cref="SessionRecord.Received"/>.</summary>
    private const int ReceivedBytes = 32;

    /// <summary>Room for one in <see cref="SessionRecord.Attempts"/>.</summary>
    private const int AttemptBytes = 64;

    /// <summary>The record of a session that has ended stays for two sweeps. A sweeper that has missed it keeps messages for that session.</summary>
    private const int ShortestLifeSeconds = 6;

    /// <summary>Read once, when the first session with a position is.</summary>
    private volatile SessionBounds[]? _bounds;

    /// <summary>The time of the records.</summary>
    public long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Limit on the stored subscriptions of a session at a hub. The rest of a message is left for its will and its open messages.</summary>
    public int MaxSubscriptionBytes => stream.MaxMessageBytes / 4 * 3;

    /// <summary>Limit on the open deliveries of a session, and that on its withheld ones. Each kind has a third of that rest.</summary>
    public int MaxDeliveries => Math.Max(1, stream.MaxMessageBytes / 12 / DeliveryBytes);

    /// <summary>Limit on the passes and <see cref="SessionRecord.Served"/>, which take the room of half the withheld deliveries.</summary>
    public int MaxPassBytes => MaxDeliveries * DeliveryBytes / 2;

    public int MaxRecordBytes => stream.MaxMessageBytes;

    /// <summary>Limit on the unreleased messages of QoS 2 of a session, which have the last third. In version 5 as many refused ones fit too.</summary>
    public int MaxUnreleased(bool isVersion5) => Math.Max(1, stream.MaxMessageBytes / 12 / (ReceivedBytes + ((isVersion5 ? 2 : 1) * AttemptBytes)));

    /// <summary>The bytes that a subscription takes in a record.</summary>
    public static int SizeOf(SubscriptionRecord subscription) =>
        JsonSerializer.SerializeToUtf8Bytes(subscription, SessionJson.Default.SubscriptionRecord).Length + 1;

    /// <summary>A token that stands for a client id, which may be long and have any character.</summary>
    public static string KeyOf(string clientId) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(clientId)).AsSpan(0, 16));

    public async Task<StoredSession> ReadAsync(string key) =>
        await stream.ReadAsync(new MessageQuery(Subject: Prefix + key)) is { } message
            ? (await CheckAsync(message)).Session
            : new StoredSession(key, 0, null);

    /// <summary>Counts the sessions and the lists.</summary>
    public async Task<long> CountAsync() => (await stream.InspectAsync(new StreamQuestion())).Messages;

    /// <summary>Reads a page of the sessions after a key, in the order of their keys, which no change of a session disturbs.</summary>
    public async Task<(StoredSession[] Sessions, bool HasMore)> ListAsync(string after, int count)
    {
        var page = await stream.InspectAsync(new StreamQuestion(Prefix + "*", Behind: after.Length > 0 ? Prefix + after : null, Limit: count));
        var sessions = await Task.WhenAll(page.Subjects.Keys.Order(StringComparer.Ordinal).Select(subject => ReadAsync(subject[Prefix.Length..])));
        return (sessions, page.FoundSubjectCount > sessions.Length);
    }

    /// <summary>Reads a page of the sessions that have changed after a version, in the order of their versions. Stores those that it puts back.</summary>
    public async Task<(StoredSession[] Changes, StoredList[] Lists, ulong Last, bool HasMore)> ReadChangesAsync(ulong after)
    {
        var page = await stream.ScanAsync([], after, PageLength);
        var changes = new List<(StoredSession Session, bool IsPutBack)>();
        foreach (var message in page.Messages.Where(static message => message.Subject.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            changes.Add(await CheckAsync(message));
        }

        await Task.WhenAll(changes.Where(static change => change.IsPutBack).Select(change => SavePutBackAsync(change.Session)));
        var lists = page.Messages.Where(static message => message.Subject.StartsWith(ListPrefix, StringComparison.Ordinal))
            .Select(static message => new StoredList(message.Subject, message.Subject.Split('.')[1], message.Sequence));
        var end = page.Messages is [.., var last] ? last.Sequence : after;
        return ([.. changes.Select(static change => change.Session)], [.. lists], end, page.PendingCount > 0);
    }

    /// <summary>Replaces one version of a session, and returns the new one; null if that version is not the current one.</summary>
    /// <remarks>The record must fit one message with the <paramref name="listBytes"/> of its list, since the next writer stores it whole.</remarks>
    public Task<ulong?> TryWriteAsync(string key, ulong version, SessionRecord record, int listBytes = 0, bool grows = false)
    {
        var payload = Encode(record, listBytes);
        var life = record is { Will: null, End: { } end }
            ? string.Create(CultureInfo.InvariantCulture, $"Nats-TTL: {Math.Max(ShortestLifeSeconds, 1 + ((end - Now) / 1000))}\r\n")
            : "";
        return stream.WriteAsync(Encoding.ASCII.GetBytes(Prefix + key), HeadersOf(version, grows, life), payload);
    }

    public void ThrowIfTooLarge(SessionRecord record) => Encode(record, listBytes: 0);

    /// <summary>Stores the subscriptions of a record in one of the session's places; null if the version is not current.</summary>
    public async Task<(ulong Sequence, int Bytes)?> TryWriteListAsync(string key, int place, ulong version, SessionRecord record, bool grows)
    {
        var headers = HeadersOf(version, grows, $"Nats-Expected-Last-Subject-Sequence-Subject: {Prefix}{key}\r\n");
        var list = new SessionRecord { ClientId = record.ClientId, Subscriptions = record.Subscriptions };
        var subject = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{ListPrefix}{key}.{place}"));
        var payload = JsonSerializer.SerializeToUtf8Bytes(list, SessionJson.Default.SessionRecord);
        return await stream.WriteAsync(subject, headers, payload) is { } sequence ? (sequence, payload.Length) : null;
    }

    /// <summary>Removes a list if its session is gone, or was written whole after it. No record can refer to it again then.</summary>
    public async Task<bool> TryRemoveAsync(StoredList list)
    {
        var session = await stream.ReadAsync(new MessageQuery(Subject: Prefix + list.Key));
        if (session is not null && (session.Sequence < list.Sequence || Decode(session).Record!.List is not null))
        {
            return false;
        }

        await stream.PurgeAsync(new StreamPurge(list.Subject, Before: list.Sequence + 1));
        return true;
    }

    private byte[] Encode(SessionRecord record, int listBytes)
    {
        var payload = JsonSerializer.SerializeToUtf8Bytes(record, SessionJson.Default.SessionRecord);
        var laterBytes = listBytes + (record is { Server: not null, Will: not null } ? WillRoomBytes : 0);
        if (laterBytes > 0 && payload.Length + laterBytes + HeaderRoomBytes > stream.MaxMessageBytes)
        {
            throw new MqttException(ReasonCode.QuotaExceeded, "the session is larger than max_payload") { LacksRoom = listBytes == 0 };
        }

        return payload;
    }

    /// <summary>The deserializer lets null through wherever it stands, and any text for a filter or a subject.</summary>
    private static bool IsWhole(SessionRecord record) =>
        record is { ClientId: not null, Will: null or { Subject: not null, Headers: not null, Payload: not null } }
        && (record.Will is null || !NewRecord.BreaksLine(Encoding.UTF8.GetBytes(record.Will.Subject)))
        && Array.TrueForAll(record.Subscriptions, static one => one?.Filter is not null)
        && Array.TrueForAll(record.Passes ?? [], IsWhole)
        && Array.TrueForAll(
            record.Served ?? [], static one => one is { Subscription.Filter: { } filter } && TopicFilter.Parse(filter) is not null && IsWhole(one.Pass))
        && (record.Share is null || TopicFilter.Parse(record.ClientId) is { Group: not null })
        && Array.TrueForAll(record.Share?.Members ?? [], static one => one?.Session is not null && HasNoNull(one.Barred ?? []))
        && Array.TrueForAll(
            record.Share?.Moves ?? [], static one => one is { Sequences: not null, Inbox: { Session: not null, Subscription.Filter: not null } });

    private static bool IsWhole(PassRecord? pass) =>
        pass is { Denied: not null, Hidden: not null } && HasNoNull(pass.Denied) && HasNoNull(pass.Levels) && HasNoNull(pass.Allowed);

    private static bool HasNoNull(string[] patterns) => Array.TrueForAll(patterns, static pattern => pattern is not null);

    private static byte[] HeadersOf(ulong version, bool grows, string more) => Encoding.ASCII.GetBytes(string.Create(
        CultureInfo.InvariantCulture,
        $"NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: {version}\r\n{more}{(grows ? ServerStreams.MqttGrowthLine : "")}\r\n"));

    /// <summary>Decodes a session with all its subscriptions. If its list has been replaced meanwhile, the result is a later version.</summary>
    private async ValueTask<(StoredSession Session, long Timestamp)> DecodeWholeAsync(StoredMessage message)
    {
        while (true)
        {
            var session = Decode(message);
            if (session.Record is not { List: { } list } record)
            {
                return (session, message.Timestamp);
            }

            var listed = list.Sequence == 0 ? null : await stream.ReadAsync(new MessageQuery(list.Sequence));
            if (listed is not null && listed.Subject.StartsWith($"{ListPrefix}{session.Key}.", StringComparison.Ordinal))
            {
                var subscriptions = list.Apply(Decode(listed).Record!.Subscriptions, record.Subscriptions);
                return (session with { Record = record with { Subscriptions = subscriptions, List = null } }, message.Timestamp);
            }

            var newer = await stream.ReadAsync(new MessageQuery(Subject: message.Subject));
            if (newer is null || newer.Sequence <= message.Sequence)
            {
                // An operator has deleted the list. A client that is told that it has no session subscribes again.
                LogUnreadable(logger, message.Sequence, stream.Settings.Name, "its list of filters is missing");
                return (session with { Record = new SessionRecord { ClientId = "" } }, message.Timestamp);
            }

            message = newer;
        }
    }

    /// <summary>A message that is no session counts as one that has ended, so that it stops no sweep, and its client can replace it.</summary>
    private StoredSession Decode(StoredMessage message)
    {
        SessionRecord? record = null;
        var reason = "a part of it is missing or invalid";
        try
        {
            record = JsonSerializer.Deserialize(message.Payload, SessionJson.Default.SessionRecord);
        }
        catch (JsonException exception)
        {
            reason = exception.Message;
        }

        if (record is null || !IsWhole(record))
        {
            LogUnreadable(logger, message.Sequence, stream.Settings.Name, reason);
            record = new SessionRecord { ClientId = "" };
        }

        return new(message.Subject[Prefix.Length..], message.Sequence, record);
    }

    /// <summary>Decodes a session, and puts it back if it points beyond what a restore has left.</summary>
    private async ValueTask<(StoredSession Session, bool IsPutBack)> CheckAsync(StoredMessage message)
    {
        var ((session, timestamp), isPutBack) = (await DecodeWholeAsync(message), false);
        if (session.Record is not { } record || record.Log != log.Settings.Created || !default(SessionBounds).AreExceededBy(record))
        {
            return (session, false);
        }

        foreach (var known in _bounds ??= await SessionBounds.ReadAsync(stream, log, retained))
        {
            var bounds = known.At(timestamp);
            if (session.Version <= bounds.Version && bounds.AreExceededBy(record))
            {
                (record, isPutBack) = (bounds.PutBack(record), true);
            }
        }

        return (session with { Record = record }, isPutBack);
    }

    /// <summary>Stores a session that was put back, unless it has changed. In a later backup, whose log has grown, the old position would look valid.</summary>
    private async Task SavePutBackAsync(StoredSession session)
    {
        var record = session.Record!;
        await TryWriteAsync(session.Key, session.Version, record);
        LogPutBack(logger, GoQuote.Quote(Encoding.UTF8.GetBytes(record.ClientId)), log.Settings.Name, record.Position);
    }

    [LoggerMessage(3438, LogLevel.Warning, "Message {Sequence} of {Stream} is no MQTT session, and its client begins a new one: {Reason}")]
    private static partial void LogUnreadable(ILogger logger, ulong sequence, string stream, string reason);

    [LoggerMessage(3430, LogLevel.Warning, "MQTT session {Client} was ahead of the restored messages, and goes on in {Stream} after sequence {Sequence}")]
    private static partial void LogPutBack(ILogger logger, string client, string stream, ulong sequence);
}
