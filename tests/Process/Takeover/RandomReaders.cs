using System.Text;
using Bayou.TestKit.Nats;

namespace Bayou.ProcessTests.Takeover;

/// <summary>
/// Consumers that begin anywhere, at any time, and whose filters change while messages are pending. Their streams have each kind of retention. A request
/// that the server refuses is a step without an effect.
/// </summary>
internal sealed class RandomReaders(int seed)
{
    /// <summary>The only stream whose consumers have memory storage, so that nats-server neither saves nor restores their positions.</summary>
    public const string Forgetful = "READ_MEMORY";

    public const string Queue = "READ_JOBS";

    private const int SubjectCount = 4;
    private const int MaxConsumers = 6;

    private static readonly (string Name, string Settings)[] Streams =
    [
        ("READ_WHOLE", ""),
        ("READ_TAIL", ""","max_msgs":12"""),
        ("READ_KEYS", ""","max_msgs_per_subject":3"""),
        (Queue, ""","retention":"workqueue" """),
        ("READ_WANTED", ""","retention":"interest" """),
        (Forgetful, ""),
    ];

    private readonly Random _random = new(seed);
    private readonly List<Reader> _readers = [];
    private readonly List<NatsMessage> _unanswered = [];

    /// <summary>Whether a consumer gives messages up, which a server that only knows its ack floor delivers once more.</summary>
    public bool GivesUp(string consumer) => _readers.Exists(reader => reader.Name == consumer && reader.GivesUp);

    /// <summary>
    /// Whether nats-server saves less of a consumer than it knows, so that it would deliver more after its own restart too. Only memory has the choice of the
    /// last values, and the file of 2.9 lacks some acks that cover all earlier messages.
    /// </summary>
    public bool IsSavedInPart(string consumer) => _readers.Find(reader => reader.Name == consumer)?.Settings is { } settings
        && (settings.Contains("last_per_subject", StringComparison.Ordinal)
            || (Site.IsNats29 && settings.Contains("ack_policy\":\"all", StringComparison.Ordinal)));

    /// <summary>
    /// Whether a consumer has never got a message that its present filter selects, and that only the memory of nats-server keeps from it. That saves late
    /// what a former filter has passed over. And once a filter is removed, 2.15 counts no new messages, and answers a pull that does not wait with none.
    /// </summary>
    public bool IsWithheld(Debt debt) =>
        _readers.Exists(reader => reader.Name == debt.Consumer && reader.LastGot < debt.Sequence && debt.Sequence <= reader.WithheldTo);

    public async Task RunAsync(NatsConnection client, int steps)
    {
        foreach (var (name, settings) in Streams)
        {
            await client.CreateStreamAsync(name, settings);
        }

        for (var step = 0; step < steps; step++)
        {
            var stream = Streams[_random.Next(Streams.Length)].Name;
            var readers = _readers.FindAll(reader => reader.Stream == stream);
            var reader = readers.Count == 0 ? null : readers[_random.Next(readers.Count)];
            await (_random.Next(100) switch
            {
                < 50 => client.StoreAsync($"{stream}.{_random.Next(SubjectCount)}", $"step {step}"),
                < 60 when readers.Count < MaxConsumers => CreateAsync(client, stream, $"c{step}"),
                _ when reader is null => CreateAsync(client, stream, $"c{step}"),
                < 82 => ConsumeAsync(client, reader),
                < 92 => ChangeFilterAsync(client, reader, step),
                < 97 => AnswerLateAsync(client),
                _ => DeleteAsync(client, stream),
            });
        }
    }

    private async Task<bool> TryPutAsync(NatsConnection client, Reader reader, string filter)
    {
        // nats-server 2.9 takes an update that gives a job two consumers, and cannot restore the result.
        if (reader.Stream == Queue && _readers.Exists(other => other.Name != reader.Name && other.Filter == filter))
        {
            return false;
        }

        var config = $$"""{"durable_name":"{{reader.Name}}","ack_wait":3600000000000{{reader.Settings}}{{filter}} }""";
        var request = Encoding.UTF8.GetBytes($$"""{"stream_name":"{{reader.Stream}}","config":{{config}} }""");
        var answer = await client.RequestAsync($"$JS.API.CONSUMER.DURABLE.CREATE.{reader.Stream}.{reader.Name}", request);
        var isTaken = !answer.Text.Contains("\"error\"", StringComparison.Ordinal);
        reader.Filter = isTaken ? filter : reader.Filter;
        return isTaken;
    }

    private string DrawFilter(string stream) => (_random.Next(6), _random.Next(SubjectCount)) switch
    {
        (0, _) when stream != Queue => "",
        (1, var first) when !Site.IsNats29 => $",\"filter_subjects\":[\"{stream}.{first}\",\"{stream}.{(first + 1) % SubjectCount}\"]",
        (_, var only) => $",\"filter_subject\":\"{stream}.{only}\"",
    };

    private async Task CreateAsync(NatsConnection client, string stream, string name)
    {
        var (isQueue, last) = (stream == Queue, (await client.StateOfAsync(stream)).Number("last_seq"));
        var start = (isQueue ? 0 : _random.Next(9)) switch
        {
            1 or 2 => "\"new\"",
            3 => "\"last\"",
            4 => "\"last_per_subject\"",
            5 => $"\"by_start_sequence\",\"opt_start_seq\":{1 + _random.NextInt64(last + 1)}",
            6 => "\"by_start_time\",\"opt_start_time\":\"2020-01-01T00:00:00Z\"",
            7 => "\"by_start_time\",\"opt_start_time\":\"2200-01-01T00:00:00Z\"",
            _ => "\"all\"",
        };
        var acks = !isQueue && _random.Next(6) == 0 ? "all" : "explicit";
        var givesUp = acks == "explicit" && _random.Next(4) == 0;
        var more = (givesUp ? ",\"max_deliver\":2" : "") + (stream == Forgetful ? ",\"mem_storage\":true" : "");
        var reader = new Reader(stream, name, $",\"deliver_policy\":{start},\"ack_policy\":\"{acks}\"{more}", givesUp, IsIdle: _random.Next(5) == 0);
        if (await TryPutAsync(client, reader, DrawFilter(stream)))
        {
            _readers.Add(reader);
        }
    }

    private async Task ConsumeAsync(NatsConnection client, Reader reader)
    {
        foreach (var delivery in reader.IsIdle ? [] : await client.PullAsync(reader.Stream, reader.Name, _random.Next(1, 4)))
        {
            reader.LastGot = Math.Max(reader.LastGot, Observation.SequenceOf(delivery));
            switch (_random.Next(10))
            {
                case < 4:
                    await client.AnswerAsync(delivery, "+ACK");
                    break;
                case < 7 when reader.GivesUp:
                    await client.AnswerAsync(delivery, "-NAK");
                    break;
                case < 6:
                    await client.AnswerAsync(delivery, """-NAK {"delay":7200000000000}""");
                    break;
                default:
                    _unanswered.Add(delivery);
                    break;
            }
        }
    }

    /// <summary>First gives the consumer work, since most have none by chance.</summary>
    private async Task ChangeFilterAsync(NatsConnection client, Reader reader, int step)
    {
        for (var token = 0; token < SubjectCount; token++)
        {
            await client.StoreAsync($"{reader.Stream}.{token}", $"step {step}");
        }

        await ConsumeAsync(client, reader);
        var former = reader.Filter;
        if (await TryPutAsync(client, reader, DrawFilter(reader.Stream)) && reader.Filter != former)
        {
            reader.WithheldTo = reader.Filter.Length == 0 && !Site.IsNats29 ? long.MaxValue : (await client.StateOfAsync(reader.Stream)).Number("last_seq");
        }
    }

    private async Task AnswerLateAsync(NatsConnection client)
    {
        if (_unanswered.Count > 0)
        {
            var delivery = _unanswered[_random.Next(_unanswered.Count)];
            _unanswered.Remove(delivery);
            await client.AnswerAsync(delivery, "+ACK");
        }
    }

    /// <summary>Only where limits or acks leave gaps anyway. nats-server 2.9 cannot restore a stream with a gap, and the others are to get there.</summary>
    private async Task DeleteAsync(NatsConnection client, string stream)
    {
        if (stream is Queue or "READ_WANTED" && await client.StateOfAsync(stream) is var state && state.Number("messages") > 0)
        {
            var sequence = _random.NextInt64(state.Number("first_seq"), state.Number("last_seq") + 1);
            await client.TryAsync($"$JS.API.STREAM.MSG.DELETE.{stream}", $$"""{"seq":{{sequence}},"no_erase":true}""");
        }
    }

    private sealed record Reader(string Stream, string Name, string Settings, bool GivesUp, bool IsIdle)
    {
        public string Filter { get; set; } = "";

        public long LastGot { get; set; }

        public long WithheldTo { get; set; }
    }
}
