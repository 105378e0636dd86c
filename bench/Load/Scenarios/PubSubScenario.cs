using System.Net.Sockets;
using Bayou.Load.Nats;
using Bayou.Load.Reporting;

namespace Bayou.Load.Scenarios;

/// <summary>Core publish and subscribe: P publishers, S subscribers that each receive everything. No subscribers: publish only.</summary>
public sealed class PubSubScenario(Workload workload, int subjectCount) : IScenario
{
    public Workload Workload => workload;

    public RunResult Run(RunContext context)
    {
        using var crew = context.CreateCrew(workload.Timeout);
        var subjects = new SubjectSpread(UniqueName.Subject(), subjectCount);
        CoreSubscriber[] subscribers = [.. Enumerable.Range(0, workload.Subscribers)
            .Select(i => new CoreSubscriber(crew.Connect($"load-sub-{i}", context.Far), subjects.Pattern, workload, crew.CreateGate()))];
        CorePublisher[] publishers = [.. Enumerable.Range(0, workload.Publishers)
            .Select(i => new CorePublisher(crew.Connect($"load-pub-{i}"), subjects, i, workload, context.Progress))];
        Gate[] received = [.. subscribers.Select(subscriber => subscriber.Received)];
        if (context.Far is { } far)
        {
            WaitForInterest(crew.Connect("load-near"), crew.Connect("load-far", far));
        }

        foreach (var subscriber in subscribers)
        {
            crew.Add(subscriber.Run);
        }

        foreach (var publisher in publishers)
        {
            crew.Add(() => publisher.Run(received));
        }

        var meter = context.StartMeter();
        crew.Run();
        var result = Result(meter, publishers.Sum(publisher => publisher.Count), subscribers.Sum(subscriber => subscriber.Count));
        foreach (var subscriber in subscribers)
        {
            subscriber.CheckNothingMore();
        }

        return result;
    }

    public IScenario With(Workload other) => new PubSubScenario(other, subjectCount);

    /// <summary>Returns when the near server knows the earlier subscriptions of the far one, which announces them in order.</summary>
    private void WaitForInterest(NatsConnection near, NatsConnection far)
    {
        var (subject, pause) = (UniqueName.Subject(), TimeSpan.FromMilliseconds(10));
        far.Subscribe(subject);
        far.RoundTrip();
        for (var waited = TimeSpan.Zero; !far.TryReceive(out _); waited += pause)
        {
            near.Publish(subject, replyTo: null, []);
            if (far.Socket.Poll(pause, SelectMode.SelectRead))
            {
                far.Fill();
            }
            else if (waited > workload.Timeout)
            {
                throw new LoadException("No message passes from the first server to the second.");
            }
        }
    }

    private RunResult Result(Meter meter, long published, long received)
    {
        var seconds = meter.Elapsed.TotalSeconds;
        List<Metric> metrics = [new("published", published / seconds, "msg/s")];
        if (workload.Subscribers > 0)
        {
            metrics.Add(new("received", received / seconds, "msg/s"));
        }

        metrics.Add(new("payload", (published + received) * (double)workload.SizeBytes / seconds / 1e6, "MB/s"));
        metrics.AddRange(meter.CostPerMessage(published + received));
        return new RunResult(metrics);
    }
}
