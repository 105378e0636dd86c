using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Requests of the tests of the takeover to a server, be it nats-server or Bayou.</summary>
internal static class Client
{
    public static Task<JsonElement> CreateStreamAsync(this NatsConnection client, string name, string settings = "") =>
        client.AskJetStreamAsync($"STREAM.CREATE.{name}", $$"""{"name":"{{name}}","subjects":["{{name}}.>"]{{settings}} }""");

    public static Task<JsonElement> CreateConsumerAsync(this NatsConnection client, string stream, string name, string settings = "") =>
        client.AskJetStreamAsync(
            $"CONSUMER.DURABLE.CREATE.{stream}.{name}",
            $$"""{"stream_name":"{{stream}}","config":{"durable_name":"{{name}}","ack_wait":3600000000000{{settings}} } }""");

    /// <summary>Publishes, and returns the answer of the stream.</summary>
    public static async Task<JsonElement> StoreAsync(this NatsConnection client, string subject, string payload, string header = "")
    {
        var inbox = client.Subscribe(UniqueName.Inbox());
        var headers = header.Length > 0 ? $"NATS/1.0\r\n{header}\r\n\r\n" : "";
        client.Send(headers.Length == 0 ? Operations.Publish(subject, inbox.Subject, Encoding.UTF8.GetBytes(payload))
            : Encoding.UTF8.GetBytes($"HPUB {subject} {inbox.Subject} {headers.Length} {headers.Length + payload.Length}\r\n{headers}{payload}\r\n"));
        var answer = await inbox.NextAsync();
        client.Unsubscribe(inbox);
        return JsonElement.Parse(answer.Payload);
    }

    /// <summary>Pulls the messages that a consumer has at once, up to a number.</summary>
    public static async Task<List<NatsMessage>> PullAsync(this NatsConnection client, string stream, string consumer, int count)
    {
        var (inbox, messages) = (client.Subscribe(UniqueName.Inbox()), new List<NatsMessage>());
        client.Publish($"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", Encoding.UTF8.GetBytes($$"""{"batch":{{count}},"no_wait":true}"""), inbox.Subject);
        while (messages.Count < count && await NextAsync() is { ReplyTo.Length: > 0 } message)
        {
            messages.Add(message);
        }

        client.Unsubscribe(inbox);
        if (messages.Count < count)
        {
            // This makes nats-server drop a pull that it has left open. If 2.9 meets one with a nak's message in hand, it sends its last message in its place.
            await client.AskJetStreamAsync($"CONSUMER.INFO.{stream}.{consumer}");
        }

        return messages;

        // nats-server before 2.11 leaves such a pull unanswered if it has counted deleted messages as pending. Its answers come after any delivery.
        async Task<NatsMessage?> NextAsync()
        {
            if (await inbox.NextOrNullAsync(Timeouts.Silence) is { } message)
            {
                return message;
            }

            // Any other server may just be slow.
            await client.AskJetStreamAsync($"CONSUMER.INFO.{stream}.{consumer}");
            return await inbox.NextOrNullAsync(await client.IsCurrentAsync() ? Timeouts.Long : Timeouts.Silence);
        }
    }

    /// <summary>Whether the server is Bayou, or nats-server from 2.11 on: they name the level of their API.</summary>
    public static async Task<bool> IsCurrentAsync(this NatsConnection client) =>
        (await client.AskJetStreamAsync("INFO")).GetProperty("api").Number("level") > 0;

    /// <summary>Sends an ack of any kind, and waits until the server has it.</summary>
    public static Task AnswerAsync(this NatsConnection client, NatsMessage delivery, string answer) =>
        client.RequestAsync(delivery.ReplyTo, Encoding.ASCII.GetBytes(answer));

    public static async Task<JsonElement> StateOfAsync(this NatsConnection client, string stream) =>
        (await client.AskJetStreamAsync($"STREAM.INFO.{stream}")).GetProperty("state");

    public static long Number(this JsonElement owner, string name) => owner.TryGetProperty(name, out var value) ? value.GetInt64() : 0;

    /// <summary>The answer to a request; null if there is none soon, as in a cluster that is electing its leaders.</summary>
    public static async Task<JsonElement?> TryAsync(this NatsConnection client, string subject, string body = "")
    {
        var inbox = client.Subscribe(UniqueName.Inbox());
        client.Publish(subject, Encoding.UTF8.GetBytes(body), inbox.Subject);
        var answer = await inbox.NextOrNullAsync(TimeSpan.FromSeconds(3));
        client.Unsubscribe(inbox);
        return answer is { IsNoResponders: false } ? JsonElement.Parse(answer.Payload) : null;
    }
}
