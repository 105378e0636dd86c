using System.Globalization;
using System.Numerics;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>
/// Counter streams, and one that adds them up. Each increment is another power of ten, so the digits of a total tell how often each one has been counted.
/// </summary>
public sealed class CountersWorkload(World world) : Workload(world)
{
    /// <summary>An increment may have 4,096 digits, so each of three clients makes about this many at most, however long the storm is.</summary>
    private const int MostPerClient = 1000;

    /// <summary>Last tokens of the subjects. The last one counts down.</summary>
    private static readonly string[] Keys = ["a", "b", "down"];

    private readonly List<Message> _increments = [];
    private readonly List<(DrawnStream Stream, Destination Counted)> _counters = [];

    public override double Share => 0.12;

    public override async Task SetUpAsync()
    {
        string[] origins = Random.Chance(0.5) ? ["HITS1"] : ["HITS1", "HITS2"];
        foreach (var name in origins.Append("HITS"))
        {
            var stream = new DrawnStream(this, name, _counters.Count == 0 ? null : _counters[0].Stream);
            (stream.Config["allow_msg_counter"], stream.Config["max_msgs_per_subject"]) = (true, Random.Pick(-1, 1, 1, 5));
            stream.Config["sources"] = name != "HITS" ? null : new JsonArray([.. _counters.Select(static origin => new JsonObject
            {
                ["name"] = origin.Stream.Name,
                ["subject_transforms"] = new JsonArray(new JsonObject { ["src"] = $"{origin.Stream.Root}.>", ["dest"] = "hits.>" }),
            })]);
            _counters.Add((stream, Ledger.Open(name == "HITS" ? "sum of counters" : "counter", name, stream.Account, Promise.Once)));
            await stream.CreateAsync();
        }
    }

    public override Task RunAsync() => Task.WhenAll(Enumerable.Range(0, Random.Next(1, 4)).Select(_ => CountAsync()));

    public override async Task SettleAsync()
    {
        foreach (var (stream, counted) in _counters)
        {
            await this.RequireWriteAsync(counted.Kind, () => IncrementAsync(stream.Owner, stream, counted));
        }

        await Task.WhenAll(_counters.Select(counter => JudgeAsync(counter.Stream, counter.Stream.Owner, counter.Counted)));
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) => _counters[0].Stream.InBackupAsync(
        backup, auditor => Task.WhenAll(_counters.Select(counter => JudgeAsync(counter.Stream, auditor, counter.Counted.InBackup(backup)))));

    /// <summary>The increments in a total, each as often as it was counted.</summary>
    private List<Message> Split(string total) =>
        [.. total.TrimStart('-').Reverse().Zip(_increments).SelectMany(static digit => Enumerable.Repeat(digit.Second, digit.First - '0'))];

    private async Task CountAsync()
    {
        var client = _counters[0].Stream.Connect("counter");
        while (await PauseAsync(Math.Max(0.4, World.Storm.TotalSeconds / World.Slowness / MostPerClient)))
        {
            var (stream, counted) = Random.Pick(_counters);
            await IncrementAsync(client, stream, counted);
        }
    }

    private async Task<Message> IncrementAsync(JetStreamClient client, DrawnStream stream, Destination counted)
    {
        var key = Random.Pick(Keys);
        var message = Ledger.Issue(client.Name, stream.Account, $"{stream.Root}.{key}");
        var amount = BigInteger.Pow(10, _increments.Count) * (key == Keys[^1] ? -1 : 1);
        Headers headers = [(JetStreamClient.MessageId, message.Name), ("Nats-Incr", amount.ToString(CultureInfo.InvariantCulture))];
        var before = _increments.FindAll(other => other.Subject == message.Subject && other.AcknowledgedAt is not null);
        _increments.Add(message);
        counted.Expect(message);
        _counters[^1].Counted.Expect(message);
        if (Random.Chance(0.04))
        {
            message.Refuse("an increment has no payload");
            await client.Nats.RequestAsync(message.Subject, message.Payload, headers);
            return message;
        }

        for (var tries = 0; tries < 3 && (message.AcknowledgedAt is null || Random.Chance(0.1)); tries++)
        {
            var answer = new ApiAnswer(await client.Nats.RequestAsync(message.Subject, [], headers));
            Ledger.CheckRefusal(message, answer);
            if (answer.IsSuccess)
            {
                message.Acknowledge($"{answer}");
                if (answer["duplicate"] is null && before.Append(message).Except(Split((string?)answer["val"] ?? "")).Any())
                {
                    counted.Report("acknowledges with a total that lacks an increment", message);
                }
            }
        }

        return message;
    }

    private async Task JudgeAsync(DrawnStream stream, JetStreamClient client, Destination counted)
    {
        var found = new List<Message>();
        await World.EventuallyAsync(async () =>
        {
            found.Clear();
            foreach (var key in Keys)
            {
                var answer = await client.InsistAsync($"STREAM.MSG.GET.{stream.Name}", new JsonObject { ["last_by_subj"] = $"{stream.Root}.{key}" });
                found.AddRange(answer["message"] is { } newest ? Split((string)JsonNode.Parse(StoredMessage.Of(newest).Payload)!["val"]!) : []);
            }

            return stream != _counters[^1].Stream || !counted.Missing.Except(found).Any();
        });
        found.ForEach(message => counted.Receive(message.Payload, $"in a total of {stream.Name}"));
        counted.Close();
    }
}
