using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Backups;

/// <summary>
/// One of each thing that clients of an account can make, and everything that the server says of them. What is new in Bayou joins <see cref="Things"/>, with
/// all of its settings, and is compared from then on.
/// </summary>
internal sealed class Inventory(NatsConnection connection, string user)
{
    /// <summary>Requests to JetStream, and messages, which may have headers. Each is answered without an error.</summary>
    private static readonly (string Subject, string Body, string Headers)[] Things =
    [
        Ask("STREAM.CREATE.ORDERS", """
            {"name":"ORDERS","description":"All orders","subjects":["orders.*.*","returns"],"max_consumers":9,"max_msgs":1000,"max_bytes":1000000,
             "max_age":86400000000000,"max_msgs_per_subject":50,"max_msg_size":9999,"discard":"new","discard_new_per_subject":true,
             "duplicate_window":3600000000000,"first_seq":100,"allow_direct":true,"allow_rollup_hdrs":true,"metadata":{"team":"shop"},
             "republish":{"src":"orders.*.*","dest":"seen.{{wildcard(1)}}"},
             "consumer_limits":{"inactive_threshold":3600000000000,"max_ack_pending":500}}
            """),
        ("orders.eu.1", "one", "Nats-Msg-Id: 1"), ("orders.us.2", "two", "Kind: second"), ("orders.eu.3", "", ""),
        ("returns", "four", ""), ("orders.us.5", "five", ""),
        Ask("STREAM.MSG.DELETE.ORDERS", """{"seq":102}"""),
        Ask("STREAM.PURGE.ORDERS", """{"filter":"orders.eu.1"}"""),
        Ask("CONSUMER.DURABLE.CREATE.ORDERS.pull", """
            {"stream_name":"ORDERS","config":{"durable_name":"pull","description":"Reads","deliver_policy":"all","ack_policy":"explicit",
             "ack_wait":3600000000000,"max_deliver":7,"backoff":[3600000000000,7200000000000],"filter_subjects":["orders.us.*","returns"],
             "replay_policy":"instant","sample_freq":"30%","max_waiting":9,"max_ack_pending":99,"headers_only":true,"max_batch":5,
             "max_expires":60000000000,"max_bytes":10000,"inactive_threshold":3600000000000,"metadata":{"team":"shop"}}}
            """),
        Ask("CONSUMER.DURABLE.CREATE.ORDERS.push", """
            {"stream_name":"ORDERS","config":{"durable_name":"push","deliver_subject":"here","deliver_policy":"by_start_sequence","opt_start_seq":103,
             "ack_policy":"all","replay_policy":"original","rate_limit_bps":8000,"idle_heartbeat":5000000000,"flow_control":true}}
            """),
        Ask("STREAM.CREATE.COPY", """{"name":"COPY","mirror":{"name":"ORDERS"},"mirror_direct":true}"""),
        Ask("STREAM.CREATE.GATHERED", """
            {"name":"GATHERED","subjects":["own"],"sources":[{"name":"ORDERS","subject_transforms":[{"src":"orders.us.*","dest":"us.{{wildcard(1)}}"}]}],
             "subject_transform":{"src":"own","dest":"mine"}}
            """),
        ("own", "of its own", ""),
        Ask("STREAM.CREATE.JOBS", """{"name":"JOBS","subjects":["jobs"],"retention":"workqueue"}"""),
        ("jobs", "1", ""), ("jobs", "2", ""), ("jobs", "3", ""), ("jobs", "4", ""),
        Ask("CONSUMER.DURABLE.CREATE.JOBS.worker", """
            {"stream_name":"JOBS","config":{"durable_name":"worker","ack_policy":"explicit","ack_wait":3600000000000}}
            """),
        Ask("STREAM.CREATE.NEWS", """{"name":"NEWS","subjects":["news"],"retention":"interest"}"""),
        Ask("CONSUMER.DURABLE.CREATE.NEWS.reader", """{"stream_name":"NEWS","config":{"durable_name":"reader","ack_policy":"explicit"}}"""),
        ("news", "a", ""), ("news", "b", ""),
        Ask("STREAM.CREATE.EMPTIED", """{"name":"EMPTIED","subjects":["emptied"],"duplicate_window":3600000000000}"""),
        ("emptied", "", "Nats-Msg-Id: gone"), ("emptied", "", ""),
        Ask("STREAM.PURGE.EMPTIED", ""),
        Ask("STREAM.CREATE.ARCHIVE", """{"name":"ARCHIVE","subjects":["archive"]}"""),
        ("archive", "kept", ""),
        Ask("STREAM.UPDATE.ARCHIVE", """{"name":"ARCHIVE","subjects":["archive"],"sealed":true}"""),
        Ask("STREAM.CREATE.KV_config", """
            {"name":"KV_config","subjects":["$KV.config.>"],"max_msgs_per_subject":2,"discard":"new","deny_delete":true,"allow_rollup_hdrs":true,
             "allow_direct":true}
            """),
        ("$KV.config.colour", "red", ""), ("$KV.config.colour", "green", ""), ("$KV.config.colour", "blue", ""), ("$KV.config.size", "9", ""),
        ("$KV.config.size", "", "KV-Operation: PURGE\r\nNats-Rollup: sub"),
        Ask("CONSUMER.DURABLE.CREATE.KV_config.group", """
            {"stream_name":"KV_config","config":{"durable_name":"group","deliver_subject":"there","deliver_group":"all","deliver_policy":"last_per_subject",
             "filter_subject":"$KV.config.>","ack_policy":"none","replay_policy":"instant"}}
            """),
        Ask("STREAM.CREATE.OBJ_files", """
            {"name":"OBJ_files","subjects":["$O.files.C.>","$O.files.M.>"],"discard":"new","allow_rollup_hdrs":true,"allow_direct":true}
            """),
        ("$O.files.C.1", "content", ""), ("$O.files.M.Zg==", """{"name":"f","bucket":"files","nuid":"1","size":7,"chunks":1}""", "Nats-Rollup: sub"),
        Ask("STREAM.CREATE.both", """{"name":"both","subjects":["both.worlds"],"metadata":{"bayou.stan":"on"}}"""),
        ("both.worlds", "hello", ""),
    ];

    /// <summary>Fields that say how things are at the moment, or who was asked.</summary>
    private static readonly string[] Passing = ["ts", "cluster", "last_active", "active", "leader", "silo", "group", "rate"];

    /// <summary>Makes everything, and uses it. A consumer may be left with a message in hand, of which the backup of a single stream knows nothing.</summary>
    public async Task MakeAsync(bool hasPending = true)
    {
        await MakeChannelAsync();
        foreach (var (subject, body, headers) in Things)
        {
            await AskAsync(subject, body, headers);
        }

        await TakeAsync("JOBS", "worker", count: hasPending ? 3 : 2, acknowledged: 2);
        await TakeAsync("ORDERS", "pull", count: 1, acknowledged: 1);
        await ReachAsync("COPY", messages: 3);
        await ReachAsync("GATHERED", messages: 2);
    }

    /// <summary>Everything that there is, as the server describes it.</summary>
    public async Task<string> DescribeAsync()
    {
        var text = new StringBuilder();
        foreach (var stream in await ListStreamsAsync())
        {
            var info = await AskAsync("$JS.API.STREAM.INFO." + stream, """{"deleted_details":true,"subjects_filter":">"}""");
            var state = info["state"]!;
            text.AppendLine(CultureInfo.InvariantCulture, $"{user} {stream} {Lasting(info)}");
            for (var sequence = (ulong)state["first_seq"]!; sequence <= (ulong)state["last_seq"]!; sequence++)
            {
                text.AppendLine((await RequestAsync("$JS.API.STREAM.MSG.GET." + stream, $$"""{"seq":{{sequence}}}""", ""))["message"]?.ToJsonString());
            }

            foreach (var consumer in (await AskAsync("$JS.API.CONSUMER.LIST." + stream, ""))["consumers"]!.AsArray())
            {
                text.AppendLine(Lasting(consumer!));
            }
        }

        return text.ToString();
    }

    /// <summary>Saves every stream as <c>nats account backup</c> does: what the restore asks for, and the chunks.</summary>
    public async Task<List<(JsonNode Request, List<byte[]> Chunks)>> SaveStreamsAsync()
    {
        var saved = new List<(JsonNode Request, List<byte[]> Chunks)>();
        foreach (var stream in await ListStreamsAsync())
        {
            var inbox = connection.Subscribe(UniqueName.Inbox());
            var answer = await AskAsync("$JS.API.STREAM.SNAPSHOT." + stream, $$"""{"deliver_subject":"{{inbox.Subject}}"}""");
            var chunks = new List<byte[]>();
            for (var chunk = await inbox.NextAsync(); chunk.Payload.Length > 0; chunk = await inbox.NextAsync())
            {
                chunks.Add(chunk.Payload);
                connection.Publish(chunk.ReplyTo, []);
            }

            saved.Add((answer, chunks));
        }

        return saved;
    }

    /// <summary>Recreates the streams from their saved snapshots.</summary>
    public async Task RestoreStreamsAsync(List<(JsonNode Request, List<byte[]> Chunks)> saved, string[]? copies = null)
    {
        foreach (var (request, chunks) in saved)
        {
            var begun = await AskAsync("$JS.API.STREAM.RESTORE." + request["config"]!["name"], request.ToJsonString());
            var target = (string)begun["deliver_subject"]!;
            foreach (var chunk in chunks)
            {
                await connection.RequestAsync(target, chunk);
            }

            await AskAsync(target, "");
        }

        // Those that came before their origins look for them from time to time.
        foreach (var copy in copies ?? ["COPY", "GATHERED"])
        {
            await WaitAsync(copy, static info => !info.ToJsonString().Contains("\"error\"", StringComparison.Ordinal));
        }
    }

    /// <summary>Publishes what several streams take, and waits until all have it.</summary>
    public async Task GoOnAsync()
    {
        // Messages that are gone, from the beginning of a stream and with all others, have left their ids.
        Assert.True((bool?)(await AskAsync("orders.eu.1", "one", "Nats-Msg-Id: 1"))["duplicate"]);
        Assert.True((bool?)(await AskAsync("emptied", "", "Nats-Msg-Id: gone"))["duplicate"]);
        Assert.Equal(105, (int)(await AskAsync("orders.us.6", "six"))["seq"]!);
        await ReachAsync("COPY", messages: 4);
        await ReachAsync("GATHERED", messages: 3);
    }

    /// <summary>A description without what is true for the moment only.</summary>
    public static string Lasting(JsonElement described) => Lasting(JsonNode.Parse(described.GetRawText())!);

    private static (string Subject, string Body, string Headers) Ask(string subject, string body) => ("$JS.API." + subject, body, "");

    private static string Lasting(JsonNode described)
    {
        Remove(described);
        return described.ToJsonString();

        static void Remove(JsonNode? node)
        {
            if (node is JsonObject fields)
            {
                Array.ForEach(Passing, name => fields.Remove(name));

                // Only the leader that has delivered a message knows the number of the delivery.
                fields["ack_floor"]?.AsObject().Remove("consumer_seq");
                fields.ToList().ForEach(static field => Remove(field.Value));
            }
            else if (node is JsonArray items)
            {
                items.ToList().ForEach(Remove);
            }
        }
    }

    private async Task<IEnumerable<string>> ListStreamsAsync() =>
        (await AskAsync("$JS.API.STREAM.NAMES", ""))["streams"]!.AsArray().Select(static name => (string)name!);

    /// <summary>A channel of NATS Streaming with a durable and a durable queue group.</summary>
    private async Task MakeChannelAsync()
    {
        var client = await StanClient.ConnectAsync(connection, "client");
        await client.PublishAsync("ledger", 1, 9);
        var durable = await client.SubscribeAsync("ledger", static request => (request.DurableName, request.MaxInFlight) = ("books", 2));
        await durable.TakeAndAckAsync(3);
        await durable.CloseAsync();
        var group = await client.SubscribeAsync("ledger", static request => (request.DurableName, request.QGroup) = ("audit", "auditors"));
        await group.TakeAndAckAsync(9);
        await group.CloseAsync();
        await client.CloseAsync();
    }

    private async Task TakeAsync(string stream, string consumer, int count, int acknowledged)
    {
        var inbox = connection.Subscribe(UniqueName.Inbox());
        connection.Publish($"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", Encoding.UTF8.GetBytes($$"""{"batch":{{count}}}"""), inbox.Subject);
        for (var i = 0; i < count; i++)
        {
            var message = await inbox.NextAsync();
            if (i < acknowledged)
            {
                await connection.RequestAsync(message.ReplyTo, "+ACK"u8);
            }
        }
    }

    private Task ReachAsync(string stream, int messages) => WaitAsync(stream, info => (int)info["state"]!["messages"]! >= messages);

    private async Task WaitAsync(string stream, Predicate<JsonNode> isReady)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (!isReady(await AskAsync("$JS.API.STREAM.INFO." + stream, "")))
        {
            await Task.Delay(20, timeout.Token);
        }
    }

    private async Task<JsonNode> AskAsync(string subject, string body, string headers = "")
    {
        var answer = await RequestAsync(subject, body, headers);
        return answer["error"] is { } error ? throw new InvalidOperationException($"{subject}: {error}") : answer;
    }

    private async Task<JsonNode> RequestAsync(string subject, string body, string headers)
    {
        var inbox = connection.Subscribe(UniqueName.Inbox());
        connection.Send(headers.Length == 0
            ? Operations.Publish(subject, inbox.Subject, Encoding.UTF8.GetBytes(body))
            : Operations.PublishWithHeaders($"{subject} {inbox.Subject}", $"NATS/1.0\r\n{headers}\r\n\r\n", Encoding.UTF8.GetBytes(body)));
        var answer = await inbox.NextAsync();
        connection.Unsubscribe(inbox);
        return JsonNode.Parse(answer.Payload) ?? throw new JsonException($"{subject} has no answer.");
    }
}
