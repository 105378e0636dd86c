using System.Globalization;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>A JetStream client that can send any bytes. Texts stand for their Latin-1 bytes.</summary>
internal sealed class StreamClient(NatsConnection connection) : IAsyncDisposable
{
    public NatsConnection Connection => connection;

    public static async Task<StreamClient> ConnectAsync(ServerProcess server) => new(await NatsConnection.ConnectAsync(server.Port));

    /// <summary>Creates a stream on the subjects below its name.</summary>
    public Task CreateAsync(string name, string settings = "") =>
        connection.AskJetStreamAsync($"STREAM.CREATE.{name}", $$"""{ {{settings}}"name":"{{name}}","subjects":["{{name}}.>"]}""");

    /// <summary>Creates or updates a stream without subjects.</summary>
    public Task<JsonElement> PutCopyAsync(string name, string settings, string verb = "CREATE") =>
        connection.AskJetStreamAsync($"STREAM.{verb}.{name}", $$"""{ {{settings}}"name":"{{name}}"}""");

    public Task PutConsumerAsync(string stream, string settings = "", string acks = "explicit") => connection.AskJetStreamAsync(
        $"CONSUMER.DURABLE.CREATE.{stream}.c", $$$"""{"stream_name":"{{{stream}}}","config":{ {{{settings}}}"durable_name":"c","ack_policy":"{{{acks}}}"}}""");

    /// <summary>Creates or changes the consumer as one that a mirror or source can read by.</summary>
    public Task PutCopierAsync(string stream, string settings = "") =>
        PutConsumerAsync(stream, settings + "\"deliver_subject\":\"unused\",\"flow_control\":true,\"idle_heartbeat\":1000000000,", "flow_control");

    /// <summary>Takes a backup of a stream, and returns the way to put it in the stream's place.</summary>
    public async Task<Func<Task>> SaveAsync(string stream)
    {
        var (inbox, chunks) = (connection.Subscribe(UniqueName.Inbox()), new List<byte[]>());
        var saved = await connection.AskJetStreamAsync($"STREAM.SNAPSHOT.{stream}", $$"""{"deliver_subject":"{{inbox.Subject}}"}""");
        for (var chunk = await inbox.NextAsync(); chunk.Payload.Length > 0; chunk = await inbox.NextAsync())
        {
            chunks.Add(chunk.Payload);
            if (chunk.ReplyTo.Length > 0)
            {
                connection.Publish(chunk.ReplyTo, []);
            }
        }

        return async () =>
        {
            await connection.AskJetStreamAsync($"STREAM.DELETE.{stream}");
            var begun = await connection.AskJetStreamAsync(
                $"STREAM.RESTORE.{stream}", $$"""{"config":{{saved.GetProperty("config")}},"state":{{saved.GetProperty("state")}} }""");
            foreach (var chunk in chunks.Append([]))
            {
                var answer = await connection.RequestAsync(begun.GetProperty("deliver_subject").GetString()!, chunk);
                Assert.DoesNotContain("\"error\"", answer.Text, StringComparison.Ordinal);
            }
        };
    }

    /// <summary>Publishes with a header block, and returns the ack.</summary>
    public async Task<JsonElement> PublishAsync(string subject, string payload, string block = "")
    {
        var acks = connection.Subscribe($"_INBOX.{Guid.NewGuid():N}");
        Send(subject, payload, block, acks.Subject);
        var ack = await acks.NextAsync();
        connection.Unsubscribe(acks);
        return JsonElement.Parse(ack.Payload);
    }

    public void Send(string subject, string payload, string block = "", string replyTo = "") => connection.Send(Encoding.Latin1.GetBytes(block.Length == 0
        ? string.Create(CultureInfo.InvariantCulture, $"PUB {subject} {replyTo} {payload.Length}\r\n{payload}\r\n")
        : string.Create(CultureInfo.InvariantCulture, $"HPUB {subject} {replyTo} {block.Length} {block.Length + payload.Length}\r\n{block}{payload}\r\n")));

    /// <summary>Pulls one message. It comes under its own subject, so it needs an inbox of its own.</summary>
    public Task<NatsMessage> PullAsync(string stream)
    {
        var inbox = connection.Subscribe($"_INBOX.{Guid.NewGuid():N}");
        connection.Publish($"$JS.API.CONSUMER.MSG.NEXT.{stream}.c", "1"u8, inbox.Subject);
        return inbox.NextAsync();
    }

    /// <summary>The payloads and the header blocks of all messages.</summary>
    public async Task<List<(string Payload, string Headers)>> ReadAsync(string stream)
    {
        var messages = new List<(string, string)>();
        for (var next = 1UL; ;)
        {
            var request = Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $$"""{"seq":{{next}},"next_by_subj":">"}"""));
            var answer = await connection.RequestAsync($"$JS.API.STREAM.MSG.GET.{stream}", request);
            if (!JsonElement.Parse(answer.Payload).TryGetProperty("message", out var message))
            {
                return messages;
            }

            messages.Add((Text(message, "data"), Text(message, "hdrs")));
            next = message.GetProperty("seq").GetUInt64() + 1;
        }

        static string Text(JsonElement message, string name) =>
            message.TryGetProperty(name, out var bytes) ? Encoding.Latin1.GetString(bytes.GetBytesFromBase64()) : "";
    }

    /// <summary>Waits until a stream has just these payloads. Nothing tells a client that a copy or a removal is done.</summary>
    public async Task ExpectAsync(string stream, string payloads)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        string found;
        while ((found = string.Join(' ', (await ReadAsync(stream)).Select(static message => message.Payload))) != payloads && !timeout.IsCancellationRequested)
        {
            await Task.Delay(20, TestContext.Current.CancellationToken);
        }

        Assert.Equal(payloads, found);
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
