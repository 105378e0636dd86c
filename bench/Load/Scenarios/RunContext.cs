using Bayou.Load.Nats;
using Bayou.Load.Reporting;

namespace Bayou.Load.Scenarios;

/// <summary>Server of a run, with its processes and the line that shows progress.</summary>
/// <param name="Server">The server under load.</param>
/// <param name="Processes">The server's processes, when known: their CPU time and write calls are read around the run.</param>
/// <param name="Progress">Told how far the run is.</param>
public sealed record RunContext(ServerUrl Server, ServerProcesses Processes, ProgressLine Progress)
{
    public Crew CreateCrew(TimeSpan timeout) => new(Server, timeout);

    /// <summary>Starts the clock and reads the counters.</summary>
    public Meter StartMeter() => new(Processes);
}
