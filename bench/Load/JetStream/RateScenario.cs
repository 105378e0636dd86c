using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.JetStream;

/// <summary>Offers a new stream messages at a fixed rate, and measures the time from when each was due until its acknowledgement.</summary>
public sealed class RateScenario(Workload workload, int rate, Func<Crew, JetStreamStream> open) : IScenario
{
    public Workload Workload => workload;

    public RunResult Run(RunContext context)
    {
        using var crew = context.CreateCrew(workload.Timeout);
        var stream = open(crew);
        var publisher = new RatePublisher([context.Server, .. context.Others], stream.Subject, workload, rate);
        var result = publisher.Publish(CancellationToken.None);
        try
        {
            // The connection that made the stream may not have outlived a restart.
            new JetStreamApi(crew.Connect("load-api", publisher.Server)).DeleteStream(stream.Name);
        }
        catch (LoadException exception)
        {
            // A server that is still away is what the figures are about.
            Console.Error.WriteLine($"The stream {stream.Name} is not deleted. {exception.Message}");
        }

        return publisher.HasStored ? result : throw new LoadException($"No publish was acknowledged. {publisher.LastFailure}");
    }

    public IScenario With(Workload other) => new RateScenario(other, rate, open);
}
