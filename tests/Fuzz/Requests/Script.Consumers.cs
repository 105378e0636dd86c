using static Bayou.Fuzz.Requests.Values;

namespace Bayou.Fuzz.Requests;

/// <summary>Requests about consumers.</summary>
internal sealed partial class Script
{
    private Dictionary<string, string> DrawConsumer(string name)
    {
        var config = _bodies.Consumer.Usual(_dice.Pick<string[]>(
            [], ["max_waiting", "max_batch", "max_expires"], ["priority_groups", "priority_policy"], ["backoff"], ["deliver_subject"],
            ["deliver_subject", "idle_heartbeat", "flow_control"], ["deliver_subject", "rate_limit_bps", "replay_policy"]));
        (config["durable_name"], config["ack_policy"]) = (Quote(name), "\"explicit\"");
        foreach (var (field, value) in _bodies.Consumer.Usual(_dice.Pick<string[]>(
            [], ["ack_wait", "max_deliver"], ["filter_subject", "ack_wait"], ["filter_subjects", "deliver_policy"], ["opt_start_seq"], ["opt_start_time"],
            ["ack_policy", "inactive_threshold"], ["sample_freq", "headers_only"], ["sourcing"])))
        {
            config[field] = value;
        }

        if (config.ContainsKey("opt_start_seq") || config.ContainsKey("opt_start_time"))
        {
            config["deliver_policy"] = config.ContainsKey("opt_start_seq") ? "\"by_start_sequence\"" : "\"by_start_time\"";
        }
        else if (config.ContainsKey("flow_control") && !config.ContainsKey("ack_wait") && _dice.OneIn(2))
        {
            config["ack_policy"] = "\"flow_control\"";
        }

        return config;
    }

    /// <summary>A consumer by its name, mostly one that was asked for.</summary>
    private string KnownConsumer() => _consumers.Keys.Where(key => key.Stream == Stream).ToList() is [_, ..] known && !_dice.OneIn(10)
        ? _dice.Pick(known).Name
        : _values.Consumer();

    private IEnumerable<Step> PutConsumer()
    {
        var name = _values.Consumer();
        if (!_consumers.TryGetValue((Stream, name), out var config) || _dice.OneIn(2))
        {
            if (config is not null)
            {
                yield return Ask("CONSUMER.DELETE", consumer: name);
            }

            _consumers[(Stream, name)] = config = DrawConsumer(name);
        }

        var (isEphemeral, body) = (_dice.OneIn(8), _bodies.ConsumerCreate.Usual("stream_name"));
        var basis = isEphemeral ? config.Where(static field => field.Key != "durable_name").ToDictionary() : config;
        body["config"] = _bodies.Consumer.Draw(basis, _dice.Between(0, 1), Extremes());
        var text = _bodies.ConsumerCreate.Draw(body, _dice.OneIn(4) ? 1 : 0, _dice.OneIn(15) ? 1 : 0);
        yield return isEphemeral ? Ask("CONSUMER.CREATE", text)
            : _dice.OneIn(5) ? Ask("CONSUMER.DURABLE.CREATE", text, name)
            : Ask("CONSUMER.CREATE", text, config.TryGetValue("filter_subject", out var filter) && _dice.OneIn(2) ? $"{name}.{filter.Trim('"')}" : name);
    }

    private IEnumerable<Step> Pull()
    {
        var (name, extremes) = (KnownConsumer(), Extremes());
        var isRanked = _consumers.GetValueOrDefault((Stream, name))?.ContainsKey("priority_groups") == true;
        var basis = _bodies.Pull.Usual(isRanked ? ["batch", "expires", "group"] : ["batch", "expires"]);
        var body = _dice.OneIn(10) ? _dice.Pick("", _values.ExtremeNumber(), _values.ExtremeJson()) : _bodies.Pull.Draw(basis, _dice.Between(0, 1), extremes);
        var ends = body.Contains($"\"expires\":{basis["expires"]},", StringComparison.Ordinal) && body.AsSpan().Count("\"expires\"") == 1
            && !body.Contains("EXPIRES", StringComparison.Ordinal);
        ends |= extremes == 0 && body.Contains("expires", StringComparison.Ordinal);
        yield return Ask("CONSUMER.MSG.NEXT", body, name, ends ? Answers.Some : Answers.Any) with { IsHasty = true };
    }

    private IEnumerable<Step> Acknowledge()
    {
        var numbers = new[] { "1", _values.Small(), _values.Small(), "1", "0" }.Select(number => _dice.OneIn(12) ? _values.ExtremeNumber() : number);
        var body = _dice.Between(0, 9) switch
        {
            < 3 => _dice.Pick("", "+ACK", "+OK", "+WPI", "-NAK"),
            < 6 => "-NAK " + (_dice.OneIn(2) ? Body(_bodies.Nak, "delay") : _values.ExtremeDuration()),
            6 => "+TERM " + _values.ExtremeText(),
            7 => _values.ExtremeText(),
            _ => "+NXT " + _dice.Pick(Body(_bodies.Pull, "batch", "expires"), _values.ExtremeNumber()),
        };
        var place = $"{_dice.Pick("", "", "", "_.account.")}{Odd(Stream)}.{Odd(KnownConsumer())}";
        yield return _dice.OneIn(15)
            ? new Request(
                _dice.Pick($"$JS.FC.{place}.", $"$JS.SNAPSHOT.ACK.{place}.1.", $"$JS.SNAPSHOT.RESTORE.{Stream}.") + _values.ExtremeNumber(), body, Answers.Any)
            : new Request($"$JS.ACK.{place}.{string.Join('.', numbers)}", body, body.StartsWith("+NXT", StringComparison.Ordinal) ? Answers.Any : Answers.One)
            {
                IsHasty = true,
            };
    }

    private IEnumerable<Step> Steer() =>
    [
        _dice.Between(0, 6) switch
        {
            < 2 => Ask("CONSUMER.PAUSE", Body(_bodies.Pause), KnownConsumer()),
            2 => Ask("CONSUMER.UNPIN", Body(_bodies.Unpin, "group"), KnownConsumer()),
            _ => Ask("CONSUMER.RESET", Body(_bodies.Reset, "seq"), KnownConsumer()),
        },
    ];
}
