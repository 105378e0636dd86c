using System.CommandLine;
using System.Diagnostics;
using Bayou.Load.KeyValue;
using Bayou.Load.Nats;

namespace Bayou.Load.Verbs;

/// <summary>Waits for a server that is starting, and measures how soon it has the value of a key.</summary>
public sealed class FirstGetVerb
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private readonly Option<string> _server = new("--server") { Description = "Server that starts", DefaultValueFactory = _ => "nats://127.0.0.1:4222" };
    private readonly Option<int> _pid = new("--pid") { Description = "Its process id", Required = true };
    private readonly Option<long> _count = new("--count", "-n") { Description = "Keys of the bucket", DefaultValueFactory = _ => 1_000_000 };
    private readonly Option<string> _bucket = KeysVerb.Bucket();
    private readonly Option<double> _timeout = new("--timeout") { Description = "Seconds after which the server has failed", DefaultValueFactory = _ => 60 };

    public static Command Create()
    {
        var verb = new FirstGetVerb();
        var command = new Command("first-get", "Get a key of the bucket that 'keys' has left as soon as a server can answer; times are since its start");
        foreach (var option in new Option[] { verb._server, verb._pid, verb._count, verb._bucket, verb._timeout })
        {
            command.Options.Add(option);
        }

        command.SetAction(verb.Execute);
        return command;
    }

    private int Execute(ParseResult parse)
    {
        using var process = Process.GetProcessById(parse.GetValue(_pid));
        var (start, timeLimit) = (process.StartTime, TimeSpan.FromSeconds(parse.GetValue(_timeout)));
        using var connection = Connect(ServerUrl.Parse(parse.GetRequiredValue(_server)), start, timeLimit);
        var connected = DateTime.Now - start;
        var reader = new KeyReader(connection, parse.GetRequiredValue(_bucket), new KeySpread(parse.GetValue(_count)));
        while (!reader.TryGet(publish: 0))
        {
            GiveUpAfter(start, timeLimit);
            Thread.Sleep(Pause);
        }

        var answered = DateTime.Now - start;
        process.Refresh();
        Console.Out.WriteLine(
            $"first get after {answered.TotalSeconds:F2} s, connected after {connected.TotalSeconds:F2} s, " +
            $"processor time {process.TotalProcessorTime.TotalSeconds:F2} s, memory {process.WorkingSet64 / 1048576.0:F0} MiB");
        return 0;
    }

    private static NatsConnection Connect(ServerUrl server, DateTime start, TimeSpan timeLimit)
    {
        while (true)
        {
            try
            {
                return NatsConnection.Open(server, "load-first-get", timeLimit);
            }
            catch (LoadException)
            {
                GiveUpAfter(start, timeLimit);
                Thread.Sleep(Pause);
            }
        }
    }

    private static void GiveUpAfter(DateTime start, TimeSpan timeLimit)
    {
        if (DateTime.Now - start > timeLimit)
        {
            throw new LoadException($"The server had no value after {timeLimit.TotalSeconds:0.#} s.");
        }
    }
}
