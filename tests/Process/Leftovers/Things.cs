using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;

namespace Bayou.ProcessTests.Leftovers;

/// <summary>Each thing that clients can make, and how they end it. What is new in Bayou joins <see cref="All"/>.</summary>
internal sealed class Things(int port, int processes, Tenants tenants, NatsConnection system, NatsConnection nats, StanClient stan) : IAsyncDisposable
{
    /// <summary>A stream and a channel that stay, for what is made on them.</summary>
    private const string Stream = "STAYS";
    private const string Channel = "stays";

    private static readonly (string Subject, string Body)[] Requests =
    [
        ("INFO", ""), ("STREAM.NAMES", ""), ("STREAM.LIST", ""), ("STREAM.INFO." + Stream, ""), ("STREAM.INFO.UNKNOWN", ""),
        ("CONSUMER.NAMES." + Stream, ""), ("CONSUMER.LIST." + Stream, ""), ("CONSUMER.INFO." + Stream + ".unknown", ""),
        ("STREAM.MSG.GET." + Stream, """{"seq":1}"""), ("STREAM.PURGE." + Stream, """{"filter":"nothing"}"""),
    ];

    public static readonly (string Name, Func<Things, int, Task> MakeAndEnd)[] All =
    [
        ("connections", static (things, i) => things.ConnectAsync(isOrderly: i % 2 == 0)),
        ("subscriptions", static (things, _) => things.SubscribeAsync(queue: null)),
        ("members of queue groups", static (things, _) => things.SubscribeAsync(UniqueName.Next("queue"))),
        ("sessions", static (things, _) => things.OpenSessionAsync()),
        ("subscriptions to channels", static (things, _) => things.SubscribeToChannelAsync(durable: null, queue: null)),
        ("durables", static (things, _) => things.SubscribeToChannelAsync(UniqueName.Next("durable"), queue: null)),
        ("queue groups", static (things, i) => things.SubscribeToChannelAsync(i % 2 == 0 ? "durable" : null, UniqueName.Next("group"))),
        ("channels", static (things, _) => things.MakeChannelAsync()),
        ("streams", static (things, i) => things.MakeStreamAsync(isCopy: i % 10 == 0)),
        ("buckets", static (things, _) => things.MakeBucketAsync()),
        ("durable consumers", static (things, _) => things.ConsumeAsync(static name => $"\"durable_name\":\"{name}\"")),
        ("consumers in memory", static (things, _) => things.ConsumeAsync(static name => $"\"name\":\"{name}\",\"mem_storage\":true,\"num_replicas\":1")),
        ("consumers that expire",
            static (things, _) => things.ConsumeAsync(static name => $"\"name\":\"{name}\",\"inactive_threshold\":9000000000", isDeleted: false)),
        ("push consumers", static (things, _) => things.ReceiveAsync()),
        ("requests", static (things, i) => things.RequestAsync("$JS.API." + Requests[i % Requests.Length].Subject, Requests[i % Requests.Length].Body)),
        ("accounts", static (things, _) => things.MakeAccountAsync()),
    ];

    /// <summary>Things that take long, or differ little from one of <see cref="All"/>: only the long run makes these.</summary>
    public static readonly (string Name, Func<Things, int, Task> MakeAndEnd)[] Variants =
    [
        ("sessions that crash", static (things, _) => things.OpenSessionAsync(isClosed: false)),
        ("subscriptions by wildcard", static (things, _) => things.SubscribeToChannelAsync(durable: null, queue: null, "stays.*")),
        ("ordered consumers", static (things, _) => things.ReadInOrderAsync()),
        ("mirrors, updates, backups", static (things, _) => things.MakeMirrorAsync()),
    ];

    /// <summary>Connects, and makes what stays.</summary>
    public static async Task<Things> PrepareAsync(int port, int processes, Tenants tenants)
    {
        var nats = await tenants.ConnectAsync(port);
        var stan = await StanClient.ConnectAsync(nats);
        await nats.AskJetStreamAsync("STREAM.CREATE." + Stream, $$"""{"name":"{{Stream}}"}""");
        await nats.RequestAsync(Stream, "x"u8);
        await stan.PublishAsync(Channel, "x");
        await stan.PublishAsync(Channel + ".too", "x");
        return new Things(port, processes, tenants, await tenants.ConnectToSystemAsync(port), nats, stan);
    }

    public async ValueTask DisposeAsync()
    {
        await nats.DisposeAsync();
        await system.DisposeAsync();
    }

    private Task MakeAccountAsync() => tenants.MakeAndEndAsync(port, system, processes);

    private async Task ConnectAsync(bool isOrderly)
    {
        var connection = await tenants.ConnectAsync(port);
        var subject = UniqueName.Next("subject");
        var inbox = connection.Subscribe(subject);
        connection.Publish(subject, "x"u8);
        await inbox.NextAsync();
        await (isOrderly ? connection.DisposeAsync().AsTask() : connection.AbortAsync());
    }

    private async Task SubscribeAsync(string? queue)
    {
        var subscription = nats.Subscribe(UniqueName.Next("subject"), queue: queue);
        nats.Publish(subscription.Subject, "x"u8);
        await subscription.NextAsync();
        nats.Unsubscribe(subscription);
    }

    private async Task OpenSessionAsync(bool isClosed = true)
    {
        await using var connection = await tenants.ConnectAsync(port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync(Channel + ".too", "x");
        var subscription = await client.SubscribeAsync(Channel, static request => request.MaxInFlight = 1);
        await subscription.TakeAndAckAsync(1);
        if (isClosed)
        {
            await client.CloseAsync();
        }
    }

    private async Task SubscribeToChannelAsync(string? durable, string? queue, string channel = Channel)
    {
        var subscription = await stan.SubscribeAsync(
            channel, request => (request.DurableName, request.QGroup, request.MaxInFlight) = (durable ?? "", queue ?? "", 1));
        await subscription.TakeAndAckAsync(1);
        await subscription.UnsubscribeAsync();
        subscription.LeaveInbox();
    }

    private async Task MakeChannelAsync()
    {
        var channel = UniqueName.Next("brief.channel");
        var subscription = await stan.SubscribeAsync(channel);
        await stan.PublishAsync(channel, "x");
        await subscription.TakeAndAckAsync(1);
        await subscription.UnsubscribeAsync();
        subscription.LeaveInbox();
    }

    private async Task MakeStreamAsync(bool isCopy)
    {
        var (name, sources) = (UniqueName.Next("stream"), isCopy ? $$"""{"name":"{{Stream}}"}""" : "");
        await AskAsync("STREAM.CREATE." + name, $$"""{"name":"{{name}}","subjects":["{{name}}.>"],"sources":[{{sources}}]}""");
        await RequestAsync(name + ".a", "x");
        await AskAsync("STREAM.DELETE." + name, "");
    }

    private async Task MakeMirrorAsync()
    {
        var (name, chunks) = (UniqueName.Next("mirror"), nats.Subscribe(UniqueName.Inbox()));
        await AskAsync("STREAM.CREATE." + name, $$"""{"name":"{{name}}","mirror":{"name":"{{Stream}}"} }""");
        await AskAsync("STREAM.UPDATE." + name, $$"""{"name":"{{name}}","mirror":{"name":"{{Stream}}"},"max_msgs":5}""");
        await AskAsync("STREAM.SNAPSHOT." + name, $$"""{"deliver_subject":"{{chunks.Subject}}"}""");
        while (await chunks.NextAsync() is { Payload.Length: > 0 } chunk)
        {
            nats.Publish(chunk.ReplyTo, []);
        }

        nats.Unsubscribe(chunks);
        await AskAsync("STREAM.DELETE." + name, "");
    }

    /// <summary>As watchers and readers of objects do it. The consumer ends when its client is gone.</summary>
    private async Task ReadInOrderAsync()
    {
        var inbox = nats.Subscribe(UniqueName.Inbox());
        await AskAsync("CONSUMER.CREATE." + Stream, $$"""
            {"stream_name":"{{Stream}}","config":{"deliver_subject":"{{inbox.Subject}}","ack_policy":"none","mem_storage":true,"flow_control":true,
             "idle_heartbeat":5000000000,"max_deliver":1} }
            """);
        await inbox.NextAsync();
        nats.Unsubscribe(inbox);
    }

    private async Task MakeBucketAsync()
    {
        var name = UniqueName.Next("bucket");
        await AskAsync(
            "STREAM.CREATE.KV_" + name, $$"""{"name":"KV_{{name}}","subjects":["$KV.{{name}}.>"],"max_msgs_per_subject":1,"allow_direct":true}""");
        await RequestAsync($"$KV.{name}.key", "x");
        await nats.RequestAsync($"$JS.API.DIRECT.GET.KV_{name}.$KV.{name}.key", []);
        await AskAsync("STREAM.DELETE.KV_" + name, "");
    }

    /// <summary>A consumer whose messages are asked for.</summary>
    private async Task ConsumeAsync(Func<string, string> settings, bool isDeleted = true)
    {
        var name = UniqueName.Next("c");
        await AskAsync($"CONSUMER.CREATE.{Stream}.{name}", $$"""{"stream_name":"{{Stream}}","config":{"ack_policy":"explicit",{{settings(name)}} } }""");
        var inbox = nats.Subscribe(UniqueName.Inbox());
        nats.Publish($"$JS.API.CONSUMER.MSG.NEXT.{Stream}.{name}", "1"u8, inbox.Subject);
        await nats.RequestAsync((await inbox.NextAsync()).ReplyTo, "+ACK"u8);
        nats.Unsubscribe(inbox);
        if (isDeleted)
        {
            await AskAsync($"CONSUMER.DELETE.{Stream}.{name}", "");
        }
    }

    private async Task ReceiveAsync()
    {
        var (name, inbox) = (UniqueName.Next("c"), nats.Subscribe(UniqueName.Inbox()));
        await AskAsync(
            $"CONSUMER.CREATE.{Stream}.{name}",
            $$"""
            {"stream_name":"{{Stream}}","config":{"name":"{{name}}","deliver_subject":"{{inbox.Subject}}","ack_policy":"explicit","max_ack_pending":1} }
            """);
        nats.Publish((await inbox.NextAsync()).ReplyTo, "+ACK"u8);
        nats.Unsubscribe(inbox);
        await AskAsync($"CONSUMER.DELETE.{Stream}.{name}", "");
    }

    private Task<JsonElement> AskAsync(string request, string body) => nats.AskJetStreamAsync(request, body);

    private async Task RequestAsync(string subject, string body)
    {
        if ((await nats.RequestAsync(subject, Encoding.UTF8.GetBytes(body))).IsNoResponders)
        {
            throw new InvalidOperationException("No responders on " + subject);
        }
    }
}
