using System.Globalization;
using System.Text;
using Bayou.Checker;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>
/// A work queue that is ordered by key, with workers that die, refuse and stall: no job comes before the earlier ones of its key are finished, all come, and
/// each terminated one has one dead letter.
/// </summary>
internal sealed class KeyOrderWorkload() : Workload("order by key and dead letters")
{
    private const int Workers = 4;
    private const int Keys = 8;
    private const int StreamNotFound = 10059;

    private static readonly TimeSpan AckWait = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    protected override async Task RoundAsync(Random random)
    {
        var (name, dead, count) = (UniqueName.Next("keyed"), UniqueName.Next("dead"), random.Next(50, 200));
        await CreateAsync(dead, "limits", random);
        await CreateAsync(name, "workqueue", random);
        var metadata = new Dictionary<string, string>(StringComparer.Ordinal) { ["bayou.order_by"] = "tokens:2", ["bayou.dead_letters"] = dead };
        await AnyClient(random).AskAsync(
            $"CONSUMER.CREATE.{name}.work",
            new { stream_name = name, config = new { durable_name = "work", ack_policy = "explicit", ack_wait = AckWait.Ticks * 100, metadata } });

        var (published, finished, poisoned) = (new int[Keys], new int[Keys], 0);
        using var stopping = new CancellationTokenSource();
        Task[] working = [.. Enumerable.Range(0, Workers).Select(_ => WorkAsync(name, finished, new Random(random.Next()), stopping.Token))];
        for (var job = 0; job < count; job++)
        {
            var key = Math.Min(random.Next(Keys), random.Next(Keys));
            poisoned += IsPoisoned(++published[key]) ? 1 : 0;
            await AnyClient(random).PublishAsync($"{name}.{key}", $"{job}", Encoding.ASCII.GetBytes($"{published[key]}"));
        }

        var (left, before) = (1L, Surroundings.Calm.Total);
        while (left > 0 && Surroundings.Calm.Total - before < Surroundings.CalmNeeded)
        {
            await Task.Delay(100);
            left = await CountAsync(name, random);
        }

        await stopping.CancelAsync();
        await Task.WhenAll(working);
        var letters = await CountAsync(dead, random);
        if (left > 0 || !published.SequenceEqual(finished) || letters != poisoned)
        {
            Surroundings.Find(
                Anomaly.AcknowledgedMissing, $"{name} keeps {left} jobs, with {finished.Sum()} of {count} finished and {letters} of {poisoned} dead letters");
        }

        await AnyClient(random).AskAsync("STREAM.DELETE." + name, body: null, StreamNotFound);
        await AnyClient(random).AskAsync("STREAM.DELETE." + dead, body: null, StreamNotFound);
    }

    private static bool IsPoisoned(int number) => number % 7 == 0;

    private async Task CreateAsync(string name, string retention, Random random) => await AnyClient(random).AskAsync("STREAM.CREATE." + name, new
    {
        name,
        subjects = new[] { name + ".*" },
        retention,
        num_replicas = Surroundings.AnyReplicas(random),
        duplicate_window = TimeSpan.FromHours(1).Ticks * 100,
    });

    private async Task<long> CountAsync(string stream, Random random) =>
        (await AnyClient(random).AskAsync("STREAM.INFO." + stream)).GetProperty("state").GetProperty("messages").GetInt64();

    private async Task WorkAsync(string stream, int[] finished, Random random, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var client = AnyClient(random);
            foreach (var message in await client.PullAsync(stream, "work", new Pull("pull of one", Batch: 1, TimeSpan.FromSeconds(1))))
            {
                var fate = random.Next(100);
                Finish(message, finished, isFinished: false);
                await Task.Delay(fate == 99 ? 2 * AckWait : TimeSpan.Zero, CancellationToken.None);
                if (fate >= 2)
                {
                    var number = Finish(message, finished, isFinished: fate >= 10);
                    client.Answer(message, fate < 10 ? "-NAK 50ms" : IsPoisoned(number) ? "+TERM poisoned" : "+ACK");
                }
            }
        }
    }

    /// <summary>Checks a job against the last finished one of its key, and returns its number.</summary>
    private int Finish(NatsMessage message, int[] finished, bool isFinished)
    {
        var (key, number) = (int.Parse(message.Subject.Split('.')[1], CultureInfo.InvariantCulture), int.Parse(message.Text, CultureInfo.InvariantCulture));
        lock (_gate)
        {
            if (number > finished[key] + 1)
            {
                Surroundings.Find(Anomaly.NonmonotonicDelivery, $"job {number} of {message.Subject} came when {finished[key]} was the last finished one");
            }

            finished[key] = isFinished ? Math.Max(finished[key], number) : finished[key];
        }

        return number;
    }
}
