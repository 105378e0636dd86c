using System.Diagnostics;
using System.Text;
using Bayou.Load.Logs;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.JetStream;

/// <summary>
/// Publishes to a stream at a fixed rate, on one thread and without waiting for acknowledgements. After a lost connection it goes on at the next of its
/// servers, and repeats the open publishes with their ids.
/// </summary>
public sealed class RatePublisher(IReadOnlyList<ServerUrl> servers, string subject, Workload workload, int rate)
{
    public const int DefaultRate = 1000;

    /// <summary>A tool that is behind reads after so many publishes, or the time that answers lie unread would count as the server's.</summary>
    private const int MaxBurst = 256;

    private static readonly TimeSpan ConnectWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ConnectPause = TimeSpan.FromMilliseconds(10);

    private readonly DueLedger _ledger = new(rate, workload.Duration is { } time ? Math.Max(1, (long)(time.TotalSeconds * rate)) : workload.Messages);
    private readonly Payload _payload = workload.CreatePayload();
    private readonly string _idPrefix = UniqueName.Token();
    private long _start;
    private int _turn;

    /// <summary>The server of the last connection.</summary>
    public ServerUrl Server => servers[_turn % servers.Count];

    public bool HasStored { get; private set; }

    /// <summary>Why the last connection was lost or the last publish refused.</summary>
    public string LastFailure { get; private set; } = "The server was silent.";

    private TimeSpan Now => Stopwatch.GetElapsedTime(_start);

    private bool IsOver => _ledger.IsComplete || Now - workload.Timeout > _ledger.LastDue;

    /// <summary>Runs once: until the workload or <paramref name="end"/> ends the offer, and then until all is acknowledged or the timeout has passed.</summary>
    public RunResult Publish(CancellationToken end)
    {
        var (port, losses, hasEnded) = ((JetStreamPublishPort?)Connect(), 0, false);
        _start = Stopwatch.GetTimestamp();
        while (GoesOn())
        {
            try
            {
                port ??= Connect();
                _ledger.RepeatOpen(Now);
                for (var output = workload.CreateOutput(port.Connection); GoesOn();)
                {
                    Exchange(port, output);
                }
            }
            catch (LoadException exception)
            {
                LastFailure = exception.Message;
                _turn++;
                if (port is null)
                {
                    Thread.Sleep(ConnectPause);
                }
                else
                {
                    losses++;
                    port.Connection.Dispose();
                    port = null;
                }
            }
        }

        port?.Connection.Dispose();
        return new RunResult([.. _ledger.ToMetrics(Now), new("connection lost", losses, "times")]);

        bool GoesOn()
        {
            if (!hasEnded && end.IsCancellationRequested)
            {
                hasEnded = true;
                _ledger.EndAt(Now);
            }

            return !IsOver;
        }
    }

    private JetStreamPublishPort Connect()
    {
        var connection = NatsConnection.Open(Server, "load-rate", ConnectWait);
        connection.Socket.SendTimeout = (int)workload.Timeout.TotalMilliseconds;
        return new JetStreamPublishPort(connection, subject, _payload, idPrefix: _idPrefix);
    }

    /// <summary>Sends what is due, and reads answers or waits for the next time to send.</summary>
    private void Exchange(JetStreamPublishPort port, OutputBuffer output)
    {
        for (var (now, count) = (Now, 0); count < MaxBurst && _ledger.TryTake(now, out var number); count++)
        {
            port.Write(output, new Stamp(Publisher: 0, number, IsLast: false));
        }

        output.Flush();
        for (var wait = _ledger.NextSend() - Now; port.Connection.WaitForInput(wait); wait = TimeSpan.Zero)
        {
            ReadAnswers(port);
        }
    }

    private void ReadAnswers(JetStreamPublishPort port)
    {
        port.Connection.Fill();
        for (var now = Now; port.Connection.TryReceive(out var answer);)
        {
            if (JetStreamPublishPort.IsAck(answer))
            {
                HasStored = true;
                _ledger.Acknowledge(JetStreamPublishPort.NumberOf(answer), now);
            }
            else
            {
                LastFailure = answer.IsNoResponders ? "No stream takes publishes on this subject." : Encoding.UTF8.GetString(answer.Payload);
                _ledger.Refuse(JetStreamPublishPort.NumberOf(answer), now);
            }
        }
    }
}
