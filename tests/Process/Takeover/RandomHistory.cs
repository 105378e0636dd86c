using System.Globalization;
using System.Text;
using Bayou.TestKit.Nats;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Streams of all kinds that the version of nats-server has, with their consumers, and what clients do to them at random.</summary>
/// <param name="seed">Draws the steps.</param>
/// <param name="isEncrypted">Whether the server has a key. Messages then count more bytes in Bayou, so no stream is filled up to its <c>max_bytes</c>.</param>
/// <param name="replicas">Of each stream but one.</param>
internal sealed class RandomHistory(int seed, bool isEncrypted, int replicas = 1)
{
    /// <summary>Twenty years, so that a recorded store still shows the same.</summary>
    private const string Long = "630720000000000000";

    private const string Explicit = ""","ack_policy":"explicit" """;

    /// <summary>A stream whose <c>max_bytes</c> are so few gets blocks of 32 kB, and so has several. Publishes go to the streams by their weights.</summary>
    private static readonly (string Name, int Since, int Weight, string Settings)[] AllStreams =
    [
        ("PLAIN", 9, 8, $$""","duplicate_window":{{Long}},"allow_rollup_hdrs":true,"max_bytes":127000,"discard":"new" """),
        ("FEW", 9, 3, ""","max_msgs":40"""),
        ("SMALL", 9, 3, ""","max_bytes":60000"""),
        ("KEYS", 9, 2, $$""","max_msgs_per_subject":2,"max_age":{{Long}}"""),
        ("JOBS", 9, 3, ""","retention":"workqueue" """),
        ("WANTED", 9, 3, ""","retention":"interest" """),
        ("FULL", 9, 2, ""","max_msgs":15,"discard":"new" """),
        ("KV_B", 9, 2, ""","max_msgs_per_subject":3,"discard":"new","allow_rollup_hdrs":true,"deny_delete":true,"allow_direct":true"""),
        ("AGAIN", 9, 1, ""),
        ("SOLO", 9, 1, ""),
        ("COPY", 9, 0, ""","mirror":{"name":"KEYS"}"""),
        ("ALL", 9, 0, ""","max_msgs":40,"sources":[{"name":"FEW"},{"name":"KEYS"}]"""),
        ("TIMED", 11, 1, ""","allow_msg_ttl":true"""),
        ("COUNT", 12, 1, ""","allow_msg_counter":true"""),
        ("BATCH", 12, 1, ""","allow_atomic":true"""),
    ];

    private static readonly (string Stream, string Name, int Since, string Settings)[] AllConsumers =
    [
        ("PLAIN", "each", 9, Explicit),
        ("PLAIN", "some", 9, Explicit + ""","filter_subject":"PLAIN.1" """),
        ("KEYS", "careless", 9, ""","ack_policy":"none" """),
        ("JOBS", "worker", 9, Explicit),
        ("WANTED", "one", 9, Explicit),
        ("WANTED", "other", 9, Explicit),
        ("SOLO", "sweeping", 9, ""","ack_policy":"all" """),
        ("FULL", "late", 9, Explicit + ""","deliver_policy":"by_start_sequence","opt_start_seq":4"""),
        ("SMALL", "two", 10, Explicit + ""","filter_subjects":["SMALL.0","SMALL.3"]"""),
    ];

    private readonly Random _random = new(seed);
    private readonly Dictionary<string, long> _revisions = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, NatsMessage> _unacknowledged = new(StringComparer.Ordinal);

    /// <summary>The highest sequence that each consumer has got, by its name.</summary>
    public Dictionary<string, long> LastDelivered { get; } = new(StringComparer.Ordinal);

    public static int StreamCount => Streams.Length;

    /// <summary>The subjects of the requests for the state of each stream and consumer.</summary>
    public static IEnumerable<string> InfoRequests => Streams.Select(static stream => $"$JS.API.STREAM.INFO.{stream.Name}")
        .Concat(Consumers.Select(static consumer => $"$JS.API.CONSUMER.INFO.{consumer.Stream}.{consumer.Name}"));

    private static (string Name, int Since, int Weight, string Settings)[] Streams =>
        field ??= Array.FindAll(AllStreams, static stream => stream.Since <= Site.NatsVersion.Minor);

    private static (string Stream, string Name, int Since, string Settings)[] Consumers =>
        field ??= Array.FindAll(AllConsumers, static consumer => consumer.Since <= Site.NatsVersion.Minor);

    /// <summary>The beginning of the line by which an <see cref="Observation"/> shows a delivery, for each one that was never acknowledged.</summary>
    public IEnumerable<string> UnacknowledgedIn(string account) => _unacknowledged.Select(pending =>
        $"{account}/{pending.Value.Subject.Split('.')[0]} consumer {pending.Key.Replace(" ", " gets again ", StringComparison.Ordinal)} ");

    /// <summary>Ends when the mirror and the sources have all messages.</summary>
    public async Task RunAsync(NatsConnection client, int steps)
    {
        foreach (var stream in Streams)
        {
            await PutAsync(client, "CREATE", stream.Name);
        }

        foreach (var (stream, name, _, settings) in Consumers)
        {
            await client.CreateConsumerAsync(stream, name, settings);
        }

        var weighted = Streams.SelectMany(static stream => Enumerable.Repeat(stream.Name, stream.Weight)).ToArray();
        for (var step = 0; step < steps; step++)
        {
            await (_random.Next(100) switch
            {
                _ when step == steps / 2 => RearrangeAsync(client),
                < 74 => PublishAsync(client, weighted[_random.Next(weighted.Length)], step),
                < 88 => ConsumeAsync(client),
                < 94 => AnswerLateAsync(client),
                _ => RemoveAsync(client),
            });
        }

        await Observation.PublishToCopiesAsync(client, "end");
    }

    private static string KeyOf(string consumer, NatsMessage delivery) => $"{consumer} {Observation.SequenceOf(delivery)}";

    private static async Task<bool> HasAsync(NatsConnection client, string stream, long sequence) =>
        (await client.TryAsync($"$JS.API.STREAM.MSG.GET.{stream}", $$"""{"seq":{{sequence}} }"""))?.TryGetProperty("message", out _) == true;

    private async Task PutAsync(NatsConnection client, string verb, string name, string? limits = null)
    {
        limits ??= isEncrypted && name == "SMALL" ? ",\"max_bytes\":127000,\"max_msgs\":20" : Array.Find(Streams, stream => stream.Name == name).Settings;
        var compression = !Site.IsNats29 && name is ("SMALL" or "PLAIN") ? ",\"compression\":\"s2\"" : "";
        var subjects = name is "COPY" or "ALL" ? "" : $",\"subjects\":[\"{name}.>\"]";
        await client.AskJetStreamAsync(
            $"STREAM.{verb}.{name}", $$"""{"name":"{{name}}"{{subjects}}{{limits}},"num_replicas":{{(name == "SOLO" ? 1 : replicas)}}{{compression}} }""");
    }

    /// <summary>Lowers a limit, repeats a create, and makes a stream and a consumer a second time under their names.</summary>
    private async Task RearrangeAsync(NatsConnection client)
    {
        // After a kill, a cluster of nats-server 2.11 starts no Raft group for a stream that has an update in the log of the metadata.
        if (replicas == 1 || Site.NatsVersion.Minor != 11)
        {
            await PutAsync(client, "UPDATE", "FEW", ",\"max_msgs\":25");
        }

        await PutAsync(client, "CREATE", "SOLO");
        await client.AskJetStreamAsync("STREAM.DELETE.AGAIN");
        await PutAsync(client, "CREATE", "AGAIN");
        await client.AskJetStreamAsync("CONSUMER.DELETE.PLAIN.some");
        await client.CreateConsumerAsync("PLAIN", "some", Explicit + ""","filter_subject":"PLAIN.2" """);
        LastDelivered.Remove("some");
        _unacknowledged.Keys.Where(static key => key.StartsWith("some ", StringComparison.Ordinal)).ToList().ForEach(key => _unacknowledged.Remove(key));
    }

    private async Task PublishAsync(NatsConnection client, string stream, int step)
    {
        var subject = $"{stream}.{_random.Next(5)}";
        var payload = _random.Next(10) == 0 ? "" : string.Concat(Enumerable.Repeat($"step {step} ", _random.Next(1, stream == "SMALL" ? 600 : 120)));
        var before = stream == "BATCH" ? _random.Next(4) : 0;
        for (var place = 1; place <= before; place++)
        {
            var headers = $"NATS/1.0\r\nNats-Batch-Id: b{step}\r\nNats-Batch-Sequence: {place}\r\n\r\n";
            client.Send(Encoding.ASCII.GetBytes($"HPUB {subject} {headers.Length} {headers.Length + payload.Length}\r\n{headers}{payload}\r\n"));
        }

        var header = (stream, _random.Next(40)) switch
        {
            ("PLAIN", 0) => "Nats-Rollup: sub",
            ("KV_B", < 4) => "KV-Operation: PURGE\r\nNats-Rollup: sub",
            ("KV_B", < 8) => "KV-Operation: DEL",
            ("KV_B", < 28 and var choice) => $"Nats-Expected-Last-Subject-Sequence: {_revisions.GetValueOrDefault(subject) + (choice % 2)}",
            ("TIMED", < 10) => "Nats-TTL: never",
            ("TIMED", < 30) => "Nats-TTL: 175200h",
            ("COUNT", var choice) => string.Create(CultureInfo.InvariantCulture, $"Nats-Incr: {choice - 15:+0;-0}"),
            ("BATCH", < 32) => $"Nats-Batch-Id: b{step}\r\nNats-Batch-Sequence: {before + 1}\r\nNats-Batch-Commit: 1",
            (_, < 12) => $"Nats-Msg-Id: {step}",
            (_, < 20) => $"Trace: {step}",
            _ => "",
        };
        if ((await client.StoreAsync(subject, stream == "COUNT" ? "" : payload, header)).Number("seq") is > 0 and var sequence)
        {
            _revisions[subject] = sequence;
        }
    }

    private async Task ConsumeAsync(NatsConnection client)
    {
        var (stream, name, _, _) = Consumers[_random.Next(Consumers.Length)];
        var deliveries = await PullAsync(_random.Next(1, 6));
        foreach (var delivery in name == "careless" ? [] : deliveries)
        {
            // At its start nats-server 2.9 purges an interest stream up to the ack floor of a consumer that it picks by chance, unless all floors are 0.
            if (Site.IsNats29 && stream == "WANTED" && Observation.SequenceOf(delivery) == 1)
            {
                continue;
            }

            var choice = _random.Next(10);
            if (choice < 5)
            {
                await client.AnswerAsync(delivery, "+ACK");
                continue;
            }

            _unacknowledged[KeyOf(name, delivery)] = delivery;
            if (choice < 7)
            {
                await client.AnswerAsync(delivery, "-NAK");
                (await PullAsync(1)).ForEach(again => _unacknowledged[KeyOf(name, again)] = again);
            }
        }

        async Task<List<NatsMessage>> PullAsync(int count)
        {
            var pulled = await client.PullAsync(stream, name, count);
            LastDelivered[name] = pulled.Select(Observation.SequenceOf).Append(LastDelivered.GetValueOrDefault(name)).Max();
            return pulled;
        }
    }

    /// <summary>Acknowledges an earlier delivery, or gives it up.</summary>
    private async Task AnswerLateAsync(NatsConnection client)
    {
        if (_unacknowledged.Count > 0 && _unacknowledged.Remove(_unacknowledged.Keys.ElementAt(_random.Next(_unacknowledged.Count)), out var delivery))
        {
            await client.AnswerAsync(delivery, _random.Next(4) == 0 ? "+TERM" : "+ACK");
        }
    }

    /// <summary>Removes only where no limit does: after a kill nats-server brings back what a limit had removed, if a deletion has made room for it.</summary>
    private async Task RemoveAsync(NatsConnection client)
    {
        var stream = ((string[])["JOBS", "JOBS", "FULL", "PLAIN", "PLAIN", "PLAIN", "PLAIN"])[_random.Next(7)];
        var state = await client.StateOfAsync(stream);

        // A cluster of nats-server 2.9 does not answer the deletion of a sequence that is yet to come.
        if (state.Number("messages") == 0)
        {
            return;
        }

        var sequence = _random.NextInt64(state.Number("first_seq"), state.Number("last_seq") + 1);
        var kept = Math.Max(1, (sequence + state.Number("first_seq")) / 2);
        var (request, body) = _random.Next(12) switch
        {
            // nats-server 2.9 shows a deleted message again if a purge ends just before it.
            0 when !Site.IsNats29 || await HasAsync(client, stream, kept) => ("PURGE", $$"""{"seq":{{kept}} }"""),
            1 => ("PURGE", $$"""{"filter":"{{stream}}.{{_random.Next(5)}}","keep":3}"""),
            2 when stream == "JOBS" => ("PURGE", ""),
            _ => ("MSG.DELETE", $$"""{"seq":{{sequence}},"no_erase":{{(_random.Next(2) == 0 || Site.MishandlesErasure ? "true" : "false")}} }"""),
        };
        await client.RequestAsync($"$JS.API.STREAM.{request}.{stream}", Encoding.ASCII.GetBytes(body));
    }
}
