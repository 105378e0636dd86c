using System.Text.Json.Nodes;

namespace Bayou.Fuzz.Answers;

/// <summary>A script's view of its pulls and deliveries, from the steps so far.</summary>
internal sealed class ClientState
{
    /// <summary>Messages that each open pull may still get, by its inbox.</summary>
    private readonly Dictionary<string, int> _pulls = new(StringComparer.Ordinal);

    /// <summary>The ack subject of the latest delivery of each unacknowledged message, by its consumer and sequence.</summary>
    private readonly SortedDictionary<string, string> _deliveries = new(StringComparer.Ordinal);

    /// <summary>Messages that are due again, or may be, and have not come yet.</summary>
    private readonly HashSet<string> _due = new(StringComparer.Ordinal);

    /// <summary>The last request that ends a consumer's deliveries, and those deliveries, which stay if it is refused.</summary>
    private (string Inbox, List<KeyValuePair<string, string>> Deliveries) _undo = ("", []);

    private int _subscriptionCount;

    public IReadOnlyList<string> Unacknowledged => [.. _deliveries.Values];

    public bool HasDue => _due.Count > 0;

    /// <summary>Whether a step can bring messages beside its answer.</summary>
    public bool IsListening => _pulls.Count + _subscriptionCount > 0;

    /// <summary>Whether a change of leader would go unnoticed. It ends pulls, and lets a message that was due wait for its <c>ack_wait</c> again.</summary>
    public bool IsAtRest => _pulls.Count + _due.Count == 0;

    public void OnSent(string inbox, Request request)
    {
        _subscriptionCount += request.Kind switch { RequestKind.Subscribe => 1, RequestKind.Unsubscribe => -1, _ => 0 };
        switch (request.Subject.Split('.'))
        {
            case [_, _, "CONSUMER", "MSG", "NEXT", ..]:
                // With a limit of bytes a status follows even a full batch.
                _pulls[inbox] = request.Body.Contains("max_bytes", StringComparison.Ordinal) ? int.MaxValue : (int)JsonNode.Parse(request.Body)!["batch"]!;
                break;
            case [_, _, "CONSUMER", "CREATE", _, var consumer] when request.Body.Contains("deliver_subject", StringComparison.Ordinal):
                _due.UnionWith(MessagesOf(consumer));
                break;
            case [_, _, "CONSUMER", "DELETE" or "RESET", _, var consumer]:
                var forgotten = _deliveries.Where(delivery => MessagesOf(consumer).Contains(delivery.Key)).ToList();
                forgotten.ForEach(delivery => _deliveries.Remove(delivery.Key));
                _undo = (inbox, forgotten);
                break;
            case [_, "ACK", ..] when request.Body != "+WPI":
                _deliveries.Remove(MessageOf(request.Subject));
                _due.UnionWith(request.Body == "-NAK" ? [MessageOf(request.Subject)] : []);
                break;
        }
    }

    public void OnAnswer(JsonObject answer)
    {
        var (inbox, reply) = ((string)answer["to"]!, (string?)answer["reply"]);
        if (reply is not null)
        {
            _deliveries[MessageOf(reply)] = reply;
            _due.Remove(MessageOf(reply));
        }

        if (inbox == _undo.Inbox && (answer["body"] as JsonObject)?["error"] is not null)
        {
            _undo.Deliveries.ForEach(delivery => _deliveries.TryAdd(delivery.Key, delivery.Value));
        }

        if (_pulls.Remove(inbox, out var rest) && reply is not null && rest > 1)
        {
            _pulls[inbox] = rest - 1;
        }
    }

    private static string MessageOf(string ackSubject) => ackSubject.Split('.') is [.., var consumer, _, var sequence, _, _, _]
        ? $"{consumer} {sequence}"
        : throw new FormatException(ackSubject);

    private List<string> MessagesOf(string consumer) => [.. _deliveries.Keys.Where(message => message.StartsWith($"{consumer} ", StringComparison.Ordinal))];
}
