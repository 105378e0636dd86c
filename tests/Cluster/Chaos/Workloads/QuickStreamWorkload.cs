using System.Globalization;
using System.Text;
using Bayou.Checker;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>
/// Streams that ask for speed. Only a power cut takes messages of theirs, and only the newest. Their consumer gets every message that stays, although it may
/// have had others under the same sequences.
/// </summary>
internal sealed class QuickStreamWorkload() : Workload("streams that ask for speed")
{
    private const int MessageNotFound = 10037;
    private const int StreamNotFound = 10059;

    protected override async Task RoundAsync(Random random)
    {
        var (name, client) = (UniqueName.Next("quick"), AnyClient(random));
        await client.AskAsync("STREAM.CREATE." + name, new Dictionary<string, object>(StringComparer.Ordinal)
        {
            ["name"] = name,
            ["subjects"] = new[] { name },
            ["duplicate_window"] = TimeSpan.FromHours(1).Ticks * 100,
            ["storage"] = "memory",
            ["num_replicas"] = Surroundings.MayBeAlone ? 1 : Surroundings.Cluster.Nodes.Count,
        });
        var config = new { durable_name = "reader", ack_policy = "explicit", ack_wait = 2_000_000_000 };
        await client.AskAsync($"CONSUMER.CREATE.{name}.reader", new { stream_name = name, config });
        var (stored, received) = (new SortedList<ulong, string>(), new HashSet<string>(StringComparer.Ordinal));
        for (var (i, count) = (1, random.Next(100, 600)); i <= count; i++)
        {
            var id = i.ToString(CultureInfo.InvariantCulture);
            var sequence = await client.PublishAsync(name, id, Encoding.ASCII.GetBytes(id));
            while (stored.Count > 0 && stored.Keys[^1] >= sequence)
            {
                NoteLoss(name, stored.Keys[^1]);
                stored.RemoveAt(stored.Count - 1);
            }

            stored.Add(sequence, id);
            if (random.Next(20) == 0)
            {
                await PullAsync(client, name, received);
            }
        }

        await CompareAsync(client, name, stored, received);
        await client.AskAsync("STREAM.DELETE." + name, body: null, StreamNotFound);
    }

    private static async Task PullAsync(StreamClient client, string name, HashSet<string> received)
    {
        foreach (var message in await client.PullAsync(name, "reader", new Pull("pull without waiting", 100, TimeSpan.Zero, HasToWait: false)))
        {
            received.Add(Encoding.ASCII.GetString(message.Payload));
            client.Answer(message, "+ACK");
        }
    }

    private async Task CompareAsync(StreamClient client, string name, SortedList<ulong, string> stored, HashSet<string> received)
    {
        ulong? gone = null;
        foreach (var (sequence, id) in stored)
        {
            for (var before = Surroundings.Calm.Total; ; await PullAsync(client, name, received))
            {
                var answer = await client.AskAsync("STREAM.MSG.GET." + name, new { seq = sequence }, MessageNotFound);
                if (!answer.TryGetProperty("message", out var message))
                {
                    NoteLoss(name, sequence);
                    gone = sequence;
                    break;
                }

                var problem = Encoding.ASCII.GetString(message.GetProperty("data").GetBytesFromBase64()) != id ? "is not what was acknowledged"
                    : gone == sequence - 1 ? "is there, and the one before it is not"
                    : !received.Contains(id) && Surroundings.Calm.Total - before > Surroundings.CalmNeeded ? "never reached the consumer"
                    : null;
                if (problem is not null)
                {
                    Surroundings.Find(Anomaly.AcknowledgedMissing, $"message {sequence} of {name} {problem}");
                    return;
                }

                if (received.Contains(id))
                {
                    break;
                }
            }
        }
    }

    private void NoteLoss(string name, ulong sequence)
    {
        Surroundings.Tally.Add("unsynced message that a power cut took");
        if (!Surroundings.CutsPower)
        {
            Surroundings.Find(Anomaly.AcknowledgedMissing, $"message {sequence} of {name} is lost, although the power never went");
        }
    }
}
