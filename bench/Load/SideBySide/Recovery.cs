using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;

namespace Bayou.Load.SideBySide;

/// <summary>Times how long a cluster of three takes to be whole again.</summary>
public static class Recovery
{
    private const int MessageBytes = 16 << 10;
    private const int Window = 16;

    /// <summary>Waits until a new cluster can place a stream on all its servers.</summary>
    public static void AwaitPlacement(Servers servers) =>
        AskAll(servers, [("$JS.API.STREAM.CREATE.probe", """{"name":"probe","num_replicas":3}""")]);

    /// <summary>Waits until the stream of a subject has stored a message.</summary>
    public static void AwaitPublish(Servers servers, string subject) => AskAll(servers, [(subject, "probe")]);

    /// <summary>Seconds from the start of a server without data until it has its copy of a stream.</summary>
    public static double TimeCopy(MeasuredProgram program, long bytes)
    {
        using var servers = Servers.Start(program, count: 3);
        AskAll(servers, [("$JS.API.STREAM.CREATE.large", """{"name":"large","num_replicas":3}""")]);
        var (count, payload) = (bytes / MessageBytes, new byte[MessageBytes]);
        using (var connection = NatsConnection.Open(servers.Url, "load-copy", TimeSpan.FromMinutes(1)))
        {
            var (inbox, output) = (UniqueName.Inbox(), new OutputBuffer(connection));
            connection.Subscribe(inbox);
            for (var i = 1; i <= count; i++)
            {
                Random.Shared.NextBytes(payload);
                var isAsked = i % 64 == 0 || i == count;
                output.Write(PublishOperation.Encode("large", isAsked ? inbox : null, payload));
                if (isAsked)
                {
                    output.Flush();
                    connection.Receive();
                }
            }
        }

        servers.Until("filled", () => servers.CountMessages(1) >= count && servers.CountMessages(2) >= count);
        servers.Replace(2);
        var begun = Stopwatch.GetTimestamp();
        servers.Until("current", () => servers.IsHealthy(2) && servers.CountMessages(2) >= count);
        return Stopwatch.GetElapsedTime(begun).TotalSeconds;
    }

    /// <summary>Seconds from the start of all servers until the consumer of every stream answers.</summary>
    public static double TimeStart(MeasuredProgram program, int streams)
    {
        using var servers = Servers.Start(program, count: 3);
        string[] names = [.. Enumerable.Range(0, streams).Select(static number => $"s{number}")];
        AskAll(servers, names.Select(static name => ($"$JS.API.STREAM.CREATE.{name}", $$"""{"name":"{{name}}","num_replicas":3}""")));
        AskAll(servers, names.Select(static name =>
            ($"$JS.API.CONSUMER.DURABLE.CREATE.{name}.c", $$"""{"stream_name":"{{name}}","config":{"durable_name":"c","ack_policy":"explicit"} }""")));
        AskAll(servers, names.Select(static name => (name, "one")));
        servers.StopAll();
        var begun = Stopwatch.GetTimestamp();
        servers.BeginAll();
        AskAll(servers, names.Select(static name => ($"$JS.API.CONSUMER.INFO.{name}.c", "")));
        return Stopwatch.GetElapsedTime(begun).TotalSeconds;
    }

    /// <summary>Repeats requests until each has had an answer without an error.</summary>
    private static void AskAll(Servers servers, IEnumerable<(string Subject, string Body)> requests)
    {
        var open = requests.Index().ToDictionary(static request => $"{request.Index}", static request => request.Item, StringComparer.Ordinal);
        servers.Until("answering", () =>
        {
            try
            {
                Ask(servers.Url, open);
            }
            catch (LoadException)
            {
                // The server does not listen yet, or has dropped a request while it elects leaders.
            }

            return open.Count == 0;
        });
    }

    private static void Ask(ServerUrl server, Dictionary<string, (string Subject, string Body)> open)
    {
        using var connection = NatsConnection.Open(server, "load-recovery", TimeSpan.FromSeconds(2));
        var (inbox, requests) = (UniqueName.Inbox() + ".", open.ToList());
        connection.Subscribe(inbox + "*");
        for (var (sent, answered) = (0, 0); answered < requests.Count;)
        {
            if (sent < requests.Count && sent - answered < Window)
            {
                var (name, (subject, body)) = requests[sent++];
                connection.Publish(subject, inbox + name, Encoding.UTF8.GetBytes(body));
                continue;
            }

            var answer = connection.Receive();
            answered++;
            if (!answer.Payload.IsEmpty && JsonNode.Parse(answer.Payload)?["error"] is null)
            {
                open.Remove(Encoding.UTF8.GetString(answer.Subject[inbox.Length..]));
            }
        }
    }
}
