using System.Text;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.Fuzz.Answers;

/// <summary>One script's connection to a server. Each step has an inbox, which stays open so that late and second answers show.</summary>
internal sealed class Conversation(NatsConnection connection) : IAsyncDisposable
{
    private readonly Channel<JsonObject> _answers = Channel.CreateUnbounded<JsonObject>();
    private readonly Dictionary<string, NatsSubscription> _subscriptions = new(StringComparer.Ordinal);
    private string? _inboxPrefix;

    public NatsConnection Connection => connection;

    /// <summary>Whether <see cref="NextAsync"/> has a message now.</summary>
    public bool HasAnswer => _answers.Reader.TryPeek(out _);

    public static string InboxOf(int step) => $"#{step:000}";

    /// <summary>Orders messages by their inboxes, between which no order is promised.</summary>
    public static JsonArray Sort(IEnumerable<JsonObject> answers) => new([.. answers.OrderBy(static answer => (string?)answer["to"], StringComparer.Ordinal)]);

    public async Task SendAsync(int step, Request request)
    {
        switch (request.Kind)
        {
            case RequestKind.Subscribe:
                _subscriptions[request.Subject] = Subscribe(request.Subject, request.Subject);
                break;
            case RequestKind.Unsubscribe:
                connection.Unsubscribe(_subscriptions[request.Subject]);
                break;
            default:
                var (inbox, body) = (Subscribe(NewInbox(), InboxOf(step)).Subject, Encoding.UTF8.GetBytes(request.Body));
                connection.Send(request.Headers.Length == 0
                    ? Operations.Publish(request.Subject, inbox, body)
                    : Operations.PublishWithHeaders($"{request.Subject} {inbox}", $"NATS/1.0\r\n{request.Headers}\r\n", body));
                return;
        }

        await connection.RoundTripAsync();
    }

    /// <summary>The next message of any inbox; null if none comes in time.</summary>
    public async Task<JsonObject?> NextAsync(TimeSpan timeout)
    {
        if (_answers.Reader.TryRead(out var answer) || timeout == TimeSpan.Zero)
        {
            return answer;
        }

        using var deadline = new CancellationTokenSource(timeout);
        try
        {
            return await _answers.Reader.ReadAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>A request that is no part of the script.</summary>
    public async Task<JsonNode> AskAsync(string operation) => JsonNode.Parse((await connection.RequestAsync(Request.Api + operation, [])).Payload)!;

    /// <summary>Deletes all streams, so that the next script finds an empty server.</summary>
    public async ValueTask DisposeAsync()
    {
        await using (connection)
        {
            foreach (var stream in (await AskAsync("STREAM.NAMES"))["streams"]?.AsArray() ?? [])
            {
                await AskAsync($"STREAM.DELETE.{stream}");
            }
        }
    }

    /// <summary>
    /// All inboxes lie below one wildcard, as those of clients do. Without it, a pull could reach another server before the news of its inbox, and would not
    /// count as waiting there for a moment.
    /// </summary>
    private string NewInbox()
    {
        if (_inboxPrefix is null)
        {
            _inboxPrefix = UniqueName.Inbox();
            connection.Subscribe($"{_inboxPrefix}.>", static _ => { });
        }

        return $"{_inboxPrefix}.{UniqueName.Inbox()}";
    }

    private NatsSubscription Subscribe(string subject, string name) =>
        connection.Subscribe(subject, message => _answers.Writer.TryWrite(Answer.Of(name, message)));
}
