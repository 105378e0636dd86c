using System.CommandLine;
using System.Diagnostics;
using System.Text;
using Bayou.Load.JetStream;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Stan;

namespace Bayou.Load.Verbs;

/// <summary>Sends each kind of request ten times to a server that has just started, and compares the first with the tenth.</summary>
public sealed class FirstRequestsVerb
{
    private const int Rounds = 10;
    private const string Payload = "first";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly Option<string> _server = new("--server") { Description = "Server that is ready", DefaultValueFactory = _ => "nats://127.0.0.1:4222" };
    private readonly Option<string?> _cluster = new("--cluster-id") { Description = "Also time NATS Streaming's requests, with this cluster id" };
    private readonly Table _table = new(["request", "first, ms", "tenth, ms", "ratio"]);
    private readonly string _inbox = UniqueName.Inbox();
    private readonly string _prefix = "load-" + UniqueName.Token();
    private double _slowest;

    public static Command Create()
    {
        var verb = new FirstRequestsVerb();
        var command = new Command("first-requests", "Time the first and the tenth request of each kind on a server that has just started")
        {
            verb._server, verb._cluster,
        };
        command.SetAction(verb.Execute);
        return command;
    }

    /// <summary>Milliseconds of the slowest among the first requests of JetStream.</summary>
    public static double TimeSlowest(ServerUrl server)
    {
        var verb = new FirstRequestsVerb();
        verb.TimeAll(server, cluster: null);
        return verb._slowest;
    }

    private int Execute(ParseResult parse)
    {
        TimeAll(ServerUrl.Parse(parse.GetRequiredValue(_server)), parse.GetValue(_cluster));
        _table.Print(Console.Out);
        return 0;
    }

    private void TimeAll(ServerUrl server, string? cluster)
    {
        using var connection = NatsConnection.Open(server, "load-first-requests", Timeout);
        connection.Subscribe(_inbox);

        // A message to itself compiles this tool's own code, which would otherwise count for the first request.
        Time(connection, _inbox, Encoding.UTF8.GetBytes(Payload), out _);
        TimeJetStream(connection);
        if (cluster is not null)
        {
            TimeStan(connection, server, cluster);
        }
    }

    private void TimeJetStream(NatsConnection connection)
    {
        Ask("account info", "$JS.API.INFO", "");
        Ask("stream create", "$JS.API.STREAM.CREATE.@", """{"name":"@","allow_direct":true}""");
        Ask("publish", "@", Payload);
        Ask("stream info", "$JS.API.STREAM.INFO.@", "");
        Ask("direct get", "$JS.API.DIRECT.GET.@.@", "", CheckMessage);
        Ask("consumer create", "$JS.API.CONSUMER.CREATE.@.c", """{"stream_name":"@","config":{"durable_name":"c","ack_policy":"explicit"}}""");
        Ask("pull", "$JS.API.CONSUMER.MSG.NEXT.@.c", "1", CheckMessage);
        Ask("stream delete", "$JS.API.STREAM.DELETE.@", "");

        // "@" stands for the stream of a round.
        void Ask(string kind, string subject, string body, Action<byte[]>? check = null) => Measure(connection, kind,
            name => (subject.Replace("@", name, StringComparison.Ordinal), Encoding.UTF8.GetBytes(body.Replace("@", name, StringComparison.Ordinal))),
            check ?? (answer => JetStreamApi.Parse(kind, answer)));
    }

    private static void CheckMessage(byte[] answer)
    {
        if (Encoding.UTF8.GetString(answer) != Payload)
        {
            throw new LoadException("A get or a pull did not bring the published message.");
        }
    }

    private void TimeStan(NatsConnection connection, ServerUrl server, string cluster)
    {
        Measure(connection, "STAN connect",
            name => ($"_STAN.discover.{cluster}", new ProtobufWriter().Field(1, name).Field(2, UniqueName.Inbox()).ToArray()),
            static answer => StanSubjects.Parse(answer));
        using var other = NatsConnection.Open(server, "load-first-requests", Timeout);
        var session = StanSession.Open(other, cluster, "first");
        Measure(connection, "STAN publish to a new channel",
            name => (session.PublishSubject(name), new StanPublish(session, name, Encoding.UTF8.GetBytes(name), Encoding.UTF8.GetBytes(Payload)).Bytes),
            static answer => StanPublish.ReadAck(answer));
        session.Close();
    }

    private void Measure(NatsConnection connection, string kind, Func<string, (string Subject, byte[] Body)> makeRequest, Action<byte[]> check)
    {
        var times = new double[Rounds];
        for (var round = 0; round < Rounds; round++)
        {
            var (subject, body) = makeRequest($"{_prefix}-{round}");
            times[round] = Time(connection, subject, body, out var answer).TotalMilliseconds;
            check(answer);
        }

        _slowest = Math.Max(_slowest, times[0]);
        _table.Add([kind, $"{times[0]:F1}", $"{times[^1]:F1}", $"{times[0] / times[^1]:F1}"]);
    }

    private TimeSpan Time(NatsConnection connection, string subject, byte[] body, out byte[] answer)
    {
        var start = Stopwatch.GetTimestamp();
        connection.Publish(subject, _inbox, body);
        var reply = connection.Receive();
        var time = Stopwatch.GetElapsedTime(start);
        answer = reply.IsNoResponders ? throw new LoadException($"No server answers on {subject}.") : reply.Payload.ToArray();
        return time;
    }
}
