using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Bayou.Checker;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>A durable consumer of a stream, with what its receivers were given and have acknowledged. Any thread may use it.</summary>
internal sealed class TrackedConsumer(TrackedStream stream, string name)
{
    private const long AckWaitNanoseconds = 3_000_000_000;

    /// <summary>No more than clients can look at within the ack wait.</summary>
    private const int MaxPending = 50;

    private readonly ConcurrentDictionary<ulong, bool> _received = new();

    /// <summary>When the server confirmed the ack of a message.</summary>
    private readonly ConcurrentDictionary<ulong, long> _confirmed = new();

    public string Name => name;

    /// <summary>Messages of the stream that no client has received from this consumer yet.</summary>
    public IEnumerable<ulong> Missing => stream.Kept.Select(static message => message.Key).Where(sequence => !_received.ContainsKey(sequence));

    /// <summary>Creates it. Messages are pushed to an <paramref name="address"/>, if there is one, where a <paramref name="group"/> may share them.</summary>
    public Task CreateAsync(StreamClient client, string? address = null, string? group = null)
    {
        var config = new Dictionary<string, object>(StringComparer.Ordinal)
        {
            ["durable_name"] = name, ["ack_policy"] = "explicit", ["ack_wait"] = AckWaitNanoseconds, ["max_ack_pending"] = MaxPending,
        };
        if (address is not null)
        {
            config["deliver_subject"] = address;
        }

        if (group is not null)
        {
            config["deliver_group"] = group;
        }

        return client.AskAsync($"CONSUMER.DURABLE.CREATE.{stream.Name}.{name}", new { stream_name = stream.Name, config });
    }

    /// <summary>
    /// Checks a message that a receiver was given, and answers it in one of the ways that there are. It was not on its way before <paramref name="asked"/>.
    /// </summary>
    public async Task TakeAsync(StreamClient client, NatsMessage message, long asked, Random random)
    {
        // The reply subject is $JS.ACK.stream.consumer.deliveries.sequence...
        var sequence = ulong.Parse(message.ReplyTo.Split('.')[5], CultureInfo.InvariantCulture);
        stream.Compare(sequence, new TrackedMessage(message.Subject, Encoding.ASCII.GetString(message.Payload)), asked);
        if (_confirmed.TryGetValue(sequence, out var confirmed) && confirmed < asked)
        {
            stream.Find(Anomaly.AckForgotten, $"{name} gets {sequence} again, whose ack was confirmed");
        }

        _received[sequence] = true;
        switch (random.Next(20))
        {
            case 0:
                client.Answer(message, "-NAK");
                break;
            case < 8:
                if (await client.ConfirmAsync(message))
                {
                    _confirmed.TryAdd(sequence, Stopwatch.GetTimestamp());
                }

                break;
            default:
                client.Answer(message, "+ACK");
                break;
        }
    }
}
