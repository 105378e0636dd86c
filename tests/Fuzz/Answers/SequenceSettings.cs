using System.Text.Json.Nodes;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>Draws ordinary settings for <see cref="SequenceScript"/>, with limits that forty steps reach.</summary>
internal static class SequenceSettings
{
    public static JsonObject Stream(Dice dice) => Parse(
        """ "name":"S","subjects":["s.*"],"num_replicas":1,"allow_direct":true,"allow_rollup_hdrs":true""",
        dice.Pick("", "", """ "retention":"interest" """, """ "retention":"workqueue" """),
        dice.Weigh((6, ""), (1, """ "max_msgs":5"""), (1, """ "max_bytes":300""")),
        dice.Weigh(
            (6, ""),
            (1, """ "max_msgs_per_subject":1"""),
            (1, """ "discard":"new" """),
            (1, """ "discard":"new","max_msgs_per_subject":2"""),
            (1, """ "discard":"new","max_msgs_per_subject":1,"discard_new_per_subject":true""")));

    public static JsonObject Consumer(Dice dice, string name, JsonObject stream)
    {
        var isPlain = (string?)stream["retention"] == "workqueue" && !dice.OneIn(10);
        return Parse(
            $""" "durable_name":"{name}","ack_wait":3600000000000""",
            $""" "ack_policy":"{(isPlain ? "explicit" : dice.Weigh((6, "explicit"), (1, "all"), (1, "none")))}" """,
            Filter(dice, orNone: true),
            isPlain ? "" : dice.Weigh(
                (6, ""),
                (1, """ "deliver_policy":"new" """),
                (1, """ "deliver_policy":"last" """),
                (1, """ "deliver_policy":"last_per_subject" """),
                (2, $""" "deliver_policy":"by_start_sequence","opt_start_seq":{dice.Between(1, 8)}"""),
                (1, """ "deliver_policy":"by_start_time","opt_start_time":"2020-01-01T00:00:00Z" """)),
            dice.Weigh((6, ""), (1, """ "max_deliver":1"""), (1, """ "max_deliver":2""")),
            dice.Weigh((6, ""), (1, """ "max_ack_pending":2""")),
            dice.Weigh((6, ""), (2, """ "max_waiting":1"""), (2, $""" "deliver_subject":"push.{name}.1" """)));
    }

    /// <summary>
    /// The settings of a consumer with one change. A filter stays or is replaced, since nats-server is not woken by all messages after it has gone.
    /// </summary>
    public static JsonObject Change(Dice dice, JsonObject consumer, bool mayChangeFilter)
    {
        var changed = consumer.DeepClone().AsObject();
        var change = dice.Weigh<string?>(
            (mayChangeFilter ? 4 : 0, null),
            (1, $""" "max_deliver":{dice.Pick(-1, 3)}"""),
            (1, $""" "max_ack_pending":{dice.Pick(2, 100)}"""),
            (consumer["deliver_subject"] is null ? 0 : 4, $""" "deliver_subject":"push.{consumer["durable_name"]}.{dice.Between(1, 2)}" """));
        if (change is null)
        {
            changed.Remove("filter_subject");
            changed.Remove("filter_subjects");
        }

        foreach (var (name, value) in Parse(change ?? Filter(dice, orNone: false)))
        {
            changed[name] = value!.DeepClone();
        }

        return changed;
    }

    private static string Filter(Dice dice, bool orNone) => dice.Weigh(
        (orNone ? 3 : 0, ""),
        (1, """ "filter_subject":"s.*" """),
        (3, $""" "filter_subject":"s.{dice.Pick("a", "b", "c")}" """),
        (1, """ "filter_subjects":["s.a","s.b"]"""));

    private static JsonObject Parse(params string[] fields) =>
        JsonNode.Parse($"{{{string.Join(',', fields.Where(static field => field.Length > 0))}}}")!.AsObject();
}
