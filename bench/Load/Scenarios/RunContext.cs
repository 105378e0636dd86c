using System.Net.Sockets;
using Bayou.Load.Nats;
using Bayou.Load.Reporting;

namespace Bayou.Load.Scenarios;

/// <summary>Server of a run, with its processes and the line that shows progress.</summary>
/// <param name="Server">The server under load.</param>
/// <param name="Processes">The server's processes, when known: their CPU time and write calls are read around the run.</param>
/// <param name="Progress">Told how far the run is.</param>
public sealed record RunContext(ServerUrl Server, ServerProcesses Processes, ProgressLine Progress)
{
    /// <summary>Further servers of the same system.</summary>
    public IReadOnlyList<ServerUrl> Others { get; init; } = [];

    /// <summary>The server for the subscribers of core messages, beyond a route, a leaf connection or a line; null for the same.</summary>
    public ServerUrl? Far => Others is [var far, ..] ? far : null;

    /// <summary>Reads one address, or those of <see cref="Server"/> and <see cref="Others"/> with commas between them.</summary>
    public static RunContext Of(string servers, ServerProcesses processes, ProgressLine progress)
    {
        var urls = Array.ConvertAll(servers.Split(",nats://"), ServerUrl.Parse);
        return new(urls[0], processes, progress) { Others = urls[1..] };
    }

    public Crew CreateCrew(TimeSpan timeout) => new(Server, timeout);

    /// <summary>Returns when the near server knows the earlier subscriptions of the far one, which announces them in order.</summary>
    public void WaitForInterest(Crew crew, TimeSpan timeout)
    {
        if (Far is null)
        {
            return;
        }

        var (near, far) = (crew.Connect("load-near"), crew.Connect("load-far", Far));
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
            else if (waited > timeout)
            {
                throw new LoadException("No message passes from the first server to the second.");
            }
        }
    }

    /// <summary>Starts the clock and reads the counters.</summary>
    public Meter StartMeter() => new(Processes);
}
