using System.Text;
using System.Text.Json;

namespace Bayou.TestKit.Nats;

/// <summary>A JetStream stream whose messages go once they are acknowledged, with one consumer.</summary>
public sealed class WorkQueue
{
    private const string Consumer = "worker";
    private static readonly TimeSpan AnswerBudget = TimeSpan.FromSeconds(1);

    private readonly NatsConnection _connection;

    private WorkQueue(NatsConnection connection) => _connection = connection;

    /// <summary>Name of the stream.</summary>
    public string Name { get; } = UniqueName.Next("jobs");

    public static async Task<WorkQueue> CreateAsync(NatsConnection connection, int replicas = 1)
    {
        var queue = new WorkQueue(connection);
        var name = queue.Name;
        await queue.AskAsync("STREAM.CREATE." + name, new { name, subjects = new[] { name }, num_replicas = replicas, retention = "workqueue" });
        var config = new { durable_name = Consumer, ack_policy = "explicit" };
        await queue.AskAsync($"CONSUMER.DURABLE.CREATE.{name}.{Consumer}", new { stream_name = name, config });
        return queue;
    }

    /// <summary>Publishes a message under an id until that is acknowledged; the sequence that it is said to have.</summary>
    public async Task<ulong> PublishAsync(string id)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        var inbox = _connection.Subscribe(UniqueName.Inbox());
        while (true)
        {
            _connection.Send(Operations.PublishWithHeaders($"{Name} {inbox.Subject}", $"NATS/1.0\r\nNats-Msg-Id: {id}\r\n\r\n", Encoding.UTF8.GetBytes(id)));
            if (await inbox.NextOrNullAsync(AnswerBudget) is { IsNoResponders: false } answer && Read(answer) is { } ack)
            {
                return ack.GetProperty("seq").GetUInt64();
            }

            await Task.Delay(50, timeout.Token);
        }
    }

    /// <summary>Takes the next message, acknowledges it, and waits until the stream is empty.</summary>
    public async Task EmptyAsync()
    {
        // It comes with the subject on which it was published, which is none of a request's.
        var inbox = _connection.Subscribe(UniqueName.Inbox());
        _connection.Publish($"$JS.API.CONSUMER.MSG.NEXT.{Name}.{Consumer}", "{\"batch\":1}"u8, inbox.Subject);
        var message = await inbox.NextAsync();
        await _connection.RequestAsync(message.ReplyTo, "+ACK"u8);
        while (true)
        {
            var info = await AskAsync("STREAM.INFO." + Name, request: null);
            if (info.GetProperty("state").GetProperty("messages").GetInt32() == 0)
            {
                return;
            }
        }
    }

    private Task<JsonElement> AskAsync(string subject, object? request) =>
        _connection.AskJetStreamAsync(subject, request is null ? "" : JsonSerializer.Serialize(request));

    /// <summary>Null for an error.</summary>
    private static JsonElement? Read(NatsMessage answer)
    {
        using var document = JsonDocument.Parse(answer.Payload);
        return document.RootElement.TryGetProperty("error", out _) ? null : document.RootElement.Clone();
    }
}
