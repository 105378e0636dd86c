using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Bayou.Fuzz.Runs;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.Fuzz.Retention;

/// <summary>Repeats requests until their outcome is known, and writes down each with its answer.</summary>
internal sealed class Client(NatsConnection connection, TimeSpan timeout)
{
    private static readonly TimeSpan Attempt = TimeSpan.FromSeconds(15);

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public NatsConnection Connection => connection;

    public List<string> Lines { get; } = [];

    public static bool IsGranted(JsonElement answer) => !answer.TryGetProperty("error", out _);

    public void Note(string line) => Lines.Add($"{_clock.Elapsed.TotalSeconds,7:0.00}  {line}");

    /// <summary>Waits until the connection is back after a restart: a request that is sent before is lost.</summary>
    public async Task AwaitConnectionAsync()
    {
        var echo = connection.Subscribe(UniqueName.Inbox());
        using var deadline = new CancellationTokenSource(timeout);
        do
        {
            connection.Publish(echo.Subject, []);
        }
        while (await echo.NextOrNullAsync(TimeSpan.FromMilliseconds(200)) is null && !deadline.IsCancellationRequested);
        connection.Unsubscribe(echo);
    }

    /// <summary>A request that changes something; the answer may be a refusal.</summary>
    public async Task<JsonElement> AskAsync(string operation, object? body = null)
    {
        var json = body is null ? "" : JsonSerializer.Serialize(body);
        var answer = await InsistAsync("$JS.API." + operation, json);
        Note($"{operation} {json.Replace("\\u003E", ">", StringComparison.Ordinal)}{(IsGranted(answer) ? "" : $" -> {answer.GetProperty("error")}")}");
        return answer;
    }

    /// <summary>A request that the server has no reason to refuse.</summary>
    public async Task RequireAsync(string operation, object? body = null)
    {
        if (await AskAsync(operation, body) is var answer && !IsGranted(answer))
        {
            throw new FindingException(new($"a valid request is refused: {answer.GetProperty("error").GetProperty("description")}", Lines[^1]));
        }
    }

    /// <summary>The subjects of the messages in a stream.</summary>
    public async Task<HashSet<string>> ListAsync(string stream)
    {
        var answer = await InsistAsync("$JS.API.STREAM.INFO." + stream, """{"subjects_filter":">"}""");
        return !IsGranted(answer) ? throw new FindingException(new("a stream is gone", $"{stream}: {answer}"))
            : answer.GetProperty("state").TryGetProperty("subjects", out var subjects) ? [.. subjects.EnumerateObject().Select(static subject => subject.Name)]
            : [];
    }

    public async Task<JsonElement> InsistAsync(string subject, string body, string headers = "")
    {
        using var deadline = new CancellationTokenSource(timeout);
        while (true)
        {
            var answer = await TryAsync(subject, Encoding.UTF8.GetBytes(body), headers);
            if (answer is { Headers: "" } && JsonElement.Parse(answer.Payload) is var json
                && (IsGranted(json) || json.GetProperty("error").GetProperty("code").GetInt32() != 503))
            {
                return json;
            }

            if (deadline.IsCancellationRequested)
            {
                throw new FindingException(new("a request is not served", $"{subject} {body} -> {answer?.Headers}{answer?.Text}") { IsFatal = true });
            }

            await Task.Delay(100);
        }
    }

    /// <summary>Asks once; null if no answer comes.</summary>
    public async Task<NatsMessage?> TryAsync(string subject, byte[] body, string headers = "")
    {
        var inbox = connection.Subscribe(UniqueName.Inbox());
        connection.Send(headers.Length == 0
            ? Operations.Publish(subject, inbox.Subject, body)
            : Operations.PublishWithHeaders($"{subject} {inbox.Subject}", $"NATS/1.0\r\n{headers}\r\n", body));
        var answer = await inbox.NextOrNullAsync(Attempt);
        connection.Unsubscribe(inbox);
        return answer;
    }

    /// <summary>Backs a stream up, deletes it and restores it. False if the backup broke off, which leaves the stream as it is.</summary>
    public async Task<bool> RestoreAsync(string stream)
    {
        var inbox = connection.Subscribe(UniqueName.Inbox());
        var snapshot = await AskAsync("STREAM.SNAPSHOT." + stream, new { deliver_subject = inbox.Subject });
        List<byte> backup = [];
        var chunk = IsGranted(snapshot) ? await inbox.NextOrNullAsync(timeout) : null;
        for (; chunk is { Payload.Length: > 0 }; chunk = await inbox.NextOrNullAsync(timeout))
        {
            backup.AddRange(chunk.Payload);
            connection.Publish(chunk.ReplyTo, []);
        }

        connection.Unsubscribe(inbox);
        if (chunk?.Headers.StartsWith("NATS/1.0 204", StringComparison.Ordinal) != true)
        {
            return false;
        }

        // A change of leaders may break off a restore too.
        var request = JsonSerializer.Serialize(new { config = snapshot.GetProperty("config"), state = snapshot.GetProperty("state") });
        for (var attempt = 0; attempt < 3; attempt++)
        {
            await AskAsync("STREAM.DELETE." + stream);
            if ((await InsistAsync("$JS.API.STREAM.RESTORE." + stream, request)).TryGetProperty("deliver_subject", out var upload))
            {
                await TryAsync(upload.GetString()!, [.. backup]);
                var answer = await TryAsync(upload.GetString()!, []);
                var isDone = answer is { Headers: "" } && IsGranted(JsonElement.Parse(answer.Payload));
                Note($"STREAM.RESTORE.{stream} from that backup{(isDone ? "" : $" -> {answer?.Text ?? "nothing"}")}");
                if (isDone)
                {
                    return true;
                }
            }
        }

        throw new FindingException(new("a stream cannot be restored", Lines[^1]));
    }
}
