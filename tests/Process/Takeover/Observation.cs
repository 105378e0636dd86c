using System.Globalization;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>All that a server says about the streams of a <see cref="RandomHistory"/>. Each line begins with the account and the name of a stream.</summary>
/// <param name="client">Is in the account.</param>
/// <param name="account">Its name for the lines.</param>
internal sealed class Observation(NatsConnection client, string account)
{
    private static readonly string[] StreamSettings =
    [
        "subjects", "retention", "discard", "storage", "max_msgs", "max_bytes", "max_age", "duplicate_window", "max_msgs_per_subject", "num_replicas",
        "allow_rollup_hdrs", "deny_delete", "allow_direct", "allow_msg_ttl", "allow_msg_counter", "allow_atomic",
    ];

    private static readonly string[] ConsumerSettings =
        ["ack_policy", "ack_wait", "deliver_policy", "opt_start_seq", "filter_subject", "filter_subjects", "max_ack_pending"];

    private readonly List<string> _seen = [];
    private readonly SortedDictionary<string, List<long>> _held = new(StringComparer.Ordinal);

    /// <summary>Which streams are observed.</summary>
    public Func<string, bool> Includes { get; init; } = static _ => true;

    public static long SequenceOf(NatsMessage delivery) => long.Parse(delivery.ReplyTo.Split('.')[^4], CultureInfo.InvariantCulture);

    /// <summary>Publishes to the origins of the mirror and of the sources, and waits for the copies.</summary>
    public static async Task PublishToCopiesAsync(NatsConnection client, string token)
    {
        foreach (var (origin, copies) in (IEnumerable<(string, string[])>)[("FEW", ["ALL"]), ("KEYS", ["ALL", "COPY"])])
        {
            await client.StoreAsync($"{origin}.{token}", token);
            foreach (var copy in copies)
            {
                var (request, body) = ($"$JS.API.STREAM.MSG.GET.{copy}", $$"""{"last_by_subj":"{{origin}}.{{token}}"}""");
                await Eventually.HoldsAsync(async () => (await client.TryAsync(request, body))?.TryGetProperty("message", out _) == true);
            }
        }
    }

    /// <summary>Asks for all streams and messages, and changes nothing.</summary>
    public async Task<List<string>> OfStreamsAsync()
    {
        foreach (var name in (await NamesAsync("STREAM.NAMES", "streams")).Where(Includes))
        {
            await ObserveStreamAsync(name);
        }

        return _seen;
    }

    /// <summary>Also takes what each consumer gets next.</summary>
    public async Task<List<string>> OfStreamsAndConsumersAsync()
    {
        await OfStreamsAsync();
        foreach (var stream in _held.Keys)
        {
            foreach (var name in await NamesAsync($"CONSUMER.NAMES.{stream}", "consumers"))
            {
                await ObserveConsumerAsync(stream, name);
            }
        }

        return _seen;
    }

    /// <summary>Also sees where the mirror and the sources go on.</summary>
    public async Task<List<string>> OfAllAsync()
    {
        await OfStreamsAndConsumersAsync();
        await PublishToCopiesAsync(client, "later");
        Add("ALL", $"goes on to {(await client.StateOfAsync("ALL")).Number("last_seq")}");
        Add("COPY", $"goes on to {(await client.StateOfAsync("COPY")).Number("last_seq")}");
        return _seen;
    }

    /// <summary>Servers differ in whether they name a field that has no value.</summary>
    private static string Show(JsonElement owner, params string[] names) => string.Join(' ', names
        .Select(name => (Name: name, Value: owner.TryGetProperty(name, out var value) ? JsonSerializer.Serialize(value) : "0"))
        .Where(static one => one.Value is not ("0" or "false" or "null")).Select(static one => $"{one.Name}={one.Value}"));

    /// <summary>Cuts the digits beyond 100 ns, which parsing would round.</summary>
    private static DateTimeOffset TimeOf(JsonElement owner, string name) => owner.GetProperty(name).GetString()!.TrimEnd('Z') is var text && text.Length > 27
        ? DateTimeOffset.Parse(text[..27] + "Z", CultureInfo.InvariantCulture)
        : owner.GetProperty(name).GetDateTimeOffset();

    private static byte[] BytesOf(JsonElement owner, string name) => owner.TryGetProperty(name, out var value) ? value.GetBytesFromBase64() : [];

    /// <summary>The sequence, the count and the time of a delivery.</summary>
    private static string PlaceOf(NatsMessage delivery) =>
        delivery.ReplyTo.Split('.') is [.., var count, var sequence, _, var time, _] ? $"{sequence} {count} {time} {delivery.Subject}" : "";

    private void Add(string stream, string line) => _seen.Add($"{account}/{stream} {line}");

    private async Task<IEnumerable<string>> NamesAsync(string request, string list) =>
        ((await client.AskJetStreamAsync(request)).GetProperty(list).Deserialize<string[]>() ?? []).Order(StringComparer.Ordinal);

    private async Task ObserveStreamAsync(string name)
    {
        var info = await client.AskJetStreamAsync($"STREAM.INFO.{name}", """{"subjects_filter":">"}""");
        var state = info.GetProperty("state");
        Add(name, $"created {TimeOf(info, "created").UtcDateTime:O}");
        Add(name, $"settings {Show(info.GetProperty("config"), StreamSettings)}");
        Add(name, $"ends at {state.Number("last_seq")}");

        // A stream that never had a message begins at 0, or after a restart of nats-server 2.9 at 1.
        Add(name, $"state messages={state.Number("messages")} first_seq={Math.Max(1, state.Number("first_seq"))}");
        var counted = new SortedDictionary<string, long>(StringComparer.Ordinal);
        _held[name] = [];
        for (var sequence = 1L; sequence <= state.Number("last_seq"); sequence++)
        {
            var answer = await client.RequestAsync($"$JS.API.STREAM.MSG.GET.{name}", JsonSerializer.SerializeToUtf8Bytes(new { seq = sequence }));
            if (!JsonElement.Parse(answer.Payload).TryGetProperty("message", out var message))
            {
                continue;
            }

            var (subject, headers) = (message.GetProperty("subject").GetString()!, BytesOf(message, "hdrs"));
            Add(name, ShownStreams.Describe(sequence, subject, TimeOf(message, "time"), headers, BytesOf(message, "data")));
            counted[subject] = counted.GetValueOrDefault(subject) + 1;
            _held[name].Add(sequence);

            // The id of a stored message must be known.
            if (name == "PLAIN" && Encoding.ASCII.GetString(headers).Split("\r\n") is [_, var id, ..]
                && id.StartsWith("Nats-Msg-Id", StringComparison.Ordinal))
            {
                Add(name, $"repeated {id} {Show(await client.StoreAsync("PLAIN.0", "again", id), "seq", "duplicate")}");
            }
        }

        // After a restart nats-server 2.10 may count other messages for a subject than it has.
        if (await client.IsCurrentAsync())
        {
            Assert.Equal(counted, state.TryGetProperty("subjects", out var subjects) ? subjects.Deserialize<SortedDictionary<string, long>>()! : []);
        }
    }

    /// <summary>Takes the rest, and then refuses all other messages, so that those which wait for an ack come again.</summary>
    private async Task ObserveConsumerAsync(string stream, string name)
    {
        var info = await client.AskJetStreamAsync($"CONSUMER.INFO.{stream}.{name}");
        var deliveries = info.GetProperty("delivered").Number("consumer_seq");
        Add(stream, $"consumer {name} created {TimeOf(info, "created").UtcDateTime:O}");
        Add(stream, $"consumer {name} settings {Show(info.GetProperty("config"), ConsumerSettings)}");
        Add(stream, $"consumer {name} deliveries {deliveries}");
        var rest = await client.PullAsync(stream, name, 1000);
        rest.ForEach(delivery => Add(stream, $"consumer {name} gets {PlaceOf(delivery)}"));

        // Without any pending message, nats-server 2.9 would send each refused one again.
        if (info.Number("num_ack_pending") == 0)
        {
            return;
        }

        // nats-server passes over the number of a delivery that a purge has moved its floor beyond, although the message is pending. So the last one is named.
        foreach (var sequence in _held[stream].Except(rest.Select(SequenceOf)))
        {
            await client.RequestAsync($"$JS.ACK.{stream}.{name}.1000.{sequence}.{deliveries + rest.Count}.0.0", "-NAK"u8);
        }

        (await client.PullAsync(stream, name, 1000)).OrderBy(SequenceOf).ToList().ForEach(again => Add(stream, $"consumer {name} gets again {PlaceOf(again)}"));
    }
}
