using System.CommandLine;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Load.JetStream;
using Bayou.Load.Nats;

namespace Bayou.Load.Verbs;

/// <summary>Creates many streams, lists them, and deletes them again.</summary>
public sealed class StreamsVerb
{
    private const int PageSize = 256;
    private const int Lists = 5;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly Option<string> _server = new("--server") { Description = "Server with JetStream", DefaultValueFactory = _ => "nats://127.0.0.1:4222" };
    private readonly Option<int> _count = new("--count", "-n") { Description = "Streams", DefaultValueFactory = _ => 1000 };
    private readonly Option<int> _window = new("--window") { Description = "Requests under way at once", DefaultValueFactory = _ => 32 };
    private readonly string _inbox = UniqueName.Inbox();

    public static Command Create()
    {
        var verb = new StreamsVerb();
        var command = new Command("streams", "Create JetStream streams, list them five times and delete them; prints the times")
        {
            verb._server, verb._count, verb._window,
        };
        command.SetAction(verb.Execute);
        return command;
    }

    private int Execute(ParseResult parse)
    {
        var (count, window) = (parse.GetValue(_count), parse.GetValue(_window));
        if (count < 1 || window < 1)
        {
            throw new LoadException("--count and --window must be at least 1.");
        }

        using var connection = NatsConnection.Open(ServerUrl.Parse(parse.GetRequiredValue(_server)), "load-streams", Timeout);
        connection.Subscribe(_inbox);
        var prefix = "load-" + UniqueName.Token();
        string[] names = [.. Enumerable.Range(0, count).Select(index => $"{prefix}-{index}")];
        (string, string)[] pages = [.. names.Chunk(PageSize).Select(static (_, page) => ("STREAM.LIST", $$"""{"offset":{{page * PageSize}}}"""))];

        var created = Ask(connection, Array.ConvertAll(names, static name => ($"STREAM.CREATE.{name}", $$"""{"name":"{{name}}"}""")), window).Time;
        var lists = Enumerable.Range(0, Lists).Select(_ => Ask(connection, pages, window: 1)).ToList();
        if (lists.Exists(list => list.Answers.Sum(static page => page["streams"]?.AsArray().Count ?? 0) < count))
        {
            throw new LoadException("A list lacks streams.");
        }

        var deleted = Ask(connection, Array.ConvertAll(names, static name => ($"STREAM.DELETE.{name}", "")), window).Time;
        Console.Out.WriteLine(
            $"{count:N0} streams, {window} at a time: created in {created.TotalSeconds:F2} s, " +
            $"listed in {string.Join(", ", lists.Select(static list => $"{list.Time.TotalMilliseconds:F0}"))} ms, deleted in {deleted.TotalSeconds:F2} s");
        return 0;
    }

    /// <summary>Times API requests. The answers are parsed afterwards, so that this tool's work does not count.</summary>
    private (TimeSpan Time, List<JsonNode> Answers) Ask(NatsConnection connection, (string Operation, string Body)[] requests, int window)
    {
        var (start, answers) = (Stopwatch.GetTimestamp(), new List<byte[]>());
        for (var sent = 0; answers.Count < requests.Length;)
        {
            if (sent < requests.Length && sent - answers.Count < window)
            {
                var (operation, body) = requests[sent++];
                connection.Publish("$JS.API." + operation, _inbox, Encoding.UTF8.GetBytes(body));
            }
            else
            {
                answers.Add(connection.Receive().Payload.ToArray());
            }
        }

        return (Stopwatch.GetElapsedTime(start), answers.ConvertAll(static answer => JetStreamApi.Parse("A request about streams", answer)));
    }
}
