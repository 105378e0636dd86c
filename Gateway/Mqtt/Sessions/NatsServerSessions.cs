using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Moves the sessions out of the streams of a store that was taken over from nats-server, before any client is served. A session keeps its subscriptions,
/// and the messages that wait for it go to its inbox. Nothing is removed there before it is stored here, and each step may be done again, or by several
/// servers at once.
/// </summary>
/// <param name="stores">The stores of the account.</param>
/// <param name="open">Opens one of the account's streams by its name; null if there is none.</param>
internal sealed class NatsServerSessions(AccountStores stores, Func<string, LocalStream?> open)
{
    public const string StreamName = "$MQTT_sess";

    private const string MessagesName = "$MQTT_msgs";
    private const string IncomingName = "$MQTT_qos2in";
    private const string ReleasesName = "$MQTT_out";
    private const int PageLength = 256;

    /// <summary>nats-server counts packet ids from 1 and does not store the last. Ours go on far from those that a client may still hold.</summary>
    private const ushort LastId = 1 << 15;

    /// <summary>Returns the number of sessions that were moved.</summary>
    public async Task<int> MoveAsync()
    {
        // The old server still changes these sessions, and the consumers that show their messages come only with the finish.
        if (MqttStreams.FormerNames.Any(name => open(name)?.Settings.Phase == StreamPhase.Migrating))
        {
            return 0;
        }

        var (count, messages) = (0, open(MessagesName));
        await DrainAsync(open(StreamName), async stored =>
        {
            if (await TryMoveAsync(stored, messages))
            {
                Interlocked.Increment(ref count);
            }
        });

        // Messages of QoS 2 that their publishers had not released. nats-server passes them on only then.
        await DrainAsync(open(IncomingName), PassOnAsync);
        return count;
    }

    /// <summary>Deletes the streams that a takeover has brought, after <see cref="MoveAsync"/>. The marked one goes last, in case of a crash.</summary>
    /// <exception cref="IOException">One of them cannot be deleted.</exception>
    public async Task DeleteStreamsAsync(JetStreamApi api)
    {
        // Sessions that a restore has brought since the move are still to be moved, at the next start.
        if (open(StreamName) is not { } sessions || !sessions.Settings.Allows(StreamUse.Read)
            || SettingsCodec.ConfigOf(sessions.Settings).Description != ImportedSettings.FormerSessions
            || (await sessions.ScanAsync([], after: 0, count: 1)).Messages is not [])
        {
            return;
        }

        foreach (var name in MqttStreams.FormerNames)
        {
            // Another server may have been quicker.
            if (JsonNode.Parse(await api.RequestAsync($"STREAM.DELETE.{name}", []))?["error"] is { } error && (int?)error["code"] != 404)
            {
                throw new IOException($"the stream {name} of nats-server cannot be deleted: {error["description"]}");
            }
        }
    }

    private static async Task DrainAsync(LocalStream? stream, Func<StoredMessage, Task> take)
    {
        while (stream is not null && await stream.ScanAsync([], after: 0, PageLength) is { Messages: [.., var last] } page)
        {
            await Task.WhenAll(page.Messages.Select(take));
            await stream.PurgeAsync(new StreamPurge(Before: last.Sequence + 1));
        }
    }

    private static List<JsonProperty> MembersOf(JsonElement session, string name) =>
        session.TryGetProperty(name, out var members) && members.ValueKind == JsonValueKind.Object ? [.. members.EnumerateObject()] : [];

    private async Task<bool> TryMoveAsync(StoredMessage stored, LocalStream? messages)
    {
        if (stored.Payload.Length == 0)
        {
            return false;
        }

        var session = JsonElement.Parse(stored.Payload);
        var consumers = MembersOf(session, "cons").Select(static consumer => consumer.Value.GetProperty("durable_name").GetString()!).ToList();
        var isKept = !(session.TryGetProperty("clean", out var clean) && clean.GetBoolean()) && session.TryGetProperty("id", out _);
        if (isKept)
        {
            var clientId = session.GetProperty("id").GetString()!;
            var key = SessionStore.KeyOf(clientId);
            SubscriptionRecord[] subscriptions = [.. MembersOf(session, "subs").Select(ToSubscription).OfType<SubscriptionRecord>()];

            // Write the session first, since the log keeps only messages that a session waits for.
            await stores.Sessions.TryWriteAsync(key, version: 0, new SessionRecord
            {
                ClientId = clientId,
                Expiry = SessionRecord.Forever,
                Left = stores.Sessions.Now,
                Log = stores.Log.Id,
                Sent = await ReadReleasesAsync(session),
                LastId = LastId,
                Subscriptions = [.. subscriptions, SessionSubscription.InboxOf(key, since: 0)],
            });
            foreach (var consumer in messages is null ? [] : consumers)
            {
                await CopyAsync(messages!, consumer, key, subscriptions);
            }
        }

        foreach (var consumer in messages is null ? [] : consumers)
        {
            await messages!.DeleteConsumerAsync(consumer);
        }

        return isKept;
    }

    /// <summary>The deliveries of QoS 2 that wait for their PUBREL. The client holds their packet ids until it has come.</summary>
    private async Task<DeliveryRecord[]> ReadReleasesAsync(JsonElement session)
    {
        if (open(ReleasesName) is not { } releases || !session.TryGetProperty("pubrel", out var consumer)
            || !consumer.TryGetProperty("filter_subject", out var subject))
        {
            return [];
        }

        var (ids, after) = (new List<ushort>(), 0UL);
        while (await releases.ScanAsync([subject.GetString()!], after, PageLength) is { Messages: [.., var last] } page)
        {
            foreach (var message in page.Messages)
            {
                if (ushort.TryParse(HeaderBlock.Find(message.Headers, "Nmqtt-PubRel"u8), CultureInfo.InvariantCulture, out var id) && id > 0)
                {
                    ids.Add(id);
                }
            }

            after = last.Sequence;
        }

        return [.. ids.Distinct().Select(static id => new DeliveryRecord(id, Sequence: 0, Qos: 2, IsReleased: true))];
    }

    /// <summary>nats-server keeps a filter as its pattern.</summary>
    private static SubscriptionRecord? ToSubscription(JsonProperty subscription)
    {
        var levels = subscription.Name.Split('.').Select(static token => token switch
        {
            "*" => "+",
            ">" => "#",
            "/" => "",
            _ => token.Replace("//", ".", StringComparison.Ordinal),
        });
        var filter = string.Join('/', levels);
        return TopicFilter.Parse(filter) is null ? null : new SubscriptionRecord { Filter = filter, Qos = subscription.Value.GetByte() };
    }

    /// <summary>Copies the messages that a consumer has not had acknowledged. One that two consumers of the session wait for is stored once.</summary>
    private async Task CopyAsync(LocalStream messages, string name, string key, SubscriptionRecord[] subscriptions)
    {
        if (await messages.InspectConsumerAsync(name) is not { } consumer)
        {
            return;
        }

        var inbox = SessionSubscription.InboxSubjectOf(key);
        var patterns = Array.ConvertAll(subscriptions, static one => new SessionSubscription(one, TopicFilter.Parse(one.Filter)!));
        var after = consumer.AckPendingCount == 0 ? consumer.LastDelivered : consumer.AckFloor;
        while (await messages.ScanAsync(consumer.Settings.Filters, after, PageLength) is { Messages: [.., var last] } page)
        {
            await Task.WhenAll(page.Messages.Select(message =>
            {
                var subject = SubjectRules.OriginalOf(message.EncodeSubject()).ToArray();
                var subscription = patterns.Where(one => one.Matches(subject)).MaxBy(static one => one.Record.Qos)?.Record;
                var published = new PublishedMessage { Subject = subject, Headers = message.Headers };
                var id = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"moved:{key}:{message.Sequence}"));
                return subscription is null
                    ? Task.CompletedTask
                    : stores.Log.Stream.WriteAsync(inbox, AccountStores.InboxHeaders(published, subscription), message.Payload, id);
            }));
            after = last.Sequence;
        }
    }

    private async Task PassOnAsync(StoredMessage held)
    {
        var subject = HeaderBlock.Find(held.Headers, "Nmqtt-Mapped"u8) is { IsEmpty: false } mapped
            ? mapped.ToArray()
            : HeaderBlock.Find(held.Headers, MqttHeaders.Subject).ToArray();
        if (subject.Length > 0)
        {
            var id = string.Create(CultureInfo.InvariantCulture, $"mqtt:moved:{held.Sequence}");
            await stores.Log.Stream.WriteAsync(subject, MqttHeaders.Plain(2), held.Payload, Encoding.ASCII.GetBytes(id));
            stores.Publishers.SendWithHeaders(subject, HeaderBlock.Rewrite(MqttHeaders.Plain(2), $"Nats-Msg-Id: {id}\r\n"), held.Payload);
        }
    }
}
