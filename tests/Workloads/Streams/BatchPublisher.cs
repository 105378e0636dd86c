using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>Publishes atomic and fast batches, some with a flaw: a message that is left out, or one that the stream must refuse.</summary>
internal sealed class BatchPublisher(Workload workload, Publications publications, JetStreamClient client)
{
    private const int Start = 0;
    private const int Append = 1;
    private const int Commit = 2;
    private const int End = 3;
    private const int Ping = 4;

    /// <summary>Also the error for a batch whose beginning went over another connection, or to another leader.</summary>
    private const int Incomplete = 10176;

    private static readonly int[] RefusalsOfFlaws = [10060, 10166, ApiAnswer.WrongLastSequence, ApiAnswer.LastSequenceInFlux];

    private Random Random => workload.Random;

    private NatsClient Nats => client.Nats;

    public async Task PublishAtomicAsync()
    {
        var batch = Issue();
        publications.AtomicBatches.Add(batch);
        var (flawed, isLeftOut, isAbandoned) = (Random.Chance(0.2) ? Random.Next(batch.Count) : -1, Random.Chance(0.4), Random.Chance(0.07));
        var hasEndMark = isAbandoned || (isLeftOut && flawed == batch.Count - 1) || Random.Chance(0.3);
        var answer = new ApiAnswer(Message: null);
        foreach (var (place, message) in batch.Index().Where(one => one.Index != flawed || !isLeftOut))
        {
            Headers headers = [.. PlaceOf(place), .. publications.DrawHeaders(message), .. place == flawed ? DrawFlaw() : []];
            if (place == batch.Count - 1 && !hasEndMark)
            {
                answer = new(await Nats.RequestAsync(message.Subject, message.Payload, [.. headers, ("Nats-Batch-Commit", "1")]));
            }
            else if (Random.Chance(place == 0 ? 0.7 : 0.05))
            {
                await Nats.RequestAsync(message.Subject, message.Payload, headers);
            }
            else
            {
                Nats.Publish(message.Subject, message.Payload, headers);
            }
        }

        if (hasEndMark && !isAbandoned)
        {
            answer = new(await Nats.RequestAsync(batch[0].Subject, [], [.. PlaceOf(batch.Count), ("Nats-Batch-Commit", "eob")]));
        }

        workload.Ledger.Count(answer.IsSuccess ? "atomic batches: stored" : "atomic batches: others");
        publications.Note(batch, answer, flawed >= 0 ? [Incomplete, .. RefusalsOfFlaws] : [Incomplete]);
        if (flawed >= 0 || isAbandoned)
        {
            batch.ForEach(static message => message.Refuse("its batch has a flaw, or no commit"));
        }

        Headers PlaceOf(int place) => [("Nats-Batch-Id", batch[0].Name), ("Nats-Batch-Sequence", $"{place + 1}")];
    }

    public async Task PublishFastAsync()
    {
        var (batch, allowsGaps, inbox, connections) = (Issue(), Random.Chance(0.5), Nats.NewInbox(), Nats.Connections);
        var (flawed, isLeftOut) = (batch.Count > 2 && Random.Chance(0.3) ? Random.Next(1, batch.Count - 1) : -1, Random.Chance(0.4));
        var (prefix, hasEndMark) = ($"{inbox}.{batch[0].Name}.{Random.Pick(1, 3, 100)}.{(allowsGaps ? "ok" : "fail")}", batch.Count == 1 || Random.Chance(0.3));
        var (answers, ended) = (new List<ApiAnswer>(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        publications.Series.Add(batch);
        using var subscription = Nats.Subscribe($"{inbox}.>", message =>
        {
            // A new connection may have missed an error.
            if (Nats.Connections == connections)
            {
                answers.Add(new ApiAnswer(message));
                _ = answers[^1]["batch"] is not null && ended.TrySetResult();
            }
        });
        foreach (var (place, message) in batch.Index().Where(one => one.Index != flawed || !isLeftOut))
        {
            var operation = place == 0 ? Start : place == batch.Count - 1 && !hasEndMark ? Commit : Append;
            Headers headers = [.. publications.DrawHeaders(message), .. place == flawed ? DrawFlaw() : []];
            Nats.Publish(message.Subject, message.Payload, headers, $"{prefix}.{place + 1}.{operation}.$FI");
        }

        if (hasEndMark)
        {
            Nats.Publish(batch[0].Subject, [], replyTo: $"{prefix}.{batch.Count}.{Ping}.$FI");
            Nats.Publish(batch[0].Subject, [], replyTo: $"{prefix}.{batch.Count + 1}.{End}.$FI");
        }

        await workload.World.InTimeAsync(ended.Task, TimeSpan.FromSeconds(3));
        foreach (var (place, message) in batch.Index())
        {
            if (place == flawed || (flawed >= 0 && place > flawed && !allowsGaps))
            {
                message.Refuse("it is a flaw of its fast batch, or behind one that ends the batch");
            }

            if (IsCovered(answers, place + 1))
            {
                message.Acknowledge($"as number {place + 1} of a fast batch: {string.Join(' ', answers)}");
                workload.Ledger.Count("fast batches: messages stored");
            }
        }
    }

    /// <summary>Whether an ack reaches to a message, and no gap or error takes it out.</summary>
    private static bool IsCovered(List<ApiAnswer> answers, int number) =>
        answers.Exists(answer => ((string?)answer["type"] == "ack" ? (int?)answer["seq"] : (int?)answer["count"]) >= number)
        && !answers.Exists(answer => (string?)answer["type"] switch
        {
            "err" => (int?)answer["seq"] == number,
            "gap" => (int?)answer["last_seq"] <= number && number < (int?)answer["seq"],
            _ => false,
        });

    private List<Message> Issue() => [.. Enumerable.Range(0, Random.Size(1, 20)).Select(_ => publications.Issue(client))];

    private Headers DrawFlaw() => [Random.Pick(("Nats-Expected-Stream", "ANOTHER"), ("Nats-Expected-Last-Sequence", "999999999999999"), ("Nats-TTL", "1m"))];
}
