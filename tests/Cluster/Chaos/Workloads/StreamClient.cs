using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using Bayou.Checker;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>A client of JetStream that asks again until it is answered, as applications do.</summary>
internal sealed class StreamClient : IAsyncDisposable
{
    /// <summary>Time after which an unanswered request is sent again, since servers stop and start during the run.</summary>
    private static readonly TimeSpan TryBudget = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(250);

    private readonly NatsConnection _connection;
    private readonly Surroundings _surroundings;
    private volatile TaskCompletionSource _interrupted = NewSignal();

    private StreamClient(NatsConnection connection, Surroundings surroundings)
    {
        (_connection, _surroundings) = (connection, surroundings);
        connection.Reconnected += () => Interlocked.Exchange(ref _interrupted, NewSignal()).TrySetResult();
    }

    /// <summary>Connects to the first of some servers, which must be there, and later to others.</summary>
    public static async Task<StreamClient> ConnectAsync(Surroundings surroundings, IReadOnlyList<IPEndPoint> servers) =>
        new(await NatsConnection.ConnectAsync(servers, reconnects: true), surroundings);

    public NatsSubscription Subscribe(string subject) => _connection.Subscribe(subject);

    /// <summary>Subscribes, perhaps with others of a group, and notes when each message came: it may wait here before it is looked at.</summary>
    public NatsSubscription Subscribe(string subject, string? group, ChannelWriter<(NatsMessage Message, long At)> messages) =>
        _connection.Subscribe(subject, message => messages.TryWrite((message, Stopwatch.GetTimestamp())), group);

    public void Unsubscribe(NatsSubscription subscription) => _connection.Unsubscribe(subscription);

    /// <summary>
    /// Sends a management request such as <c>STREAM.INFO.name</c> until it has an answer without an error, or with one of <paramref name="errors"/>.
    /// </summary>
    public Task<JsonElement> AskAsync(string request, object? body = null, params IReadOnlyList<int> errors)
    {
        var operation = string.Join('.', request.Split('.').TakeWhile(static name => name.All(char.IsAsciiLetterUpper)));
        return RepeatAsync(operation, $"$JS.API.{request}", headers: "", body is null ? [] : JsonSerializer.SerializeToUtf8Bytes(body), errors);
    }

    /// <summary>Publishes a message under an id, so that it is stored once; returns its sequence.</summary>
    public async Task<ulong> PublishAsync(string subject, string id, byte[] payload) =>
        (await RepeatAsync("publish", subject, $"NATS/1.0\r\nNats-Msg-Id: {id}\r\n\r\n", payload, errors: [])).GetProperty("seq").GetUInt64();

    /// <summary>Publishes a message for each block of headers, all again and again until the last one is acknowledged or gets one of the errors.</summary>
    public Task PublishAsync(string subject, string[] headers, params IReadOnlyList<int> errors) => _surroundings.RepeatAsync("publish", subject, async () =>
        await AwaitAnswerAsync(isPublish: true, inbox =>
            [.. headers.SelectMany((block, place) => Operations.PublishWithHeaders(place < headers.Length - 1 ? subject : $"{subject} {inbox}", block, []))])
            is { } answer ? Read(answer, errors) : (default, "no answer"));

    /// <summary>Asks a consumer for messages once, and returns those that came before the end of the request, or of the connection.</summary>
    public async Task<IReadOnlyList<NatsMessage>> PullAsync(string stream, string consumer, Pull pull)
    {
        var (begun, interrupted) = (Stopwatch.GetTimestamp(), _interrupted.Task);
        var messages = new List<NatsMessage>();
        var inbox = _connection.Subscribe(UniqueName.Inbox());
        _connection.Publish($"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", pull.Encode(), inbox.Subject);
        while (messages.Count < pull.Batch && !interrupted.IsCompleted)
        {
            if (await inbox.NextOrNullAsync(Look) is { } message)
            {
                if (message.ReplyTo.Length > 0)
                {
                    messages.Add(message);
                }
                else if (!message.Headers.StartsWith("NATS/1.0 100", StringComparison.Ordinal))
                {
                    break;
                }
            }
            else if (_surroundings.Calm.Since(begun) > pull.Expires + Calm.AnswerLimit)
            {
                _surroundings.Find(Anomaly.LateAnswer, $"{pull} of {stream} has {messages.Count} messages and no end");
                break;
            }
            else if (Stopwatch.GetElapsedTime(begun) > pull.Expires + TryBudget)
            {
                // A server has died with the request.
                break;
            }
        }

        _connection.Unsubscribe(inbox);
        _surroundings.Tally.Add(pull.Name, _surroundings.Calm.Since(begun));
        return messages;
    }

    /// <summary>Sends a request once; null if no answer comes.</summary>
    public Task<NatsMessage?> TryAskAsync(string subject, byte[] payload) =>
        AwaitAnswerAsync(isPublish: false, inbox => Operations.Publish(subject, inbox, payload));

    /// <summary>Acknowledges a message; true once the server has confirmed the ack, false if the outcome is unknown.</summary>
    public async Task<bool> ConfirmAsync(NatsMessage message)
    {
        var begun = Stopwatch.GetTimestamp();
        var answer = await AwaitAnswerAsync(isPublish: false, inbox => Operations.Publish(message.ReplyTo, inbox, "+ACK"u8));
        if (answer is null && _surroundings.Calm.Since(begun) > Calm.AnswerLimit)
        {
            _surroundings.Find(Anomaly.LateAnswer, $"the ack {message.ReplyTo} is not confirmed");
        }

        _surroundings.Tally.Add("confirmed ack", _surroundings.Calm.Since(begun));
        return answer is { IsNoResponders: false };
    }

    /// <summary>Answers a message without waiting for anything.</summary>
    public void Answer(NatsMessage message, string text) => _connection.Publish(message.ReplyTo, Encoding.ASCII.GetBytes(text));

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private Task<JsonElement> RepeatAsync(string what, string subject, string headers, byte[] payload, IReadOnlyList<int> errors) =>
        _surroundings.RepeatAsync(what, subject, async () =>
        {
            var answer = await AwaitAnswerAsync(isPublish: !subject.StartsWith("$JS.", StringComparison.Ordinal), inbox => headers.Length == 0
                ? Operations.Publish(subject, inbox, payload)
                : Operations.PublishWithHeaders($"{subject} {inbox}", headers, payload));
            return answer is null ? (default, "no answer") : Read(answer, errors);
        });

    /// <summary>Sends something once and waits for the answer; null if that does not come, or the connection is lost.</summary>
    /// <remarks>A publish that a fault may have left in doubt is given up when the calm begins, so that its repeat must be answered in time.</remarks>
    private async Task<NatsMessage?> AwaitAnswerAsync(bool isPublish, Func<string, byte[]> encode)
    {
        await Task.Delay(_surroundings.Pace);
        var (begun, interrupted) = (Stopwatch.GetTimestamp(), _interrupted.Task);

        // Each request has an inbox of its own, as with simple clients: the subscription must not be later than the answer.
        var inbox = _connection.Subscribe(UniqueName.Inbox());
        _connection.Send(encode(inbox.Subject));
        NatsMessage? answer = null;
        while (answer is null && !interrupted.IsCompleted && _surroundings.Calm.Since(begun) <= Calm.AnswerLimit
            && Stopwatch.GetElapsedTime(begun) <= TryBudget && !(isPublish && _surroundings.LeavesInDoubt && _surroundings.Calm.HasBegunAfter(begun)))
        {
            answer = await inbox.NextOrNullAsync(Look);
        }

        _connection.Unsubscribe(inbox);
        return answer;
    }

    private static (JsonElement Answer, string? Problem) Read(NatsMessage answer, IReadOnlyList<int> errors)
    {
        if (answer.IsNoResponders)
        {
            return (default, "no responders");
        }

        var content = JsonElement.Parse(answer.Payload);
        return (content, content.TryGetProperty("error", out var error) && !errors.Contains(error.GetProperty("err_code").GetInt32()) ? $"{error}" : null);
    }
}

/// <summary>A request for messages, as clients make them.</summary>
internal sealed record Pull(string Name, int Batch, TimeSpan Expires, bool HasToWait = true)
{
    public static Pull Any(Random random) => random.Next(4) switch
    {
        0 => new("fetch", random.Next(2, 100), TimeSpan.FromSeconds(random.Next(1, 4))),
        1 => new("pull of one", 1, TimeSpan.FromSeconds(1)),
        2 => new("pull without waiting", random.Next(1, 50), TimeSpan.Zero, HasToWait: false),
        _ => new("pull of what is there", random.Next(1, 50), TimeSpan.FromSeconds(2), HasToWait: false),
    };

    public byte[] Encode() => Encoding.ASCII.GetBytes(string.Create(
        CultureInfo.InvariantCulture, $"{{\"batch\":{Batch},\"expires\":{Expires.Ticks * 100},\"no_wait\":{(HasToWait ? "false" : "true")}}}"));
}
