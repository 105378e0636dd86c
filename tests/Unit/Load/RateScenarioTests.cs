using System.Net;
using System.Net.Sockets;
using Bayou.Load;
using Bayou.Load.JetStream;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;
using Xunit;

namespace Bayou.Unit.Load;

/// <summary>A run at a fixed rate against a stand-in for a server, which goes away for good.</summary>
[Trait("Stage", "extended")]
public sealed class RateScenarioTests : IDisposable
{
    private static readonly JetStreamSettings Settings = new("file", Replicas: 1, MaxInFlight: 1, IsPull: false, PullBatch: 1, IsCompressed: false);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    [Fact]
    public async Task ServerThatIsStillAwayAtTheEnd_LeavesTheFigures() =>
        Assert.Equal(2, (await RunAsync(acknowledges: true)).Metrics.Single(static metric => metric.Name == "unanswered").Value);

    [Fact]
    public async Task RunWithoutAnyAcknowledgement_Fails() => Assert.StartsWith(
        "No publish was acknowledged.", (await Assert.ThrowsAsync<LoadException>(() => RunAsync(acknowledges: false))).Message, StringComparison.Ordinal);

    public void Dispose() => _listener.Dispose();

    private async Task<RunResult> RunAsync(bool acknowledges)
    {
        _listener.Start();
        var workload = new Workload(Messages: 3, Duration: null, SizeBytes: 16, Publishers: 0, Subscribers: 0, BatchBytes: 1024, TimeSpan.FromSeconds(5));
        var context = RunContext.Of($"nats://{_listener.LocalEndpoint}", new ServerProcesses([]), new ProgressLine(isQuiet: true));
        var scenario = new RateScenario(workload, rate: 100, static crew => new JetStreamStream(crew, Settings));

        // Threads of their own, so that a busy pool cannot make the server late. If one fails, so does the run.
        for (var connection = 0; connection < 2; connection++)
        {
            _ = Task.Factory.StartNew(() => Serve(acknowledges), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }

        return await Task.Factory.StartNew(() => scenario.Run(context), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Serves the connection that makes the stream, or that of the publisher. The latter gets at most one acknowledgement.</summary>
    private void Serve(bool acknowledges)
    {
        using var client = _listener.AcceptTcpClient();
        using var reader = new StreamReader(client.GetStream());
        using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true, NewLine = "\r\n" };
        writer.WriteLine("""INFO {"headers":true,"max_payload":1048576}""");
        var (sid, published) = ("", 0);
        while (published < 3 && reader.ReadLine() is { } line)
        {
            switch (line.Split(' '))
            {
                case ["PING"]:
                    writer.WriteLine("PONG");
                    break;
                case ["SUB", _, var number]:
                    sid = number;
                    break;
                case ["PUB", _, var reply, _]:
                    writer.WriteLine($"MSG {reply} {sid} 2\r\n{{}}");
                    break;
                case [var verb, _, var reply, _, _] when verb == "HPUB" && published++ == 0:
                    _listener.Stop();
                    writer.Write(acknowledges ? $"MSG {reply} {sid} 14\r\n{{\"stream\":\"s\"}}\r\n" : "");
                    break;
            }
        }
    }
}
