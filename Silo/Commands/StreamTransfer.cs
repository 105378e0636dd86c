using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Grains.Interfaces.Streams;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary>Takes backups of streams from a server, and restores them there, by the API of JetStream. Refusals are <see cref="IOException"/>s.</summary>
internal sealed class StreamTransfer(NatsConnection nats, TimeSpan? timeout)
{
    private const int ChunkBytes = 128 * 1024;

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A server answers the last chunk only when it has unpacked the whole backup.</summary>
    private static readonly TimeSpan UnpackTimeout = TimeSpan.FromHours(1);

    /// <summary>The version of the server if it is a nats-server; null for Bayou.</summary>
    public Version? NatsVersion => nats.ServerInfo is { } info && !info.GoVersion.StartsWith(".NET", StringComparison.Ordinal)
        && Version.TryParse(info.Version.Split('-', '+')[0], out var version) ? version : null;

    private TimeSpan Timeout => timeout ?? DefaultTimeout;

    public async Task<string[]> ListAsync(CancellationToken cancellation) =>
        [.. (await ReadPagesAsync("STREAM.NAMES", "streams", cancellation)).Select(static name => (string)name!)];

    public Task<JsonNode> AskAsync(string request, JsonNode? body, CancellationToken cancellation) =>
        RequestAsync($"$JS.API.{request}", body is null ? [] : Encoding.UTF8.GetBytes(body.ToJsonString()), Timeout, cancellation);

    /// <summary>Writes a backup to a file, and returns the stream's configuration and state.</summary>
    public async Task<JsonNode> SaveAsync(string stream, Stream backup, CancellationToken cancellation)
    {
        // An inbox of the connection shares a subscription with a wildcard, and a server waits two seconds for one without.
        var inbox = $"{nats.Opts.InboxPrefix}.{Nuid.NewNuid()}";
        await using var chunks = await nats.SubscribeCoreAsync<byte[]>(
            inbox, opts: new NatsSubOpts { StartUpTimeout = Timeout, IdleTimeout = Timeout }, cancellationToken: cancellation);
        var saved = await AskAsync($"STREAM.SNAPSHOT.{stream}", new JsonObject { ["deliver_subject"] = inbox, ["chunk_size"] = ChunkBytes }, cancellation);
        await foreach (var chunk in chunks.Msgs.ReadAllAsync(cancellation))
        {
            if (chunk.Data is not { Length: > 0 } bytes)
            {
                return chunk.Headers?.Code is null or 0 or 204 ? saved : throw new IOException($"the backup broke off: {chunk.Headers.MessageText}");
            }

            await backup.WriteAsync(bytes, cancellation);
            if (chunk.ReplyTo is { } ack)
            {
                await nats.PublishAsync(ack, cancellationToken: cancellation);
            }
        }

        throw new IOException("the backup broke off: no chunk came in time");
    }

    public async Task RestoreAsync(string stream, JsonNode config, JsonNode state, Stream backup, CancellationToken cancellation)
    {
        var begun = await AskAsync($"STREAM.RESTORE.{stream}", new JsonObject { ["config"] = config, ["state"] = state.DeepClone() }, cancellation);
        var chunk = new byte[Math.Min(ChunkBytes, nats.ServerInfo?.MaxPayload ?? ChunkBytes)];
        for (var length = 1; length > 0;)
        {
            length = await backup.ReadAsync(chunk, cancellation);
            await RequestAsync((string)begun["deliver_subject"]!, chunk[..length], length > 0 ? Timeout : timeout ?? UnpackTimeout, cancellation);
        }
    }

    /// <summary>Publishes the retained messages of MQTT again, which replaces each with one that nats-server reads.</summary>
    public async Task ConvertRetainedAsync(ulong messages, CancellationToken cancellation)
    {
        for (var (next, left) = (1UL, messages); left > 0; left--)
        {
            var request = new JsonObject { ["seq"] = next, ["next_by_subj"] = ">" };
            var message = (await AskAsync($"STREAM.MSG.GET.{ServerStreams.MqttRetained}", request, cancellation))["message"]!;
            var (subject, payload) = ((string)message["subject"]!, Convert.FromBase64String((string?)message["data"] ?? ""));
            next = (ulong)message["seq"]! + 1;
            if (RetainedForNatsServer.ToJson(subject, Convert.FromBase64String((string?)message["hdrs"] ?? ""), payload) is { } json)
            {
                await (json.Length > nats.ServerInfo?.MaxPayload
                    ? throw new IOException($"{subject} takes {json.Length} bytes in the form of nats-server: raise max_payload there")
                    : RequestAsync(subject, json, Timeout, cancellation));
            }
        }
    }

    private async Task<List<JsonNode>> ReadPagesAsync(string request, string field, CancellationToken cancellation)
    {
        List<JsonNode> items = [];
        while ((await AskAsync(request, new JsonObject { ["offset"] = items.Count }, cancellation))[field] is JsonArray { Count: > 0 } page)
        {
            items.AddRange(page.Select(static item => item!));
        }

        return items;
    }

    /// <summary>An answer without a body, as for a chunk, is an empty object.</summary>
    private async Task<JsonNode> RequestAsync(string subject, byte[] body, TimeSpan limit, CancellationToken cancellation)
    {
        try
        {
            var reply = await nats.RequestAsync<byte[], byte[]>(subject, body, replyOpts: new NatsSubOpts { Timeout = limit }, cancellationToken: cancellation);
            var answer = reply.Data switch
            {
                null or [] => new JsonObject(),
                [(byte)'{', ..] => JsonNode.Parse(reply.Data)!,
                _ => throw new IOException(Encoding.UTF8.GetString(reply.Data)),
            };
            return answer["error"] is { } error ? throw new IOException($"{nats.Opts.Url} refused: {error["description"]}") : answer;
        }
        catch (Exception exception) when (exception is NatsNoRespondersException or NatsNoReplyException)
        {
            throw new IOException($"JetStream of {nats.Opts.Url} does not answer on {subject}", exception);
        }
    }
}
