using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;

namespace Bayou.Load.JetStream;

/// <summary>Requests to the JetStream API, on a connection of their own.</summary>
public sealed class JetStreamApi
{
    private static readonly TimeSpan InterestTimeout = TimeSpan.FromSeconds(5);

    private readonly NatsConnection _connection;
    private readonly string _inbox = UniqueName.Inbox();

    public JetStreamApi(NatsConnection connection)
    {
        _connection = connection;
        connection.Subscribe(_inbox);
    }

    public void CreateStream(string name, string subject, JetStreamSettings settings)
    {
        var config = new JsonObject
        {
            ["name"] = name,
            ["subjects"] = new JsonArray(subject),
            ["retention"] = "limits",
            ["storage"] = settings.Storage,
            ["num_replicas"] = settings.Replicas,
            ["compression"] = settings.IsCompressed ? "s2" : "none",
            ["discard"] = "old",
            ["max_consumers"] = -1,
            ["max_msgs"] = -1,
            ["max_bytes"] = -1,
            ["max_msg_size"] = -1,
        };
        if (settings.IsAsync)
        {
            // Older servers refuse the field.
            config["persist_mode"] = "async";
        }

        Request($"STREAM.CREATE.{name}", config);
    }

    /// <summary>
    /// Waits until this server has a way to a new stream, which in a cluster of nats-server can be later than the answer to its creation. The stream refuses
    /// the probes, since they expect another one.
    /// </summary>
    public void AwaitSubject(string subject)
    {
        const string Headers = "NATS/1.0\r\nNats-Expected-Stream: another\r\n\r\n";
        var probe = Encoding.UTF8.GetBytes($"HPUB {subject} {_inbox} {Headers.Length} {Headers.Length}\r\n{Headers}\r\n");
        for (var begun = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(begun) < InterestTimeout; Thread.Sleep(1))
        {
            _connection.Send(probe);
            if (!_connection.Receive().IsNoResponders)
            {
                return;
            }
        }

        throw new LoadException($"No stream takes publishes on {subject}, {InterestTimeout.TotalSeconds} s after its creation.");
    }

    /// <summary>Creates a key-value bucket with one value for each key, in the words of clients.</summary>
    public void CreateBucket(string stream, string subject, string storage, int replicas) => Request($"STREAM.CREATE.{stream}", new JsonObject
    {
        ["name"] = stream,
        ["subjects"] = new JsonArray(subject),
        ["retention"] = "limits",
        ["storage"] = storage,
        ["num_replicas"] = replicas,
        ["discard"] = "new",
        ["max_msgs_per_subject"] = 1,
        ["max_consumers"] = -1,
        ["max_msgs"] = -1,
        ["max_bytes"] = -1,
        ["max_msg_size"] = -1,
        ["allow_rollup_hdrs"] = true,
        ["deny_delete"] = true,
        ["allow_direct"] = true,
    });

    public void DeleteStream(string name) => Request($"STREAM.DELETE.{name}", []);

    /// <summary>Creates a durable consumer with explicit acknowledgement: push when <paramref name="deliverSubject"/> is given, else pull.</summary>
    public void CreateConsumer(string stream, string name, string? deliverSubject, bool fromFirst, int maxAckPending)
    {
        var config = new JsonObject
        {
            ["durable_name"] = name,
            ["deliver_policy"] = fromFirst ? "all" : "new",
            ["ack_policy"] = "explicit",
            ["ack_wait"] = 30_000_000_000,
            ["max_ack_pending"] = maxAckPending,
            ["replay_policy"] = "instant",
        };
        if (deliverSubject is not null)
        {
            config["deliver_subject"] = deliverSubject;
        }
        // Old and new servers know this form.
        Request($"CONSUMER.DURABLE.CREATE.{stream}.{name}", new JsonObject { ["stream_name"] = stream, ["config"] = config });
    }

    /// <summary>Creates a durable pull consumer with explicit acknowledgement and further settings.</summary>
    public void CreateConsumer(string stream, string name, JsonObject config)
    {
        (config["durable_name"], config["ack_policy"]) = (name, "explicit");
        Request($"CONSUMER.CREATE.{stream}.{name}", new JsonObject { ["stream_name"] = stream, ["config"] = config });
    }

    /// <summary>Has every new message of a stream pushed to a subject, without acknowledgements, as watchers of a bucket want it.</summary>
    public void CreateWatcher(string stream, string deliverSubject, bool fromFirst)
    {
        var name = UniqueName.Token();
        var config = new JsonObject
        {
            ["name"] = name,
            ["deliver_subject"] = deliverSubject,
            ["deliver_policy"] = fromFirst ? "last_per_subject" : "new",
            ["ack_policy"] = "none",
            ["max_deliver"] = 1,
            ["mem_storage"] = true,
            ["num_replicas"] = 1,
            ["replay_policy"] = "instant",
        };
        Request($"CONSUMER.CREATE.{stream}.{name}", new JsonObject { ["stream_name"] = stream, ["config"] = config });
    }

    /// <summary>Reads a snapshot of a stream on another connection, and keeps nothing of it but the size of each chunk.</summary>
    public void ReadSnapshot(string stream, NatsConnection chunks, Action<int> count)
    {
        var inbox = UniqueName.Inbox();
        chunks.Subscribe(inbox);
        chunks.RoundTrip();
        Request($"STREAM.SNAPSHOT.{stream}", new JsonObject { ["deliver_subject"] = inbox });
        Message chunk;
        while (!(chunk = chunks.Receive()).Payload.IsEmpty)
        {
            count(chunk.Payload.Length);
            if (!chunk.ReplyTo.IsEmpty)
            {
                chunks.Publish(Encoding.UTF8.GetString(chunk.ReplyTo), replyTo: null, []);
            }
        }

        if (!chunk.Headers.IsEmpty && !chunk.Headers.StartsWith("NATS/1.0 204"u8))
        {
            throw new LoadException($"A snapshot has ended with {Encoding.UTF8.GetString(chunk.Headers).Trim()}.");
        }
    }

    /// <summary>Parses an answer of the API, and throws if it is an error. An empty answer is the status for "no responders".</summary>
    public static JsonNode Parse(string operation, ReadOnlySpan<byte> answer) =>
        answer.IsEmpty || JsonNode.Parse(answer) is not { } parsed ? throw new LoadException("This server has no JetStream.")
        : parsed["error"] is { } error ? throw new LoadException($"{operation}: {error["description"]}")
        : parsed;

    private void Request(string operation, JsonObject body)
    {
        _connection.Publish("$JS.API." + operation, _inbox, Encoding.UTF8.GetBytes(body.ToJsonString()));
        Parse(operation, _connection.Receive().Payload);
    }
}
