using System.Globalization;

namespace Bayou.Fuzz.Requests;

/// <summary>The ways by which messages get into a stream: publishes, batches and restores.</summary>
internal sealed partial class Script
{
    /// <summary>A message that uses a feature of the current stream, with other headers beside it.</summary>
    private Request DrawMessage(int extremes, params (string Name, string Value)[] more)
    {
        var basis = _messages.Headers.Usual(
            Has("allow_msg_counter") ? ["Nats-Incr"]
            : Has("allow_msg_schedules") && !_dice.OneIn(3) ? _dice.Pick<string[]>(
                ["Nats-Schedule", "Nats-Schedule-Target"], ["Nats-Schedule", "Nats-Schedule-Target"], ["Nats-Scheduler", "Nats-Schedule-Next"],
                ["Nats-Schedule", "Nats-Schedule-Target", _dice.Pick("Nats-Schedule-Source", "Nats-Schedule-TTL", "Nats-Schedule-Time-Zone")])
            : Has("allow_msg_ttl") && _dice.OneIn(2) ? ["Nats-TTL"]
            : Has("allow_rollup_hdrs") && _dice.OneIn(4) ? ["Nats-Rollup"]
            : _dice.OneIn(3) ? ["Nats-Msg-Id"]
            : []);
        Array.ForEach(more, header => basis[header.Name] = header.Value);
        var subject = Has("metadata") ? "stan." + _values.Prefix : extremes > 0 && _dice.OneIn(4) ? _values.ExtremeSubject() : _values.Subject();
        var payload = extremes > 0 && _dice.OneIn(5) ? _messages.ExtremePayload() : Has("allow_msg_counter") ? "" : Messages.Secret;

        // The server has subscribers of its own on these, which do not answer everything.
        return new Request(subject, payload, subject.StartsWith(_values.Prefix + ".", StringComparison.Ordinal) ? Answers.One : Answers.Any)
        {
            Headers = _messages.Block(basis, _dice.OneIn(4) ? 1 : 0, extremes),
            IsHasty = !_dice.OneIn(3),
        };
    }

    private IEnumerable<Step> Publish() => [DrawMessage(Extremes())];

    private IEnumerable<Step> PublishAtomically()
    {
        var (id, count) = ("batch" + _values.Small(), Has("allow_atomic") ? _dice.Between(1, 5) : 1);
        for (var number = 1; number <= count; number++)
        {
            (string, string)[] end = number == count && !_dice.OneIn(8) ? [("Nats-Batch-Commit", _dice.Pick("1", "1", "eob"))] : [];
            yield return DrawMessage(_dice.OneIn(count + 1) ? 1 : 0, [("Nats-Batch-Id", id), ("Nats-Batch-Sequence", $"{number}"), .. end]);
        }
    }

    private IEnumerable<Step> PublishFast()
    {
        var (id, count) = (Odd("fast" + _values.Small()), Has("allow_batched") ? _dice.Between(2, 6) : 1);
        var (flow, gaps) = (_dice.OneIn(4) ? _values.ExtremeNumber() : _values.Small(), _dice.Pick("ok", "fail"));
        for (var number = 1; number <= count; number++)
        {
            var operation = number == 1 ? 0 : number == count ? _dice.Between(2, 3) : _dice.Pick(1, 1, 1, 4);
            var reply = $"{id}.{flow}.{gaps}.{(_dice.OneIn(8) ? _values.ExtremeNumber() : $"{number}")}.{operation}.$FI";
            yield return DrawMessage(_dice.OneIn(count) ? 1 : 0) with { ReplyEnd = reply, Answers = Answers.Any };
        }
    }

    /// <summary>Replaces the stream by its own backup, perhaps under another configuration, or by a made-up one.</summary>
    private IEnumerable<Step> Restore()
    {
        var isReal = _dice.OneIn(2);
        if (isReal)
        {
            yield return Ask("STREAM.SNAPSHOT", Body(_bodies.Snapshot, "deliver_subject")) with { IsHasty = false };
            if (_dice.OneIn(2))
            {
                yield break;
            }

            yield return new Wait(TimeSpan.FromMilliseconds(100));
        }

        yield return new Request($"{Request.Api}STREAM.DELETE.{Stream}");
        _streams[Stream] = _dice.OneIn(2) ? DrawStream() : Config;
        var (config, state) = (_bodies.Stream.Draw(Config, extras: 0, _dice.OneIn(5) ? 1 : 0), Body(_bodies.State));
        yield return new Upload(
            new Request($"{Request.Api}STREAM.RESTORE.{Stream}", $$"""{"config":{{config}},"state":{{state}}}"""), isReal ? null : DrawArchive());
        yield return new Request($"{Request.Api}STREAM.CREATE.{Stream}", Shape.Json(Config));
    }

    private Archive DrawArchive()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1_000_000;
        List<ArchivedEntry> entries = [new("state.json", now, 0, "", _bodies.State.Draw([], 1, _dice.OneIn(4) ? 1 : 0))];
        for (var i = _dice.Between(0, 2); i > 0; i--)
        {
            var name = Odd($"c{i}");
            var config = _bodies.Consumer.Draw(_consumers[(Stream, name)] = DrawConsumer(name), _dice.Between(0, 1), Extremes());
            var position = _bodies.Position.Draw([], _dice.Between(0, 2), _dice.OneIn(4) ? 1 : 0);
            entries.Add(new("consumers/" + name, DrawTime(now), 0, "", $$"""{"config":{{config}},"state":{{position}}}"""));
        }

        var sequence = 0UL;
        for (var i = _dice.Between(0, 6); i > 0; i--)
        {
            var message = DrawMessage(Extremes());
            sequence = _dice.OneIn(15) && ulong.TryParse(_values.ExtremeNumber(), CultureInfo.InvariantCulture, out var far) ? far : unchecked(sequence + 1);
            var payload = Has("allow_msg_counter") ? _messages.ExtremePayload() : message.Payload;
            entries.Add(new(message.Subject, DrawTime(now), sequence, message.Headers, payload));
        }

        return new Archive(entries) { Cut = _dice.OneIn(15) ? _dice.Between(1, 40) : 0 };
    }

    private long DrawTime(long now) => _dice.OneIn(10) ? _dice.Pick(0, -1, 1, long.MinValue, long.MaxValue, now + 86_400_000_000_000) : now;
}
