using Bayou.Fuzz.Runs;
using static Bayou.Fuzz.Requests.Values;

namespace Bayou.Fuzz.Requests;

/// <summary>
/// Draws the steps of a round: three streams with a few features each, and requests that mostly fit those features. It hears no answers, so a seed gives the
/// same steps whatever the server does; only times near the present differ.
/// </summary>
internal sealed partial class Script
{
    private const int Draws = 120;

    private readonly Dice _dice;
    private readonly int _servers;
    private readonly ServerSetup _setup;
    private readonly Values _values;
    private readonly Bodies _bodies;
    private readonly Messages _messages;
    private readonly StanScript _stan;
    private readonly Dictionary<string, Dictionary<string, string>> _streams = [];
    private readonly Dictionary<(string Stream, string Name), Dictionary<string, string>> _consumers = [];

    /// <summary>Whether a stream may have been told to store without an answer.</summary>
    private bool _mayBeMute;

    public Script(Dice dice, int servers, ServerSetup setup)
    {
        (_dice, _servers, _setup, _values) = (dice, servers, setup, new Values(dice));
        (_bodies, _messages, _stan) = (new Bodies(_values), new Messages(_values), new StanScript(_values));
    }

    private string Stream => _values.Stream;

    private Dictionary<string, string> Config => _streams[Stream];

    public IEnumerable<Step> Draw()
    {
        (int, Func<IEnumerable<Step>>)[] kinds =
        [
            (34, Publish), (4, PublishAtomically), (3, PublishFast), (12, PutConsumer), (8, Pull), (7, Acknowledge), (7, Read), (4, Steer), (3, Remove),
            (4, UpdateStream), (1, ReplaceStream), (3, Restore), (3, Describe), (2, Administer), (3, _stan.Draw),
            (1, () => [new Wait(TimeSpan.FromMilliseconds(_dice.Between(50, 400)))]),
        ];
        var restart = _dice.OneIn(3 * _servers) ? _dice.Between(Draws / 2, Draws + (Draws / 4)) : int.MaxValue;
        for (var i = 0; i < Draws; i++)
        {
            _values.Stream = i < Streams.Length ? Streams[i] : _dice.Pick(Streams);
            var server = _dice.Between(0, _servers - 1);
            foreach (var step in i < Streams.Length ? CreateStream() : i < 2 * Streams.Length ? PutConsumer() : _dice.Weigh(kinds)())
            {
                yield return step switch
                {
                    Request request => Fit(request, server),
                    Upload upload => upload with { Request = Fit(upload.Request, server) },
                    _ => step,
                };
            }

            if (i == restart)
            {
                yield return new RestartStep(Restart.Draw(_dice, _servers));
            }
        }

        // Long enough for the shortest schedules, TTLs and markers.
        yield return new Wait(TimeSpan.FromMilliseconds(1600));
        if (restart is >= Draws and < int.MaxValue)
        {
            yield return new RestartStep(Restart.Draw(_dice, _servers));
        }
    }

    /// <summary>Keeps a request within what the protocol lets through: the parser's answer to anything else is to close the connection.</summary>
    private Request Fit(Request request, int server)
    {
        const int MaxPayload = 1024 * 1024;
        _mayBeMute |= request.Payload.Contains("no_ack", StringComparison.OrdinalIgnoreCase);
        var (reply, headers) = (Token(request.ReplyEnd, 400), request.Headers[..Math.Min(request.Headers.Length, MaxPayload)]);
        var isOwed = !headers.Contains("Nats-Trace-Only", StringComparison.OrdinalIgnoreCase) && (!_mayBeMute || request.Answers == Answers.Json);
        return request with
        {
            Subject = Token(request.Subject, _setup.MaxLineBytes - 64 - reply.Length),
            ReplyEnd = reply,
            Headers = headers,
            Payload = request.Payload[..Math.Min(request.Payload.Length, MaxPayload - headers.Length)],
            Server = server,
            Answers = isOwed ? request.Answers : Answers.Any,
        };

        // A subject with an empty token reaches no subscriber, and tells nothing about the server behind the parser.
        static string Token(string text, int most) => string.Join('.', text[..Math.Min(text.Length, most)]
            .Replace(' ', '_').Replace('\t', '_').Replace('\r', '_').Replace('\n', '_').Split('.').Select(static token => token.Length == 0 ? "_" : token));
    }

    private int Extremes() => _dice.Weigh((11, 0), (7, 1), (2, 2), (1, 4));

    private string Body(Shape shape, params string[] usual) => _dice.OneIn(25)
        ? _dice.Pick("", " ", "{", "{}x", "\xef\xbb\xbf{}", _values.ExtremeJson(), _values.ExtremeJson(), _values.ExtremeText())
        : shape.Draw(shape.Usual(usual), _dice.Between(0, 1), Extremes());

    /// <summary>A request about the current stream, or now and then about a name that no stream can have.</summary>
    private Request Ask(string operation, string body = "", string? consumer = null, Answers answers = Answers.Json) => new(
        $"{Request.Api}{operation}.{Odd(Stream)}{(consumer is null ? "" : "." + Odd(consumer))}", body, answers)
    {
        Headers = _dice.OneIn(30) ? _messages.Block(_messages.Headers.Usual("Nats-Required-Api-Level"), extras: 0, Extremes()) : "",
        IsHasty = _dice.OneIn(6),
    };

    private string Odd(string name) => _dice.OneIn(60) ? _values.ExtremeText() : name;

    private bool Has(string field) => Config.ContainsKey(field);

    private Dictionary<string, string> DrawStream()
    {
        var config = _bodies.Stream.Usual("name", "subjects", "allow_direct");
        config["num_replicas"] = _servers == 1 || _dice.OneIn(4) ? "1" : "3";
        string[][] features =
        [
            ["allow_msg_schedules", "allow_msg_ttl"], ["allow_msg_schedules"], ["allow_msg_counter"], ["allow_msg_ttl", "subject_delete_marker_ttl"],
            ["allow_atomic", "allow_batched"], ["retention"], ["max_msgs_per_subject", "allow_rollup_hdrs"], ["max_msgs", "discard"], ["max_age"],
            ["sources"], ["sources"], ["mirror"], ["republish"], ["republish"], ["subject_transform"], ["compression"], ["first_seq"],
        ];
        string[][] conflicts =
        [
            ["allow_msg_counter", "allow_msg_ttl", "allow_msg_schedules", "retention", "discard", "mirror"], ["allow_msg_schedules", "sources", "discard"],
            ["mirror", "sources", "allow_msg_schedules", "allow_atomic", "subject_delete_marker_ttl", "first_seq"],
        ];
        for (var i = _dice.Between(1, 4); i > 0; i--)
        {
            var feature = _dice.Pick(features);
            string[] all = [.. config.Keys, .. feature];
            if (!Array.Exists(conflicts, conflict => all.Contains(conflict[0]) && conflict.Skip(1).Intersect(all).Any()))
            {
                _bodies.Stream.Usual(feature).ToList().ForEach(field => config[field.Key] = field.Value);
            }
        }

        if (config.ContainsKey("mirror"))
        {
            config.Remove("subjects");
        }
        else if (_dice.OneIn(15))
        {
            (config["subjects"], config["metadata"]) = ($"[\"stan.{_values.Prefix}\"]", """{"bayou.stan":"on"}""");
        }

        return config;
    }

    /// <summary>Tries extreme configurations first, and then the plain one, so that the stream is there in either case.</summary>
    private IEnumerable<Step> CreateStream()
    {
        _streams[Stream] = DrawStream();
        for (var i = _dice.Between(0, 2); i >= 0; i--)
        {
            yield return new Request($"{Request.Api}STREAM.CREATE.{Stream}", _bodies.Stream.Draw(Config, _dice.Between(0, i), Math.Min(i, 1)));
        }
    }

    private IEnumerable<Step> UpdateStream() =>
        [Ask(_dice.OneIn(8) ? "STREAM.CREATE" : "STREAM.UPDATE", _bodies.Stream.Draw(Config, _dice.Between(0, 2), Extremes()))];

    private IEnumerable<Step> ReplaceStream() => CreateStream().Prepend(Ask("STREAM.DELETE", _dice.OneIn(8) ? _values.ExtremeJson() : ""));

    private IEnumerable<Step> Read()
    {
        var body = Body(_bodies.Get, _dice.Pick<string[]>(
            ["seq"], ["last_by_subj"], ["seq", "next_by_subj"], ["start_time"], ["seq", "batch", "max_bytes"], ["multi_last", "up_to_seq"],
            ["multi_last", "up_to_time", "batch"], ["seq", "batch", "next_by_subjects"]));
        yield return _dice.Between(0, 5) switch
        {
            < 2 => Ask("STREAM.MSG.GET", body),
            2 => Ask("DIRECT.GET", "", _dice.OneIn(2) ? _values.Subject() : _values.ExtremeSubject(), Answers.One),
            _ => Ask("DIRECT.GET", body, answers: Answers.Some),
        };
    }

    private IEnumerable<Step> Remove() =>
        [_dice.OneIn(2) ? Ask("STREAM.PURGE", Body(_bodies.Purge)) : Ask("STREAM.MSG.DELETE", Body(_bodies.Erase, "seq"))];

    private IEnumerable<Step> Describe() =>
    [
        _dice.Between(0, 6) switch
        {
            0 => new Request(Request.Api + _dice.Pick("INFO", "STREAM.NAMES", "STREAM.LIST", "STREAM", "UNKNOWN"), Body(_bodies.Page)),
            1 => Ask(_dice.Pick("CONSUMER.NAMES", "CONSUMER.LIST"), Body(_bodies.Page)),
            2 or 3 => Ask("CONSUMER.INFO", consumer: _values.Consumer()),
            _ => Ask("STREAM.INFO", Body(_bodies.Info, "deleted_details", "subjects_filter")),
        },
    ];

    /// <summary>Requests about the cluster. No server that exists is removed: the rest of the round needs it.</summary>
    private IEnumerable<Step> Administer() =>
    [
        _dice.Between(0, 11) switch
        {
            < 2 => Ask("STREAM.LEADER.STEPDOWN", Body(_bodies.StepDown)),
            2 => Ask("CONSUMER.LEADER.STEPDOWN", Body(_bodies.StepDown), _values.Consumer()),
            3 => Ask(_dice.Pick("STREAM.PEER.REMOVE", "STREAM.PEER.EVACUATE"), Body(_bodies.Peer, "peer")),
            4 => _dice.OneIn(3)
                ? OfSystem($"{Request.Api}META.FORGET.{Odd("here")}", "")
                : OfSystem(Request.Api + "META.LEADER.STEPDOWN", Body(_bodies.StepDown)),
            5 => _dice.OneIn(2)
                ? OfSystem(Request.Api + "SERVER.REMOVE", $$"""{"peer":{{_dice.Pick(Quote(_values.ExtremeText()), _values.ExtremeJson())}}}""")
                : OfSystem(Request.Api + "SERVER.EVACUATE", Body(_bodies.Peer, "peer")),
            6 => OfSystem(
                $"{Request.Api}{_dice.Pick("ACCOUNT.STREAM.MOVE", "ACCOUNT.STREAM.CANCEL_MOVE")}.{Odd(_setup.Account)}.{Odd(Stream)}",
                Body(_bodies.Peer, "server")),
            7 => OfSystem($"{Request.Api}ACCOUNT.PURGE.{(_dice.OneIn(6) ? _setup.Account : _values.ExtremeText())}", ""),
            8 => OfSystem($"$SYS.REQ.ACCOUNT.{Odd(_setup.Account)}.{_dice.Pick("INFO", "JSZ", "CONNZ", "SUBSZ", "STATZ", "CONNS")}", Body(_bodies.Query))
                with { Answers = Answers.Any },
            _ => OfSystem(
                "$SYS.REQ.SERVER.PING." + _dice.Pick("JSZ", "JSZ", "HEALTHZ", "VARZ", "CONNZ", "SUBSZ", "ROUTEZ", "ACCOUNTZ", "STATSZ", "IDZ", "RAFTZ"),
                Body(_bodies.Query, "accounts", "streams", "consumer")) with { Answers = Answers.Some },
        },
    ];

    private static Request OfSystem(string subject, string body) => new(subject, body) { IsOfSystem = true };
}
