using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Clients.JetStream;

/// <summary>A client of JetStream. Methods that insist repeat a request through all faults, and throw <see cref="StuckException"/> if it is overdue.</summary>
/// <param name="nats">Its connection.</param>
/// <param name="prefix">Such as <c>$JS.hub.API</c> for another domain.</param>
public sealed class JetStreamClient(NatsClient nats, string prefix = "$JS.API")
{
    public const string MessageId = "Nats-Msg-Id";

    /// <summary>Errors of a cluster that lacks servers for a new stream, as it does while they start in turn or are down.</summary>
    private static readonly int[] TooFewServers = [10005, 10023, 10074];

    public NatsClient Nats => nats;

    public string Name => nats.Name;

    private World World => nats.World;

    public static long Nanoseconds(TimeSpan time) => time.Ticks * 100;

    public static long Nanoseconds(double seconds) => (long)(seconds * 1e9);

    /// <summary>Sends one request, such as <c>STREAM.INFO.ORDERS</c>.</summary>
    public async Task<ApiAnswer> CallAsync(string request, JsonNode? body = null, TimeSpan? timeout = null) =>
        new(await nats.RequestAsync($"{prefix}.{request}", Encode(body), timeout: timeout ?? TimeSpan.FromSeconds(5)));

    /// <summary>Insists on an answer that is final, which may be an error. The request may be carried out several times.</summary>
    public async Task<ApiAnswer> InsistAsync(string request, JsonNode? body = null, Func<ApiAnswer, bool>? isAlsoPassing = null)
    {
        var answer = new ApiAnswer(Message: null);
        return await World.EventuallyAsync(async () => !(answer = await CallAsync(request, body)).IsPassing && isAlsoPassing?.Invoke(answer) != true)
            ? answer
            : throw new StuckException($"request: {OperationOf(request)} is never served", $"{Name} asks {request}, and last gets {answer}");
    }

    /// <summary>Insists on success.</summary>
    public async Task<ApiAnswer> RequireAsync(string request, JsonNode? body = null)
    {
        var answer = await InsistAsync(request, body, static answer => TooFewServers.Contains(answer.Error));
        return answer.IsSuccess
            ? answer
            : throw new StuckException(
                $"request: {OperationOf(request)} is refused with {answer.Error}", $"{Name} asks {request} {body?.ToJsonString()}: {answer}");
    }

    public Task<ApiAnswer> CreateStreamAsync(JsonObject config) => RequireAsync($"STREAM.CREATE.{config["name"]}", config);

    /// <summary>Creates or changes a consumer, which has a <c>durable_name</c> or a <c>name</c>.</summary>
    public Task<ApiAnswer> CreateConsumerAsync(string stream, JsonObject config) => RequireAsync(
        $"CONSUMER.CREATE.{stream}.{config["durable_name"] ?? config["name"]}", new JsonObject { ["stream_name"] = stream, ["config"] = config.DeepClone() });

    /// <summary>
    /// Publishes a message with its name as its id, tries again a few times while that may help, and notes the outcome in the ledger.
    /// </summary>
    public async Task<ApiAnswer> PublishAsync(Message message, Headers? headers = null, int[]? expectedRefusals = null, int tries = 3)
    {
        headers = headers?[MessageId] is null ? [(MessageId, message.Name), .. headers ?? []] : headers;
        for (var (tried, isInDoubt) = (1, false); ; tried++)
        {
            var answer = new ApiAnswer(await nats.RequestAsync(message.Subject, message.Payload, headers));
            isInDoubt |= answer.LeavesDoubt;
            if (answer.IsSuccess)
            {
                message.Acknowledge($"{answer} at {nats.Server}");
                return answer;
            }

            if (answer.IsPassing && tried < tries)
            {
                message.Note(Name, $"gets {answer}, and tries again");
                await World.WaitAsync(0.25);
                continue;
            }

            if (isInDoubt)
            {
                message.Note(Name, $"gives it up in doubt: {answer}");
            }
            else
            {
                message.Refuse($"{answer}");
            }

            World.Ledger.CheckRefusal(message, answer, expectedRefusals ?? []);
            return answer;
        }
    }

    /// <summary>Pulls once, and returns what has come when the batch is full, the pull has ended, or the connection has.</summary>
    /// <param name="stream">The consumer's stream.</param>
    /// <param name="consumer">Its name.</param>
    /// <param name="batch">Most messages.</param>
    /// <param name="seconds">How long the pull waits; 0 for not at all.</param>
    /// <param name="received">Called for each message as it comes.</param>
    /// <param name="more">Further fields of the request.</param>
    public async Task<List<Delivery>> PullAsync(
        string stream, string consumer, int batch, double seconds, Action<Delivery>? received = null, JsonObject? more = null)
    {
        var (deliveries, inbox, ended) = (new List<Delivery>(), nats.NewInbox(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        if (!await nats.WaitConnectedAsync(TimeSpan.FromSeconds(2)))
        {
            return deliveries;
        }

        var isRefused = false;
        using var subscription = nats.Subscribe(inbox, message =>
        {
            if (Delivery.Of(message) is { } delivery)
            {
                deliveries.Add(delivery);
                received?.Invoke(delivery);
            }
            else if (message.Status == 0)
            {
                var what = new ApiAnswer(message).Error == 0 ? "a message without an ack subject" : "an error as if it were a message";
                World.Ledger.Report($"pull: gets {what}", $"{Name} pulls from {stream}.{consumer}: {Ledger.Excerpt(message.Payload)}");
            }

            if (deliveries.Count >= batch || (Delivery.Of(message) is null && message.Status != 100))
            {
                isRefused = deliveries.Count == 0 && message.Status is not (404 or 408);
                ended.TrySetResult();
            }
        });
        var request = more?.DeepClone().AsObject() ?? [];
        request["batch"] = batch;
        request[seconds > 0 ? "expires" : "no_wait"] = seconds > 0 ? Nanoseconds(seconds) : true;
        nats.Publish($"{prefix}.CONSUMER.MSG.NEXT.{stream}.{consumer}", Encode(request), replyTo: inbox);
        await World.InTimeAsync(ended.Task, TimeSpan.FromSeconds(seconds + 2));
        if (isRefused)
        {
            // Or a loop of pulls would spin while the stream has no leader.
            await World.WaitAsync(0.3);
        }

        return deliveries;
    }

    /// <summary>Answers a delivery, with <c>+ACK</c>, <c>-NAK</c>, <c>+TERM</c> or <c>+WPI</c> and what may follow them.</summary>
    public void Answer(Delivery delivery, string word = "+ACK") => nats.Publish(delivery.AckSubject, Encoding.UTF8.GetBytes(word));

    /// <summary>Answers a delivery, and returns whether the server has confirmed that.</summary>
    public async Task<bool> ConfirmAsync(Delivery delivery, string word = "+ACK") =>
        await nats.RequestAsync(delivery.AckSubject, Encoding.UTF8.GetBytes(word)) is { Status: 0, Payload: [] };

    /// <summary>Waits until a consumer has delivered all its messages, and has their acks; false if that is overdue.</summary>
    public Task<bool> AwaitEndAsync(string stream, string consumer) => World.EventuallyAsync(async () =>
        await RequireAsync($"CONSUMER.INFO.{stream}.{consumer}") is var info && (long)info["num_pending"]! == 0 && (long)info["num_ack_pending"]! == 0);

    /// <summary>Insists on all messages that a stream has, oldest first. It makes no consumer, so it works for every kind of retention.</summary>
    public async Task<List<StoredMessage>> ReadAsync(string stream, long from = 1)
    {
        var messages = new List<StoredMessage>();
        while (await ReadNextAsync(stream, messages.Count == 0 ? from : messages[^1].Sequence + 1) is { } next)
        {
            World.Usage.NoteHeaders(next.Headers);
            messages.Add(next);
        }

        return messages;
    }

    /// <summary>Reads a whole stream into a destination, and closes that.</summary>
    public async Task ReadIntoAsync(string stream, Destination destination)
    {
        foreach (var stored in await ReadAsync(stream))
        {
            destination.Receive(stored.Payload, $"stored in {stream} at sequence {stored.Sequence}");
        }

        destination.Close();
    }

    private static byte[] Encode(JsonNode? body) => body is null ? [] : Encoding.UTF8.GetBytes(body.ToJsonString());

    private static string OperationOf(string request) => string.Join('.', request.Split('.').Take(request.Contains(".MSG.", StringComparison.Ordinal) ? 3 : 2));

    private async Task<StoredMessage?> ReadNextAsync(string stream, long from)
    {
        var answer = await InsistAsync($"STREAM.MSG.GET.{stream}", new JsonObject { ["seq"] = from, ["next_by_subj"] = ">" });
        return answer["message"] is { } found ? StoredMessage.Of(found)
            : answer.Error == ApiAnswer.MessageNotFound ? null
            : throw new StuckException($"request: STREAM.MSG.GET is refused with {answer.Error}", $"{Name} reads {stream} from {from}: {answer}");
    }
}

/// <summary>A message as a stream has it.</summary>
public sealed record StoredMessage(long Sequence, string Subject, Headers Headers, byte[] Payload)
{
    public DateTimeOffset Time { get; init; }

    public static StoredMessage Of(JsonNode message) => new(
        (long)message["seq"]!,
        (string)message["subject"]!,
        Headers.Parse(Convert.FromBase64String((string?)message["hdrs"] ?? "")),
        Convert.FromBase64String((string?)message["data"] ?? ""))
    {
        Time = (DateTimeOffset)message["time"]!,
    };
}
