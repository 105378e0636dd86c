using System.Text.Json;
using Bayou.Fuzz.Runs;
using Bayou.TestKit.Nats;

namespace Bayou.Fuzz.Requests;

/// <summary>A request that was sent, and its answers so far.</summary>
internal sealed class Exchange(Request request, NatsConnection connection)
{
    private readonly TaskCompletionSource<NatsMessage> _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile NatsMessage? _second;

    public Request Request => request;

    public NatsConnection Connection => connection;

    public Task<NatsMessage> Answer => _first.Task;

    /// <summary>The answer if it is JSON and no error.</summary>
    public JsonElement? Result => Json is { ValueKind: JsonValueKind.Object } json && !json.TryGetProperty("error", out _) ? json : null;

    /// <summary>Whether the answer tells the client to try again.</summary>
    public bool IsPutOff => Answer.IsCompleted && (Answer.Result.IsNoResponders || Answer.Result.Text.Contains("\"err_code\":10008", StringComparison.Ordinal));

    public bool IsPublish => request.Subject[0] is not ('$' or '_');

    /// <summary>The request without its names.</summary>
    public string Operation => !IsPublish
        ? string.Join('.', request.Subject.Split('.')
            .TakeWhile(static (token, place) => place < 2 || (token.Length is > 2 and < 10 && token.All(char.IsAsciiLetterUpper))))
        : "a publish";

    private JsonElement? Json
    {
        get
        {
            try
            {
                return Answer.IsCompleted ? JsonElement.Parse(Answer.Result.Payload) : null;
            }
            catch (JsonException)
            {
                return null;
            }
        }
    }

    public void Take(NatsMessage message)
    {
        if (!_first.TrySetResult(message))
        {
            _second ??= message;
        }
    }

    /// <summary>The fault of the answers that have come; null if there is none.</summary>
    public Finding? Judge() => request.Answers switch
    {
        Answers.Json or Answers.One when _second is { } second => new($"two answers to {Operation}", $"{this}\n   and {Show(second)}"),
        Answers.Json when Answer is { IsCompleted: true, Result.Headers: "" } && Json is null => new($"an answer to {Operation} is no JSON", ToString()),
        _ => null,
    };

    public override string ToString() => $"{request}\n   -> {(Answer.IsCompleted ? Show(Answer.Result) : "nothing")}";

    private static string Show(NatsMessage answer)
    {
        var text = answer.Headers + answer.Text;
        text = text[Math.Max(0, text.IndexOf("\"error\":", StringComparison.Ordinal))..];
        return Finding.Show(text[..Math.Min(text.Length, text.StartsWith("{\"type\"", StringComparison.Ordinal) ? 70 : 200)]);
    }
}
