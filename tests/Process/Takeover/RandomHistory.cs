using System.Globalization;
using System.Text;
using System.Text.Json;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Streams of several kinds with their consumers, what clients do to them at random, and all that a server then says about them.</summary>
/// <param name="seed">Draws the steps.</param>
/// <param name="isEncrypted">Whether the server has a key. Messages then count more bytes in Bayou, so no stream is filled up to its <c>max_bytes</c>.</param>
/// <param name="replicas">Of each stream.</param>
internal sealed class RandomHistory(int seed, bool isEncrypted, int replicas = 1)
{
    /// <summary>A stream whose <c>max_bytes</c> are so few gets blocks of 32 kB, and so has several.</summary>
    private static readonly (string Name, string Settings)[] Streams =
    [
        ("PLAIN", ""","duplicate_window":3600000000000,"allow_rollup_hdrs":true,"max_bytes":127000,"discard":"new" """),
        ("FEW", ""","max_msgs":25"""),
        ("SMALL", ""","max_bytes":60000"""),
        ("KEYS", ""","max_msgs_per_subject":2"""),
        ("JOBS", ""","retention":"workqueue" """),
        ("WANTED", ""","retention":"interest" """),
    ];

    private static readonly (string Stream, string Name, string Settings)[] Consumers =
    [
        ("PLAIN", "each", ""","ack_policy":"explicit" """),
        ("PLAIN", "some", ""","ack_policy":"explicit","filter_subject":"PLAIN.1" """),
        ("KEYS", "careless", ""","ack_policy":"none" """),
        ("JOBS", "worker", ""","ack_policy":"explicit" """),
        ("WANTED", "one", ""","ack_policy":"explicit" """),
        ("WANTED", "other", ""","ack_policy":"explicit" """),
    ];

    private readonly Random _random = new(seed);
    private readonly Dictionary<(string Consumer, long Sequence), NatsMessage> _unacknowledged = [];

    /// <summary>The subjects of the requests for the state of each stream and consumer.</summary>
    public static IEnumerable<string> InfoRequests => Streams.Select(static stream => $"$JS.API.STREAM.INFO.{stream.Name}")
        .Concat(Consumers.Select(static consumer => $"$JS.API.CONSUMER.INFO.{consumer.Stream}.{consumer.Name}"));

    public async Task RunAsync(NatsConnection client, int steps)
    {
        foreach (var (name, settings) in Streams)
        {
            var compression = !Site.IsNats29 && name is ("SMALL" or "PLAIN") ? ",\"compression\":\"s2\"" : "";
            var limits = isEncrypted && name == "SMALL" ? ",\"max_bytes\":127000,\"max_msgs\":20" : settings;
            await client.CreateStreamAsync(name, $"{limits},\"num_replicas\":{replicas}{compression}");
        }

        foreach (var (stream, name, settings) in Consumers)
        {
            await client.CreateConsumerAsync(stream, name, settings);
        }

        for (var step = 0; step < steps; step++)
        {
            await (_random.Next(100) switch
            {
                < 78 => PublishAsync(client, step),
                < 94 => ConsumeAsync(client),
                _ => RemoveAsync(client),
            });
        }
    }

    public async Task<List<string>> ObserveAsync(NatsConnection client) => [.. await ObserveStreamsAsync(client), .. await ObserveConsumersAsync(client)];

    /// <summary>Asks for all streams and messages, and changes nothing. Times are cut to the 100 ns that Bayou shows.</summary>
    public static async Task<List<string>> ObserveStreamsAsync(NatsConnection client)
    {
        var seen = new List<string>();
        foreach (var (name, _) in Streams)
        {
            var info = await client.AskJetStreamAsync($"STREAM.INFO.{name}", """{"subjects_filter":">"}""");
            var (config, state) = (info.GetProperty("config"), info.GetProperty("state"));
            seen.Add($"{name} created {TimeOf(info, "created")}");
            seen.Add($"{name} {Show(config, "subjects", "retention", "discard", "storage", "max_msgs", "max_bytes", "max_age", "duplicate_window")}");
            seen.Add($"{name} {Show(config, "max_msgs_per_subject", "allow_rollup_hdrs", "num_replicas")}");
            seen.Add($"{name} {Show(state, "messages", "first_seq", "last_seq", "num_subjects", "consumer_count")}");
            var counted = new SortedDictionary<string, long>(StringComparer.Ordinal);
            for (var sequence = 1; sequence <= state.Number("last_seq"); sequence++)
            {
                var answer = await client.RequestAsync($"$JS.API.STREAM.MSG.GET.{name}", JsonSerializer.SerializeToUtf8Bytes(new { seq = sequence }));
                if (JsonElement.Parse(answer.Payload).TryGetProperty("message", out var message))
                {
                    seen.Add($"{name} {TimeOf(message, "time")} {Show(message, "seq", "subject", "hdrs", "data")}");
                    var subject = message.GetProperty("subject").GetString()!;
                    counted[subject] = counted.GetValueOrDefault(subject) + 1;
                    await RepeatAsync(client, name, message, seen);
                }
            }

            // After a restart nats-server 2.10 may count other messages for a subject than it has.
            if (await client.IsCurrentAsync())
            {
                Assert.Equal(counted, state.TryGetProperty("subjects", out var subjects) ? subjects.Deserialize<SortedDictionary<string, long>>()! : []);
            }
        }

        return seen;
    }

    /// <summary>Asks for each consumer, and takes what it gets next: first the rest, and then again what it has not acknowledged.</summary>
    public async Task<List<string>> ObserveConsumersAsync(NatsConnection client)
    {
        // When a cluster of nats-server 2.9 starts, it takes each purge in its log for one of the whole stream, and so loses messages.
        var seen = new List<string>();
        foreach (var (stream, name, _) in Consumers.Where(consumer => replicas == 1 || !Site.IsNats29 || consumer.Stream is not ("PLAIN" or "JOBS")))
        {
            await ObserveAsync(client, stream, name, seen);
        }

        return seen;
    }

    private static string Show(JsonElement owner, params string[] names) =>
        string.Join(' ', names.Select(name => $"{name}={(owner.TryGetProperty(name, out var value) ? JsonSerializer.Serialize(value) : "")}"));

    private static string TimeOf(JsonElement owner, string name) =>
        owner.GetProperty(name).GetString()!.TrimEnd('Z') is var text && text.Contains('.') ? text.PadRight(27, '0')[..27] : text + ".0000000";

    /// <summary>The count, the sequence and the time in the subject for the ack of a delivery.</summary>
    private static string[] PlaceOf(NatsMessage delivery) =>
        delivery.ReplyTo.Split('.') is [.., var count, var sequence, _, var time, _] ? [count, sequence, time] : [];

    private static long SequenceOf(NatsMessage delivery) => long.Parse(PlaceOf(delivery)[1], CultureInfo.InvariantCulture);

    /// <summary>Publishes the id of a stored message again, which must be known.</summary>
    private static async Task RepeatAsync(NatsConnection client, string stream, JsonElement message, List<string> seen)
    {
        if (message.TryGetProperty("hdrs", out var headers) && Encoding.ASCII.GetString(headers.GetBytesFromBase64()).Split("\r\n")[1] is var line
            && stream == "PLAIN" && line.StartsWith("Nats-Msg-Id", StringComparison.Ordinal))
        {
            seen.Add($"{line} {Show(await client.StoreAsync("PLAIN.0", "again", line), "seq", "duplicate")}");
        }
    }

    private async Task ObserveAsync(NatsConnection client, string stream, string name, List<string> seen)
    {
        var info = await client.AskJetStreamAsync($"CONSUMER.INFO.{stream}.{name}");

        // Each replica of nats-server 2.9 has its own time for a consumer, and Bayou has that of the cluster's log.
        var created = replicas > 1 && Site.IsNats29 ? "" : TimeOf(info, "created");
        seen.Add($"{name} created {created} {Show(info.GetProperty("config"), "ack_policy", "ack_wait", "filter_subject", "max_ack_pending")}");
        seen.Add($"{name} {Show(info.GetProperty("delivered"), "consumer_seq")}");
        var rest = await client.PullAsync(stream, name, 1000);
        seen.AddRange(rest.Select(delivery => $"{name} gets {string.Join(' ', PlaceOf(delivery))} {delivery.Subject} {delivery.Text}"));

        // nats-server passes over the number of a delivery that a purge has moved its floor beyond, although the message is pending. So the next one is named.
        var next = (info.GetProperty("delivered").Number("consumer_seq") + rest.Count + 1).ToString(CultureInfo.InvariantCulture);
        foreach (var (_, delivery) in _unacknowledged.Where(pending => pending.Key.Consumer == name).OrderBy(static pending => pending.Key.Sequence))
        {
            var tokens = delivery.ReplyTo.Split('.');
            tokens[^3] = next;
            await client.AnswerAsync(delivery with { ReplyTo = string.Join('.', tokens) }, "-NAK");
            seen.AddRange((await client.PullAsync(stream, name, 1)).Select(again => $"{name} gets again {string.Join(' ', PlaceOf(again))}"));
        }
    }

    private Task<JsonElement> PublishAsync(NatsConnection client, int step)
    {
        var stream = Streams[Math.Max(0, _random.Next(-2, Streams.Length))].Name;
        var payload = _random.Next(10) == 0 ? "" : string.Concat(Enumerable.Repeat($"step {step} ", _random.Next(1, stream == "SMALL" ? 600 : 120)));
        var header = _random.Next(40) switch
        {
            0 when stream == "PLAIN" => "Nats-Rollup: sub",
            < 12 => $"Nats-Msg-Id: {step}",
            < 20 => $"Trace: {step}",
            _ => "",
        };
        return client.StoreAsync($"{stream}.{_random.Next(5)}", payload, header);
    }

    private async Task ConsumeAsync(NatsConnection client)
    {
        var (stream, name, _) = Consumers[_random.Next(Consumers.Length)];
        var deliveries = await client.PullAsync(stream, name, _random.Next(1, 6));
        foreach (var delivery in name == "careless" ? [] : deliveries)
        {
            _unacknowledged[(name, SequenceOf(delivery))] = delivery;

            // At its start nats-server 2.9 purges an interest stream up to the ack floor of a consumer that it picks by chance, unless all floors are 0.
            var choice = Site.IsNats29 && stream == "WANTED" && SequenceOf(delivery) == 1 ? int.MaxValue : _random.Next(10);
            if (choice < 6)
            {
                await client.AnswerAsync(delivery, "+ACK");
                _unacknowledged.Remove((name, SequenceOf(delivery)));
            }
            else if (choice < 8)
            {
                await client.AnswerAsync(delivery, "-NAK");
                (await client.PullAsync(stream, name, 1)).ForEach(again => _unacknowledged[(name, SequenceOf(again))] = again);
            }
        }
    }

    /// <summary>Removes only where no limit does: after a kill nats-server brings back what a limit had removed, if a deletion has made room for it.</summary>
    private async Task RemoveAsync(NatsConnection client)
    {
        var stream = _random.Next(4) == 0 ? "JOBS" : "PLAIN";
        var state = await client.StateOfAsync(stream);
        var sequence = _random.NextInt64(state.Number("first_seq"), Math.Max(state.Number("first_seq"), state.Number("last_seq")) + 1);
        var (request, body) = _random.Next(12) switch
        {
            // At its start nats-server 2.9 brings back the deleted messages behind such a purge. A cluster is compared with its state before the stop.
            0 when replicas > 1 || !Site.IsNats29 => ("PURGE", $$"""{"seq":{{(sequence + state.Number("first_seq")) / 2}} }"""),
            1 => ("PURGE", $$"""{"filter":"{{stream}}.{{_random.Next(5)}}","keep":3}"""),
            2 when stream == "JOBS" => ("PURGE", ""),
            _ => ("MSG.DELETE", $$"""{"seq":{{sequence}},"no_erase":{{(_random.Next(2) == 0 || Site.MishandlesErasure ? "true" : "false")}} }"""),
        };
        await client.RequestAsync($"$JS.API.STREAM.{request}.{stream}", Encoding.ASCII.GetBytes(body));
    }
}
