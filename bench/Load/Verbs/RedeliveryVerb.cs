using System.CommandLine;
using System.Diagnostics;
using System.Text;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Stan;

namespace Bayou.Load.Verbs;

/// <summary>Leaves one message unacknowledged at many subscriptions, and measures how exactly each is sent it again when its ack wait is over.</summary>
public sealed class RedeliveryVerb
{
    private readonly HoldOptions _options = new(count: 1000);
    private readonly Option<int> _ackWait = new("--ack-wait") { Description = "Seconds after which a message comes again", DefaultValueFactory = _ => 1 };

    public static Command Create()
    {
        var verb = new RedeliveryVerb();
        var command = new Command("redelivery", "Leave a message unacknowledged at many STAN subscriptions; prints how late it comes again");
        verb._options.AddTo(command);
        command.Options.Add(verb._options.Stan.Channel);
        command.Options.Add(verb._ackWait);
        command.SetAction(verb.Execute);
        return command;
    }

    private int Execute(ParseResult parse)
    {
        var (count, ackWait) = (parse.GetValue(_options.Count), TimeSpan.FromSeconds(parse.GetValue(_ackWait)));
        var channel = parse.GetRequiredValue(_options.Stan.Channel);
        using var connection = NatsConnection.Open(_options.BindServer(parse), "load-redelivery", _options.BindTimeout(parse));
        var session = StanSession.Open(connection, parse.GetRequiredValue(_options.Stan.ClusterId), "redelivery");
        for (var i = 0; i < count; i++)
        {
            var inbox = UniqueName.Inbox();
            connection.Subscribe(inbox);
            session.Subscribe(channel, inbox, maxInFlight: 1, StartPosition.NewOnly, ackWait);
        }

        var message = new StanPublish(session, channel, Encoding.ASCII.GetBytes(UniqueName.Token()), Payload.Create(Stamp.Size));
        connection.Publish(session.PublishSubject(channel), null, message.Bytes);
        Print(Measure(session, ackWait, _options.BindHold(parse)), count);
        return 0;
    }

    /// <summary>Lateness of each redelivery, and the number of those that came too early.</summary>
    private static (LatencyHistogram Late, int Count, int Early) Measure(StanSession session, TimeSpan ackWait, TimeSpan time)
    {
        var late = new LatencyHistogram();
        var (count, early) = (0, 0);
        Dictionary<int, long> last = [];
        for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time;)
        {
            var message = session.Connection.Receive();
            if (session.TryAnswerHeartbeat(message))
            {
                continue;
            }

            var now = Stopwatch.GetTimestamp();
            if (last.TryGetValue(message.Sid, out var before))
            {
                var lateness = Stopwatch.GetElapsedTime(before, now) - ackWait;
                late.Record((long)Math.Max(0, lateness.TotalNanoseconds));
                count++;
                early += lateness < TimeSpan.FromMilliseconds(-10) ? 1 : 0;
            }

            last[message.Sid] = now;
        }

        return (late, count, early);
    }

    private static void Print((LatencyHistogram Late, int Count, int Early) measured, int subscriptions)
    {
        var figures = string.Join(", ", measured.Late.ToMetrics().Select(metric => $"{metric.Name} {metric.Value / 1000:F1} ms"));
        Console.Out.WriteLine(
            $"{measured.Count:N0} redeliveries to {subscriptions:N0} subscriptions, late by {figures}; {measured.Early:N0} came more than 10 ms early");
    }
}
