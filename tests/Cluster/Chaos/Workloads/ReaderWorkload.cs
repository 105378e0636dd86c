using System.Diagnostics;
using System.Threading.Channels;
using Bayou.Checker;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>
/// Publishers, and consumers of every kind, of a stream whose replicas change and from which messages are removed: one that several clients pull from, one
/// that pushes to a single client, and one that pushes to a group.
/// </summary>
internal sealed class ReaderWorkload() : Workload("pull and push consumers")
{
    private const int Publishers = 2;
    private const int Pullers = 2;
    private const int Members = 3;

    /// <summary>A pushed message may have been on its way for so long.</summary>
    private static readonly long Transit = 5 * Stopwatch.Frequency;

    protected override async Task RoundAsync(Random random)
    {
        var stream = await TrackedStream.CreateAsync(Surroundings, AnyClient(random), random);
        TrackedConsumer[] consumers = [new(stream, "pull"), new(stream, "push"), new(stream, "group")];
        using var stopping = new CancellationTokenSource();
        var (inbox, address) = (UniqueName.Inbox(), UniqueName.Inbox());
        Task[] reading =
        [
            PushAsync(consumers[1], inbox, group: null, random, stopping.Token),
            .. Enumerable.Range(0, Members).Select(_ => PushAsync(consumers[2], address, "members", random, stopping.Token)),
        ];
        await consumers[0].CreateAsync(AnyClient(random));
        await consumers[1].CreateAsync(AnyClient(random), inbox);
        await consumers[2].CreateAsync(AnyClient(random), address, "members");
        reading = [.. reading, .. Enumerable.Range(0, Pullers).Select(_ => PullAsync(stream, consumers[0], random, stopping.Token))];

        var publishing = Task.WhenAll(Enumerable.Range(0, Publishers).Select(_ =>
            stream.PublishAsync(AnyClient(random), random.Next(50, 500), new Random(random.Next()))));
        while (!publishing.IsCompleted)
        {
            await publishing.EndsWithinAsync(TimeSpan.FromMilliseconds(random.Next(1000)));
            await (random.Next(3) == 0 ? stream.ChangeReplicasAsync(AnyClient(random), random) : stream.RemoveSomeAsync(AnyClient(random), random));
        }

        await publishing;
        foreach (var consumer in consumers)
        {
            if (!await Surroundings.ReachAsync(() => !consumer.Missing.Any()))
            {
                stream.Find(Anomaly.NeverDelivered, $"consumer {consumer.Name} never got {string.Join(", ", consumer.Missing.Take(10))}");
            }
        }

        await stopping.CancelAsync();
        await Task.WhenAll(reading);
        await stream.CompareAsync(AnyClient(random));
        await stream.DeleteAsync(AnyClient(random));
    }

    private async Task PullAsync(TrackedStream stream, TrackedConsumer consumer, Random seeds, CancellationToken stopping)
    {
        var random = new Random(seeds.Next());
        var client = AnyClient(random);
        while (!stopping.IsCancellationRequested)
        {
            var asked = Stopwatch.GetTimestamp();
            foreach (var message in await client.PullAsync(stream.Name, consumer.Name, Pull.Any(random)))
            {
                await consumer.TakeAsync(client, message, asked, random);
            }
        }
    }

    private async Task PushAsync(TrackedConsumer consumer, string address, string? group, Random seeds, CancellationToken stopping)
    {
        var random = new Random(seeds.Next());
        var client = AnyClient(random);
        var messages = Channel.CreateUnbounded<(NatsMessage Message, long At)>();
        var subscription = client.Subscribe(address, group, messages.Writer);
        await using var end = stopping.Register(() => messages.Writer.Complete());
        await foreach (var (message, at) in messages.Reader.ReadAllAsync(CancellationToken.None))
        {
            Surroundings.Tally.Add(group is null ? "message pushed to one" : "message pushed to a group");
            await consumer.TakeAsync(client, message, at - Transit, random);
        }

        client.Unsubscribe(subscription);
    }
}
