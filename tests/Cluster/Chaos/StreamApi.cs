using System.Net;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Chaos;

/// <summary>Requests to JetStream, of Bayou or nats-server. A stream stores messages published under its own name, and under one token behind it.</summary>
internal static class StreamApi
{
    private const int StreamNotFound = 10059;
    private const int MessageNotFound = 10037;

    /// <summary>Number of messages in one request.</summary>
    private const int ReadAhead = 100;

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <param name="connection">To any server.</param>
    /// <param name="name">Of the stream.</param>
    /// <param name="replicas">How many there are to be.</param>
    /// <param name="history">Messages that stay of each subject; -1 for all.</param>
    public static async Task CreateAsync(NatsConnection connection, string name, int replicas, int history = -1)
    {
        var stream = new
        {
            name,
            subjects = new[] { name, name + ".*" },
            num_replicas = replicas,
            storage = "file",
            max_msgs_per_subject = history,
        };
        using var _ = await AskAsync(connection, "STREAM.CREATE." + name, stream);
    }

    /// <summary>Repeats a request until the answer is no error: after a start it takes a while until there is a leader.</summary>
    public static async Task<JsonDocument> AskAsync(NatsConnection connection, string subject, object? request)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        var refusal = "none";
        for (; !timeout.IsCancellationRequested; await Task.Delay(Pause))
        {
            if (await TryAskAsync(connection, subject, request) is { } answer)
            {
                if (ErrorOf(answer) is null or StreamNotFound)
                {
                    return answer;
                }

                refusal = answer.RootElement.ToString();
                answer.Dispose();
            }
        }

        throw new TimeoutException($"{subject} has not succeeded. Its last refusal: {refusal}");
    }

    /// <summary>Sends a request once; null if no answer comes in time.</summary>
    public static async Task<JsonDocument?> TryAskAsync(NatsConnection connection, string subject, object? request, TimeSpan? deadline = null)
    {
        try
        {
            var body = request is null ? [] : JsonSerializer.SerializeToUtf8Bytes(request);
            var answer = await connection.RequestAsync("$JS.API." + subject, body, deadline ?? Deadline);
            return answer.IsNoResponders ? null : JsonDocument.Parse(answer.Payload);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Asks a leader to hand over to a server. Before 2.11, nats-server refuses a request that names one, and is then asked without.</summary>
    public static async Task StepDownAsync(NatsConnection connection, string subject, string preferred)
    {
        using var answer = await TryAskAsync(connection, subject, new { placement = new { preferred } });
        using var plain = answer is not null && ErrorOf(answer) is not null ? await TryAskAsync(connection, subject, request: null) : null;
    }

    /// <summary>Newest message of a subject, with the sequence 0 for none; null without an answer.</summary>
    public static async Task<(ulong Sequence, byte[] Payload)?> ReadLastAsync(NatsConnection connection, string stream, string subject)
    {
        using var answer = await TryAskAsync(connection, "STREAM.MSG.GET." + stream, new { last_by_subj = subject });
        return answer is null ? null : MessageIn(answer);
    }

    /// <summary>Reads every message of a stream, in order; none if the stream is gone.</summary>
    public static async Task ReplayAsync(IPEndPoint server, string stream, Action<ulong, ReadOnlyMemory<byte>> onMessage)
    {
        await using var connection = await NatsConnection.ConnectAsync([server]);
        using var info = await AskAsync(connection, "STREAM.INFO." + stream, request: null);
        if (ErrorOf(info) is not null)
        {
            return;
        }

        var state = info.RootElement.GetProperty("state");
        var last = state.GetProperty("last_seq").GetUInt64();
        for (var first = state.GetProperty("first_seq").GetUInt64(); first <= last; first += ReadAhead)
        {
            var count = (int)Math.Min(ReadAhead, last - first + 1);
            foreach (var (sequence, payload) in await Task.WhenAll(Enumerable.Range(0, count).Select(i => ReadAsync(connection, stream, first + (ulong)i))))
            {
                if (sequence > 0)
                {
                    onMessage(sequence, payload);
                }
            }
        }
    }

    /// <summary>Number of the error in an answer; null for none.</summary>
    public static int? ErrorOf(JsonDocument answer) =>
        answer.RootElement.TryGetProperty("error", out var error) ? error.GetProperty("err_code").GetInt32() : null;

    private static async Task<(ulong Sequence, byte[] Payload)> ReadAsync(NatsConnection connection, string stream, ulong sequence)
    {
        // The answers to a hundred requests may be megabytes, and share one connection.
        using var answer = await TryAskAsync(connection, "STREAM.MSG.GET." + stream, new { seq = sequence }, Timeouts.Long);
        return (answer is null ? null : MessageIn(answer)) ?? throw new TimeoutException($"Nobody shows {sequence} of {stream}.");
    }

    private static (ulong Sequence, byte[] Payload)? MessageIn(JsonDocument answer) =>
        answer.RootElement.TryGetProperty("message", out var message)
            ? (message.GetProperty("seq").GetUInt64(), message.TryGetProperty("data", out var data) ? data.GetBytesFromBase64() : [])
            : ErrorOf(answer) == MessageNotFound ? (0, []) : null;
}
