using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Chaos;

/// <summary>Publisher to streams, which passes on their answers.</summary>
internal sealed class StreamPublisher : IChaosPublisher
{
    private readonly NatsConnection _connection;
    private readonly string _inbox = UniqueName.Inbox();
    private readonly ConcurrentDictionary<string, TaskCompletionSource<NatsMessage>> _answers = new(StringComparer.Ordinal);
    private int _count;

    public StreamPublisher(NatsConnection connection)
    {
        _connection = connection;
        connection.Reconnected += () => Interrupted?.Invoke();
        connection.Subscribe(_inbox + ".*", answer =>
        {
            if (_answers.TryRemove(answer.Subject, out var asked))
            {
                asked.TrySetResult(answer);
            }
        });
    }

    public event Action? Interrupted;

    public NatsConnection Connection => _connection;

    public IEnumerable<Task<ulong?>> Publish(string channel, IReadOnlyList<byte[]> payloads)
    {
        using var burst = new MemoryStream();
        var answers = new List<Task<ulong?>>();
        foreach (var payload in payloads)
        {
            burst.Write(Encode(channel, headers: "", payload, out var answer));
            answers.Add(SequenceOfAsync(answer));
        }

        _connection.Send(burst.ToArray());
        return answers;
    }

    /// <summary>Publishes one message with headers; returns its sequence or the number of the error, or null if the outcome is unknown.</summary>
    public async Task<(ulong Sequence, int Error)?> PublishAsync(string subject, string headers, byte[] payload, TimeSpan timeout)
    {
        _connection.Send(Encode(subject, headers, payload, out var answer));
        return await answer.EndsWithinAsync(timeout) ? Read(await answer) : null;
    }

    public void Drop() => _connection.Drop();

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private static async Task<ulong?> SequenceOfAsync(Task<NatsMessage> answer) => Read(await answer) is { Error: 0 } stored ? stored.Sequence : null;

    private static (ulong Sequence, int Error)? Read(NatsMessage answer)
    {
        if (answer.IsNoResponders)
        {
            return null;
        }

        using var document = JsonDocument.Parse(answer.Payload);
        return StreamApi.ErrorOf(document) is { } error ? (0, error) : (document.RootElement.GetProperty("seq").GetUInt64(), 0);
    }

    private byte[] Encode(string subject, string headers, byte[] payload, out Task<NatsMessage> answer)
    {
        var replyTo = string.Create(CultureInfo.InvariantCulture, $"{_inbox}.{Interlocked.Increment(ref _count)}");
        answer = _answers.GetOrAdd(replyTo, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        // The message has a reply subject, which follows the other one.
        return headers.Length == 0 ? Operations.Publish(subject, replyTo, payload) : Operations.PublishWithHeaders($"{subject} {replyTo}", headers, payload);
    }
}
