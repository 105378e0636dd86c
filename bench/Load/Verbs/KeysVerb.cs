using System.CommandLine;
using Bayou.Load.KeyValue;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.Verbs;

/// <summary>Fills a key-value bucket that stays, and updates its keys: for the memory of a server, the space on its disk, and its next start.</summary>
public sealed class KeysVerb
{
    private readonly HoldOptions _options = new(count: 1_000_000);
    private readonly Option<long> _updates = new("--updates") { Description = "Further values, for random keys", DefaultValueFactory = _ => 0 };
    private readonly Option<int> _size = new("--size", "-s") { Description = "Payload bytes", DefaultValueFactory = _ => 128 };
    private readonly Option<int> _window = new("--window") { Description = "Unacknowledged puts", DefaultValueFactory = _ => LogOptions.DefaultWindow };

    /// <summary>Name of the bucket; <c>first-get</c> wants the same.</summary>
    public static Option<string> Bucket() => new("--bucket") { Description = "Name of the bucket", DefaultValueFactory = _ => "load-keys" };

    public static Command Create()
    {
        var (verb, bucket) = (new KeysVerb(), Bucket());
        var command = new Command("keys", "Fill a key-value bucket with keys of 20 bytes, and leave it there; prints the server's memory");
        verb._options.AddTo(command, usesStan: false);
        foreach (var option in new Option[] { bucket, verb._updates, verb._size, verb._window })
        {
            command.Options.Add(option);
        }

        command.SetAction(parse => verb.Execute(parse, parse.GetRequiredValue(bucket)));
        return command;
    }

    private int Execute(ParseResult parse, string name)
    {
        var memory = new MemoryLog(_options.BindProcesses(parse));
        memory.Print("before");
        var count = parse.GetValue(_options.Count);
        using var crew = new Crew(_options.BindServer(parse), _options.BindTimeout(parse));
        var bucket = new KeyValueBucket(crew, new KeySpread(count), "file", replicas: 1, name);
        var workload = new Workload(
            count + parse.GetValue(_updates), Duration: null, Math.Max(Stamp.Size, parse.GetValue(_size)), Publishers: 1, Subscribers: 0,
            OutputBuffer.DefaultBatchBytes, _options.BindTimeout(parse));
        LogReplayScenario.Fill(crew, bucket, workload, parse.GetValue(_window), new ProgressLine(isQuiet: false));
        memory.Print($"{count:N0} keys, {workload.Messages:N0} values");
        Thread.Sleep(_options.BindHold(parse));
        memory.Print("after waiting");
        return 0;
    }
}
