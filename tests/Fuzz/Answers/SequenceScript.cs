using System.Text.Json.Nodes;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>The life of one stream and its consumers: publishes, pulls, acks, purges, resets and edits, with looks at the figures between them.</summary>
internal sealed class SequenceScript(Recorder server, Dice dice)
{
    private const int StepCount = 40;

    /// <summary>Longer than any script: what depends on the clock cannot be compared.</summary>
    private const long Hour = 3_600_000_000_000;

    private readonly ClientState _client = new();
    private readonly Dictionary<string, JsonObject> _consumers = new(StringComparer.Ordinal);
    private readonly HashSet<string> _subscribed = new(StringComparer.Ordinal);
    private readonly JsonObject _stream = SequenceSettings.Stream(dice);
    private readonly bool _hasRollups = dice.OneIn(5);
    private bool _hasWaited;

    private string Consumer => dice.Pick<string>([.. _consumers.Keys]);

    private string Subject => dice.Pick("s.a", "s.b", "s.c");

    private int Sequence => dice.Between(1, 12);

    public static Task PlayAsync(Recorder server, Dice dice) => new SequenceScript(server, dice).PlayAsync();

    private async Task PlayAsync()
    {
        server.Client = _client;
        await server.AskAsync("STREAM.CREATE.S", _stream.ToJsonString());
        for (var step = 0; step < StepCount; step++)
        {
            var use = _consumers.Count == 0 ? 0 : 1;
            await dice.Weigh<Func<Task>>(
                (24, PublishAsync),
                (use == 0 ? 12 : 3, CreateConsumerAsync),
                (use * 2, UpdateConsumerAsync),
                (use, DeleteConsumerAsync),
                (use * 14, PullOrListenAsync),
                (_client.Unacknowledged.Count == 0 ? 0 : 14, AcknowledgeAsync),
                (use * 2, () => server.AskAsync($"CONSUMER.RESET.S.{Consumer}", dice.OneIn(3) ? "" : $$"""{"seq":{{Sequence}}}""")),
                (_client.HasDue ? 0 : 2, PurgeAsync),
                (1, () => server.AskAsync("STREAM.MSG.DELETE.S", $$"""{"seq":{{Sequence}},"no_erase":true}""")),
                (1, UpdateStreamAsync),
                (use * 14, () => server.AskAsync($"CONSUMER.INFO.S.{Consumer}", kind: RequestKind.Read)),
                (3, () => server.AskAsync("STREAM.INFO.S", dice.Pick("", """{"subjects_filter":">","deleted_details":true}"""), RequestKind.Read)),
                (3, GetAsync))();
            if ((string?)_stream["retention"] == "interest" && _consumers.Values.Any(static consumer => (string?)consumer["ack_policy"] == "none"))
            {
                // Without an ack to answer, Bayou removes a delivered message a moment later.
                await server.AskAsync("STREAM.INFO.S", kind: RequestKind.Read);
            }
        }
    }

    private Task<JsonArray> PublishAsync() => server.SendAsync(new(Subject, dice.Pick("hello", "hello", new string('x', 60)), dice.Weigh(
        (20, ""),
        (3, $"Nats-Msg-Id: {dice.Between(1, 3)}\r\n"),
        (1, $"Nats-Expected-Last-Sequence: {Sequence}\r\n"),
        (1, $"Nats-Expected-Last-Subject-Sequence: {Sequence - 1}\r\n"),
        (1, $"Nats-Expected-Last-Msg-Id: {dice.Between(1, 3)}\r\n"),
        (1, $"Nats-Msg-Id: {dice.Between(1, 3)}\r\nNats-Expected-Last-Sequence: {Sequence}\r\n"),
        (_hasRollups && !_client.HasDue ? 4 : 0, $"Nats-Rollup: {dice.Pick("sub", "sub", "all")}\r\n"))));

    /// <summary>In a purge nats-server forgets which messages are due again, and in one of a subject it miscounts those that are pending.</summary>
    private Task<bool> PurgeAsync() => server.AskAsync("STREAM.PURGE.S", dice.Weigh(
        (1, ""),
        (1, $$"""{"seq":{{dice.Between(2, 6)}}}"""),
        (1, """{"keep":1}"""),
        (_client.Unacknowledged.Count == 0 ? 3 : 0, $$"""{"filter":"{{Subject}}","keep":{{dice.Between(0, 1)}}}""")));

    private Task<bool> GetAsync() => server.AskAsync(
        dice.Pick("STREAM.MSG.GET.S", "DIRECT.GET.S"),
        dice.Pick($$"""{"seq":{{Sequence}}}""", $$"""{"last_by_subj":"{{Subject}}"}""", $$"""{"seq":{{Sequence}},"next_by_subj":"{{Subject}}"}"""),
        RequestKind.Read);

    private Task<bool> UpdateStreamAsync()
    {
        _stream["max_msgs"] = dice.Pick(-1, 3, 8);
        return server.AskAsync("STREAM.UPDATE.S", _stream.ToJsonString());
    }

    private Task CreateConsumerAsync()
    {
        var name = dice.Pick("A", "B");
        return _consumers.ContainsKey(name) ? UpdateConsumerAsync() : PutConsumerAsync(SequenceSettings.Consumer(dice, name, _stream));
    }

    /// <summary>How far a consumer has searched while a client waited depends on timing, and so does what another filter then brings.</summary>
    private Task UpdateConsumerAsync() => PutConsumerAsync(SequenceSettings.Change(dice, _consumers[Consumer], mayChangeFilter: !_hasWaited));

    private async Task PutConsumerAsync(JsonObject config)
    {
        var name = (string)config["durable_name"]!;
        if (await server.AskAsync($"CONSUMER.CREATE.S.{name}", $$"""{"stream_name":"S","config":{{config.ToJsonString()}}}"""))
        {
            _consumers[name] = config;
        }
    }

    private Task<bool> DeleteConsumerAsync()
    {
        var name = Consumer;
        _consumers.Remove(name);
        return server.AskAsync($"CONSUMER.DELETE.S.{name}");
    }

    private Task PullOrListenAsync()
    {
        var name = Consumer;
        if ((string?)_consumers.GetValueOrDefault(name)?["deliver_subject"] is { } address && !(_subscribed.Contains(address) && dice.OneIn(2)))
        {
            _hasWaited = true;
            _subscribed.SymmetricExceptWith([address]);
            return server.SendAsync(new(address, Kind: _subscribed.Contains(address) ? RequestKind.Subscribe : RequestKind.Unsubscribe));
        }

        var kind = dice.Weigh((8, "\"no_wait\":true"), (1, "\"no_wait\":true,\"max_bytes\":150"), (2, $"\"expires\":{Hour}"));
        _hasWaited |= kind.Contains("expires", StringComparison.Ordinal);
        return PullAsync(name, kind);
    }

    private async Task PullAsync(string consumer, string kind)
    {
        var body = $$"""{"batch":{{dice.Between(1, 4)}},{{kind}}}""";
        if ((await server.SendAsync(new($"{Request.Api}CONSUMER.MSG.NEXT.S.{consumer}", body, Kind: RequestKind.Open))).Count == 0)
        {
            // Nothing else shows that the pull has arrived, and the next request could overtake it.
            await server.AskAsync($"CONSUMER.INFO.S.{consumer}", kind: RequestKind.Read);
        }
    }

    private async Task AcknowledgeAsync()
    {
        var delivery = dice.Pick(_client.Unacknowledged);
        var word = dice.Weigh((8, "+ACK"), (3, "-NAK"), (1, "+TERM"), (1, "+WPI"));
        await server.SendAsync(new(delivery, word));

        // nats-server gives up a message that is refused for the last time only when it would send it again.
        if (word == "-NAK" && delivery.Split('.')[3] is var name && (int?)_consumers.GetValueOrDefault(name)?["max_deliver"] > 0)
        {
            await PullAsync(name, "\"no_wait\":true");
        }
    }
}
