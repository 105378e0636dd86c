using System.Net;
using System.Net.Sockets;
using Bayou.Load;
using Bayou.Load.JetStream;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Load;

/// <summary>A run at a fixed rate against a stand-in for a server.</summary>
[Trait("Stage", "extended")]
public sealed class RateScenarioTests : IDisposable
{
    private static readonly JetStreamSettings Settings = new("file", Replicas: 1, MaxInFlight: 1, IsPull: false, PullBatch: 1, IsCompressed: false);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    /// <summary>The publishes that the stand-in had read when it got a PONG.</summary>
    private readonly TaskCompletionSource<int> _pong = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task ServerThatIsStillAwayAtTheEnd_LeavesTheFigures() =>
        Assert.Equal(2, (await RunUntilServerLeavesAsync(acknowledges: true)).Metrics.Single(static metric => metric.Name == "unanswered").Value);

    [Fact]
    public async Task RunWithoutAnyAcknowledgement_Fails() => Assert.StartsWith(
        "No publish was acknowledged.",
        (await Assert.ThrowsAsync<LoadException>(() => RunUntilServerLeavesAsync(acknowledges: false))).Message,
        StringComparison.Ordinal);

    /// <summary>All is due at once, and far more than the sockets hold. Answers that lay unread meanwhile would count as the server's time.</summary>
    [Fact]
    public async Task ToolThatIsBehind_ReadsBetweenItsWrites()
    {
        var workload = new Workload(Messages: 5000, Duration: null, SizeBytes: 16 << 10, Publishers: 0, Subscribers: 0, BatchBytes: 1024, Timeouts.Long);

        await RunAsync(workload, rate: int.MaxValue, static (number, ack) => number == 1 ? $"PING\r\n{ack}" : ack);

        Assert.InRange(await _pong.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken), 1, workload.Messages / 2);
    }

    public void Dispose() => _listener.Dispose();

    /// <summary>The server goes away for good, after at most one acknowledgement.</summary>
    private Task<RunResult> RunUntilServerLeavesAsync(bool acknowledges) => RunAsync(
        new Workload(Messages: 3, Duration: null, SizeBytes: 16, Publishers: 0, Subscribers: 0, BatchBytes: 1024, TimeSpan.FromSeconds(5)),
        rate: 100,
        (number, ack) => number == 3 ? null : number == 1 && acknowledges ? ack : "");

    private async Task<RunResult> RunAsync(Workload workload, int rate, Func<int, string, string?> answer)
    {
        _listener.Start();
        var context = RunContext.Of($"nats://{_listener.LocalEndpoint}", new ServerProcesses([]), new ProgressLine(isQuiet: true));
        var scenario = new RateScenario(workload, rate, static crew => new JetStreamStream(crew, Settings));

        // Threads of their own, so that a busy pool cannot make the server late. If one fails, so does the run.
        for (var connection = 0; connection < 2; connection++)
        {
            _ = Task.Factory.StartNew(() => Serve(answer), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }

        return await Task.Factory.StartNew(() => scenario.Run(context), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Serves the connection that makes the stream, or that of the publisher. No further connection is taken.</summary>
    /// <param name="answer">What to write for a publish, from its number and its acknowledgement; null ends the connection.</param>
    private void Serve(Func<int, string, string?> answer)
    {
        using var client = _listener.AcceptTcpClient();
        using var reader = new StreamReader(client.GetStream());
        using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true, NewLine = "\r\n" };
        writer.WriteLine("""INFO {"headers":true,"max_payload":1048576}""");
        var (sid, published) = ("", 0);
        while (reader.ReadLine() is { } line)
        {
            switch (line.Split(' '))
            {
                case ["PING"]:
                    writer.WriteLine("PONG");
                    break;
                case ["PONG"]:
                    _pong.TrySetResult(published);
                    break;
                case ["SUB", _, var number]:
                    sid = number;
                    break;
                case ["PUB", _, var reply, _]:
                    writer.WriteLine($"MSG {reply} {sid} 2\r\n{{}}");
                    break;
                case ["HPUB", _, var reply, _, _]:
                    _listener.Stop();
                    if (answer(++published, $"MSG {reply} {sid} 14\r\n{{\"stream\":\"s\"}}\r\n") is not { } text)
                    {
                        return;
                    }

                    writer.Write(text);
                    break;
            }
        }
    }
}
