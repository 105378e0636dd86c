using Bayou.Checker;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>An ordered consumer, which the client library recreates whenever it detects a gap. The reader must see every message once, in order.</summary>
internal sealed class OrderedWorkload() : LibraryWorkload("ordered consumers")
{
    private ulong _last;

    protected override async Task RoundAsync(Random random)
    {
        var stream = await TrackedStream.CreateAsync(Surroundings, AnyClient(random), random);
        using var stopping = new CancellationTokenSource();
        _last = 0;
        var reading = ReadAsync(stream, stopping.Token);
        await stream.PublishAsync(AnyClient(random), random.Next(100, 1000), random);
        var end = stream.Messages.Keys.Max();
        if (!await Surroundings.ReachAsync(() => Volatile.Read(ref _last) >= end))
        {
            stream.Find(Anomaly.NeverDelivered, $"an ordered consumer saw messages up to {_last} of {end}");
        }

        await stopping.CancelAsync();
        await reading;
        await stream.DeleteAsync(AnyClient(random));
    }

    private async Task ReadAsync(TrackedStream stream, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                var options = new NatsJSOrderedConsumerOpts { DeliverPolicy = ConsumerConfigDeliverPolicy.ByStartSequence, OptStartSeq = _last + 1 };
                var consumer = await Reader.CreateOrderedConsumerAsync(stream.Name, options, stopping);
                Surroundings.Tally.Add("ordered consumer created");
                await foreach (var message in consumer.ConsumeAsync<byte[]>(cancellationToken: stopping))
                {
                    Take(stream, message.Metadata!.Value.Sequence.Stream);
                }
            }
            catch (Exception exception) when (exception is NatsException or OperationCanceledException)
            {
                // Either the round is over, or no server could create the consumer. In the latter case the loop resumes after the last message read.
            }
        }
    }

    private void Take(TrackedStream stream, ulong sequence)
    {
        if (sequence != _last + 1)
        {
            stream.Find(sequence > _last ? Anomaly.Skipped : Anomaly.NonmonotonicDelivery, $"an ordered consumer gets {sequence} after {_last}");
        }

        Surroundings.Tally.Add("message in order");
        Volatile.Write(ref _last, sequence);
    }
}
