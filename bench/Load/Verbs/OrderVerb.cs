using System.Buffers.Binary;
using System.CommandLine;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Load.JetStream;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;

namespace Bayou.Load.Verbs;

/// <summary>
/// Fills a stream, and drains it by turns with an ordinary consumer and with one that is ordered by subject. One thread plays all workers. A message that
/// overtakes another of its key fails the run.
/// </summary>
public sealed class OrderVerb
{
    private const int PayloadBytes = 128;
    private const int Window = 1000;

    private readonly HoldOptions _options = new(count: 1_000_000);
    private readonly Option<int> _keys = new("--keys") { Description = "Subjects, which take turns", DefaultValueFactory = _ => 10_000 };
    private readonly Option<bool> _random = new("--random") { Description = "Draw the subject of each message instead" };
    private readonly Option<bool> _stuck = new("--stuck") { Description = "Give every other message to one more key, whose first is never acknowledged" };
    private readonly Option<int> _workers = new("--workers") { Description = "Messages in hand at a time", DefaultValueFactory = _ => 1000 };
    private readonly Option<double> _work = new("--work") { Description = "Milliseconds that a worker takes for a message" };
    private readonly Option<int> _ahead = new("--ahead") { Description = "Messages that are asked for before a worker is free, as client libraries do" };
    private readonly Option<int> _rounds = new("--rounds") { Description = "Runs of each consumer", DefaultValueFactory = _ => 3 };
    private readonly Option<bool> _alone = new("--ordered-only") { Description = "Leave the ordinary consumer out, as for reading the memory" };

    public static Command Create()
    {
        var verb = new OrderVerb();
        var command = new Command("order", "Drain a stream with and without order by key; prints the rates and the server's memory");
        verb._options.AddTo(command, usesStan: false);
        foreach (var option in new Option[] { verb._keys, verb._random, verb._stuck, verb._workers, verb._work, verb._ahead, verb._rounds, verb._alone })
        {
            command.Options.Add(option);
        }

        command.SetAction(verb.Execute);
        return command;
    }

    private int Execute(ParseResult parse)
    {
        var (stream, memory) = ("load-" + UniqueName.Token(), new MemoryLog(_options.BindProcesses(parse)));
        var api = Connect(parse);
        using (api)
        {
            var requests = new JetStreamApi(api);
            requests.CreateStream(stream, $"{stream}.*", new JetStreamSettings("file", Replicas: 1, 0, IsPull: true, 0, IsCompressed: false));
            var count = Fill(parse, stream);
            memory.Print("filled");
            for (var round = 0; round < 2 * parse.GetValue(_rounds); round++)
            {
                var isOrdered = round % 2 == 1;
                if (isOrdered || !(parse.GetValue(_alone) || parse.GetValue(_stuck)))
                {
                    requests.CreateConsumer(stream, $"c{round}", new JsonObject
                    {
                        ["max_ack_pending"] = Math.Max(Window, 2 * (parse.GetValue(_workers) + parse.GetValue(_ahead))),
                        ["max_waiting"] = Math.Max(Window, parse.GetValue(_workers)),
                        ["ack_wait"] = TimeSpan.FromHours(1).Ticks * TimeSpan.NanosecondsPerTick,
                        ["metadata"] = new JsonObject { ["bayou.order_by"] = isOrdered ? "subject" : "off" },
                    });
                    var rate = Drain(parse, $"{stream}.c{round}", count, isOrdered);
                    var share = parse.GetValue(_work) is > 0 and var work ? $", {rate * work / 1000 / parse.GetValue(_workers):P1} of the workers' limit" : "";
                    Console.Out.WriteLine($"{(isOrdered ? "ordered " : "ordinary")} {rate:N0} messages a second{share}");
                    memory.Print("drained");
                }
            }

            requests.DeleteStream(stream);
        }

        return 0;
    }

    private NatsConnection Connect(ParseResult parse) => NatsConnection.Open(_options.BindServer(parse), "load-order", _options.BindTimeout(parse));

    /// <summary>Publishes messages that name their key and their number in it, and returns how many can be finished.</summary>
    private int Fill(ParseResult parse, string stream)
    {
        using var connection = Connect(parse);
        var (inbox, output, payload, random) = (UniqueName.Inbox(), new OutputBuffer(connection), new byte[PayloadBytes], new Random(1));
        var (count, keys, isStuck, isRandom) = (parse.GetValue(_options.Count), parse.GetValue(_keys), parse.GetValue(_stuck), parse.GetValue(_random));
        var numbers = new int[keys + 1];
        connection.Subscribe(inbox);
        for (var i = 0; i < count; i++)
        {
            var key = isStuck && i % 2 == 0 ? keys : isRandom ? random.Next(keys) : (isStuck ? i / 2 : i) % keys;
            BinaryPrimitives.WriteInt32LittleEndian(payload, key);
            BinaryPrimitives.WriteInt32LittleEndian(payload.AsSpan(sizeof(int)), numbers[key]++);
            var isAsked = i % Window == Window - 1 || i == count - 1;
            output.Write(PublishOperation.Encode($"{stream}.{key}", isAsked ? inbox : null, payload));
            if (isAsked)
            {
                output.Flush();
                connection.Receive();
            }
        }

        return count - numbers[keys];
    }

    /// <summary>Acknowledges each message after the time of its work, and only then asks for another. Returns the messages a second.</summary>
    private double Drain(ParseResult parse, string consumer, int count, bool isOrdered)
    {
        using var connection = Connect(parse);
        var (inbox, output, keys) = (UniqueName.Inbox(), new OutputBuffer(connection), parse.GetValue(_keys));
        var (work, finished) = ((long)(parse.GetValue(_work) * Stopwatch.Frequency / 1000), new int[keys + 1]);
        var (inHand, arrived, workers) = (new Queue<(long DoneAt, int Key, byte[] Ack)>(), new Queue<(int Key, byte[] Ack)>(), parse.GetValue(_workers));
        connection.Subscribe(inbox);
        var begun = Stopwatch.GetTimestamp();
        for (var (left, free) = (count, workers + parse.GetValue(_ahead)); left > 0;)
        {
            // One request for all free workers, as client libraries make it: a server takes the requests of one connection one at a time.
            if (free > 0)
            {
                output.Write(PublishOperation.Encode($"$JS.API.CONSUMER.MSG.NEXT.{consumer}", inbox, Encoding.ASCII.GetBytes($"{free}")));
                free = 0;
            }

            output.Flush();
            var wait = inHand.TryPeek(out var first) ? Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), first.DoneAt) : (TimeSpan?)null;
            if (wait is not { } rest || connection.Socket.Poll(rest > TimeSpan.Zero ? rest : TimeSpan.Zero, System.Net.Sockets.SelectMode.SelectRead))
            {
                connection.Fill();
            }

            while (connection.TryReceive(out var message))
            {
                var key = message.Payload.Length == PayloadBytes ? BinaryPrimitives.ReadInt32LittleEndian(message.Payload)
                    : throw new LoadException($"The consumer sent a status instead of a message: {Encoding.UTF8.GetString(message.Headers)}");
                if (isOrdered && BinaryPrimitives.ReadInt32LittleEndian(message.Payload[sizeof(int)..]) != finished[key])
                {
                    throw new LoadException($"A message of key {key} came out of its order.");
                }

                if (key < keys)
                {
                    arrived.Enqueue((key, [.. "PUB "u8, .. message.ReplyTo, .. " 4\r\n+ACK\r\n"u8]));
                }
            }

            BeginWork();
            for (var now = Stopwatch.GetTimestamp(); inHand.TryPeek(out first) && first.DoneAt <= now; (left, free) = (left - 1, free + 1))
            {
                finished[first.Key]++;
                output.Write(inHand.Dequeue().Ack);
            }

            BeginWork();
        }

        output.Flush();
        return count / Stopwatch.GetElapsedTime(begun).TotalSeconds;

        void BeginWork()
        {
            for (var now = Stopwatch.GetTimestamp(); inHand.Count < workers && arrived.TryDequeue(out var next);)
            {
                inHand.Enqueue((now + work, next.Key, next.Ack));
            }
        }
    }
}
