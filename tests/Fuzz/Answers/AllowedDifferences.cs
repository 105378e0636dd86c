using System.Text.Json.Nodes;

namespace Bayou.Fuzz.Answers;

/// <param name="Row">The first cell of the row in <c>docs/reference/compatibility.md</c> that gives the reason.</param>
/// <param name="EndsScript">Whether the servers are in different states afterwards, so that nothing more can be compared.</param>
internal sealed record AllowedDifference(string Row, Predicate<Difference> Covers, bool EndsScript = false);

/// <summary>The only ways in which Bayou's answers may differ from those of nats-server.</summary>
internal static class AllowedDifferences
{
    public static IReadOnlyList<AllowedDifference> All { get; } =
    [
        // Settings and requests.
        new("text of an error about JSON or `sample_freq`", static found => found.IsAt(".error.description")
            && (found.BothSay("invalid JSON: ") || found.BothSay("sampling configuration: "))),
        new("unknown field with an empty value; policy in capitals", static found =>
            (found.HasSent("\"unknown\":null") && found.TheySay("unknown field")) || found.TheySay("Limits"), EndsScript: true),
        new("purge or pause with a body that is no JSON", static found => found.Request is { Body: "text", Operation: var operation }
            && operation.Split('.')[1] is "PURGE" or "PAUSE", EndsScript: true),
        new("`left` and `right` in a stream's transforms", static found => found.TheySay("unknown function in {{left"), EndsScript: true),
        new("wildcard 0 in a transform", static found => found.WeSay("$0"), EndsScript: true),
        new("counter stream with delete markers", static found => found.HasSent("subject_delete_marker_ttl")
            && found.WeSay("counter stream cannot use message TTLs"), EndsScript: true),
        new("update to what could not be created", static found => found is { Request.Operation: "STREAM.UPDATE", TheirError: "" }
            && (found.WeSay("replicas > 1") || found.WeSay("for the source: invalid subject")), EndsScript: true),
        new("update with `republish` but no `dest`", static found => found.TheySay("for republish from")
            || (found is { Theirs: ">", Ours: "" } && found.IsAt(".republish.dest")), EndsScript: true),
        new("update that takes the filter from one of a work queue's consumers", static found => found.WeSay("not unique")
            && !found.HasSent("\"filter_subject\":\"") && !found.HasSent("\"filter_subjects\":[\""), EndsScript: true),
        new("`opt_start_time` in answers", static found => found.IsAt(".opt_start_time")
            && DateTimeOffset.TryParse(found.Theirs, out var theirs) && DateTimeOffset.TryParse(found.Ours, out var ours) && theirs == ours),
        new("`first_seq` above 2^62", static found => found.WeSay("first sequence must not be above"), EndsScript: true),
        new("`error` in the info of a copy", static found => found.Path.Split('.') is [_, "body", _, "error", ..] && found.Follows("\"external\":{")),
        new("order of `sources` in a stream's info", static found => found.Follows("\"external\":{") && found.Follows("},{\"name\":")
            && found.IsOnlyMovedIn("sources")),
        new("state of a new mirror or source", static found => found.Request.Operation is "STREAM.CREATE" or "STREAM.UPDATE"
            && (found.Path.Split('.') is [_, "body", _, "error", _] || found is { Path: "[0].body.mirror.filter_subject", Theirs: null }
                || (found is { Theirs: null, Ours: "" } or { Theirs: "", Ours: null } && found.Path.StartsWith("[0].body.sources", StringComparison.Ordinal)))),
        new("info of a consumer with several priority groups", static found => found is { Path: "[0].body.priority_groups[1].group", Theirs: null }),
        new("two sources that differ only in `consumer`, with the same transforms", static found => found.WeSay("duplicate source")
            && found.HasSent("\"deliver_subject\":\"d\"},\"subject_transforms\""), EndsScript: true),
        new("`_nats.…` in metadata", static found => found.Path.Contains(".metadata._nats.", StringComparison.Ordinal)
            && (found is { Request.Operation: "STREAM.LIST" or "CONSUMER.LIST", Theirs: null } || found.HasSent("\"priority_timeout\":-"))),
        new("create that is repeated with another `compression` or `mirror_direct`, or without the window of a stream with sources", static found =>
            found.OurError.Length == 0
            && found.TheySay("stream name already in use") && found.Answers[0]!["body"]!["config"]! is var stored
            && (found.HasSent("s2") != ((string?)stored["compression"] == "s2") || (bool)stored["mirror_direct"]! != found.HasSent("mirror_direct")
                || (stored["sources"] is not null && stored["duplicate_window"] is not null))),
        new("update that makes a consumer durable", static found => found is { Theirs: "5000000000", Ours: null }
            && found.IsAt(".config.inactive_threshold") && found.HasSent("\"durable_name\":\""), EndsScript: true),
        new("bytes of a message in a memory stream", static found => found.IsAt(".state.bytes")
            && found.Steps.Any(static step => step.Request.Body.Contains("\"storage\":\"memory\"", StringComparison.Ordinal))),

        // Consumers and publishes.
        new("repeated id with a wrong expectation", static found => found.TheySay("wrong last sequence") && found.OurError.Length == 0
            && found.Answers.Any(static answer => (answer!["body"] as JsonObject)?["duplicate"] is not null)),
        new("deleted messages of a stream that never had one", static found => found is { Theirs: "0", Ours: null, Path: "[0].body.state.deleted[0]" }
            || (found is { Theirs: "1", Ours: null, Path: "[0].body.state.num_deleted" } && (ulong)found.Answers[0]!["body"]!["state"]!["last_seq"]! == 0)),
        new("`no_wait` at `max_ack_pending`", static found => found.EndsAnotherPull && found.Follows("\"max_ack_pending\":2"), EndsScript: true),
        new("position after a rollup", static found => (found.IsPosition || found.IsAtAny(".ack_floor.consumer_seq", ".num_ack_pending", ".reset_seq"))
            && found.Follows("Nats-Rollup"), EndsScript: true),
        new("`num_pending`", static found => found.IsPendingCount && (found.Request.Operation == "publish" || found.HasMovedConsumer)),
        new("`num_pending`", static found =>
            found is { Theirs: "408 Requests Pending" or "409 Exceeded MaxWaiting", Ours: "404 No Messages", HasMovedConsumer: true }),
        new("`num_pending`", static found => found is { Theirs: "404 No Messages", Ours: null, Steps: [.., { Request.Operation: "publish" }, _] }
            && found.Find(".reply") is { Ours: not null }, EndsScript: true),
        new("`first_seq` after a purge by sequence, or without a message", static found => found.IsAtAny(".first_seq", ".num_deleted")
            && (found.Follows("PURGE.S {\"seq\"") || found.Ours == "0"), EndsScript: true),
        new("ack floor after a pending message was removed", static found => found.IsAtAny(".ack_floor.stream_seq", ".reset_seq") && !found.IsLower
            && found.HasRemovals && found.IsSame(".ack_floor.consumer_seq"), EndsScript: true),
        new("`ack_policy: all` when a message is removed or ended", static found => found.Follows("\"ack_policy\":\"all\"")
            && ((found.IsAt(".num_ack_pending") && !found.IsLower) || (found.IsAt(".reset_seq") && found.IsLower) || found.KeepsMore)
            && (found.HasRemovals || found.Follows("+TERM")), EndsScript: true),
        new("`ack_policy: all` when a message is removed or ended", static found => found.Follows("\"ack_policy\":\"all\"")
            && (found.HasRemovals || found.Follows("+TERM"))
            && (found is { IsDelivery: true, Ours: null } || (found.IsAt(".ack_floor.stream_seq") && found.IsLower)), EndsScript: true),
        new("ack floor after a pending message was removed", static found => found.IsAt(".ack_floor.stream_seq")
            && found is { IsLower: true, HasRemovals: true, HasRefusedLast: true }, EndsScript: true),
        new("`num_pending`", static found => found is { Theirs: "404 No Messages", Ours: "408 Requests Pending", HasChangedFilter: true }),
        new("`ack_policy: all` after a redelivery", static found => found.Follows("\"ack_policy\":\"all\"") && found.Follows("$JS.ACK")
            && found.HasRedelivered && (found.IsPosition || found is { IsDelivery: true, Ours: not null }
                || found.IsAtAny(".num_ack_pending", ".ack_floor.consumer_seq")),
            EndsScript: true),
        new("position after a purge", static found => found.Follows("STREAM.PURGE") && !found.IsLower && found.IsAt(".ack_floor.consumer_seq")
            && found.IsSame(".num_ack_pending"), EndsScript: true),
        new("position after a purge", static found => found.Follows("STREAM.PURGE") && found.IsPosition && found.Follows("filter_subject")
            && (found.Follows("expires") || found.Follows("Subscribe") || found.HasChangedFilter) && found.IsSame(".delivered.consumer_seq"), EndsScript: true),
        new("reset to the ack floor of a work queue or interest stream", static found => found.IsAt(".reset_seq") && found.IsLower && found.HasRefusedLast
            && found.Follows("\"retention\""), EndsScript: true),
        new("reset to the ack floor across messages that the consumer does not get", static found => found.IsAt(".reset_seq")
            && found.Request.Body.Length == 0 && (found.Follows("filter_subject") || found.HasRemovals) && found.IsSame(".num_pending"), EndsScript: true),
        new("new deliver subject during the last delivery", static found => found.IsAt(".num_ack_pending") && !found.IsLower
            && found.HasSent("deliver_subject") && found.HasSent("max_deliver"), EndsScript: true),
        new("reset of a `last_per_subject` consumer to its floor", static found => (found.IsDelivery || found.IsPendingCount)
            && found.Follows("last_per_subject") && found.Follows("CONSUMER.RESET"), EndsScript: true),
        new("first value of `last_per_subject` that does not fit a pull", static found => found.Follows("last_per_subject")
            && found.Steps.Any(static step => step.Request.Operation == "CONSUMER.MSG.NEXT"
                && step.Request.Body.Contains("max_bytes", StringComparison.Ordinal))
            && found.IsAt(".num_redelivered") && found.IsLower && !found.IsSame(".num_pending"), EndsScript: true),
        new("redelivery that does not fit a pull", static found => found.IsAt(".num_redelivered") && found.IsLower && found.Follows("-NAK")
            && found.Steps.Any(static step => step.Answers.Any(static answer => (string?)answer!["status"] == "409 Message Size Exceeds MaxBytes"))),
        new("another filter for `last_per_subject`", static found => found.IsDelivery && found.Follows("last_per_subject") && found.HasChangedFilter,
            EndsScript: true),
        new("purge of one of a consumer's subjects", static found => (found.IsPosition || found.IsPendingCount || found.IsDelivery)
            && found.Follows("filter_subjects") && (found.Follows("PURGE.S {\"filter\"") || found.Follows("Nats-Rollup")), EndsScript: true),
        new("purge of messages that `last_per_subject` has chosen", static found => (found.IsPosition || found.IsPendingCount || found.IsDelivery)
            && found.Follows("last_per_subject") && (found.Follows("STREAM.PURGE") || found.Follows("Nats-Rollup")), EndsScript: true),
        new("rollup in a full stream", static found => found.KeepsMore && found.Follows("Nats-Rollup") && found.HasRemovals, EndsScript: true),
        new("purge of messages that wait for an ack", static found =>
            (found is { IsDelivery: true, Ours: not null } || found.IsAt(".to")) && found.Follows("\"max_ack_pending\":2")
            && found.Steps.TakeLast(found.IsDelivery ? 2 : 3).Any(static step => step.Request.Operation == "STREAM.PURGE"), EndsScript: true),
        new("change of a consumer's filter", static found => found is { HasChangedFilter: true, BringsOlder: true }, EndsScript: true),
        new("removal of a pending message after a change of the filter", static found => found.IsAt(".num_ack_pending") && found.IsLower
            && found is { HasChangedFilter: true, HasRemovals: true }, EndsScript: true),
        new("answer to an update or reset that lets messages flow", static found =>
            (found is { Request.Operation: "CONSUMER.CREATE" or "CONSUMER.RESET", Answers.Count: > 1 }
                || (found.Request.Operation == "CONSUMER.RESET" && found.Find(".delivered.consumer_seq") is { Ours: "0" }))
            && (found.Path.Contains(".body.delivered.", StringComparison.Ordinal) || found.Path.Contains(".body.num_", StringComparison.Ordinal)
                || found.Path.Contains(".body.ack_floor.", StringComparison.Ordinal))),
        new("`-NAK` of the last delivery", static found => found.IsAtAny(".num_ack_pending", ".num_redelivered") && found.HasRefusedLast, EndsScript: true),
        new("ack floor behind a message that was given up", static found => found.Path.Contains(".ack_floor.", StringComparison.Ordinal)
            && !found.IsLower && found.HasRefusedLast, EndsScript: true),
        new("messages of an interest stream that a consumer passes over", static found => found.Follows("\"interest\"") && found.KeepsMore
            && (found.HasChangedFilter || found.Follows("CONSUMER.RESET") || found.Follows("deliver_policy")), EndsScript: true),
        new("messages of an interest stream that a consumer passes over", static found => found.Follows("\"interest\"") && found.HasChangedFilter
            && found is { Request.Operation: "CONSUMER.MSG.NEXT", Answers.Count: 0 }
            && (found.Follows("\"max_msgs\"") || found.Follows("\"max_bytes\":300") || found.Follows("\"max_ack_pending\":2")), EndsScript: true),
        new("interest stream when a consumer that has given up or skipped messages is deleted", static found => found.Follows("\"interest\"")
            && found.Follows("CONSUMER.DELETE") && (found.HasRefusedLast || found.Follows("CONSUMER.RESET"))
            && ((found.IsAtAny(".state.messages", ".purged") && found.IsLower) || found.Ours == "404 Message Not Found" || found.WeSay("found")),
            EndsScript: true),
        new("`deliver_policy: last` when the last message is gone", static found => found.IsPosition && found.IsLower
            && found.HasSent("\"deliver_policy\":\"last\""), EndsScript: true),
        new("reset to a message that is gone", static found => found.TheySay("below start time") && found.OurError.Length == 0, EndsScript: true),
        new("delivery count after a change of leader", static found => found is { HasNewLeader: true, IsDelivery: true, Theirs: { } theirs }
            && theirs.Split('.') is [.., "1", _, _, _, _] and var tokens && found.Ours == string.Join('.', [.. tokens[..^5], "2", .. tokens[^4..]]),
            EndsScript: true),
        new("position after a change of leader", static found => found.HasNewLeader
            && ((found.IsPosition && !found.IsLower) || found.IsAt(".ack_floor.consumer_seq"))),
    ];

    /// <summary>The entry that covers a difference. A request that both servers refuse has changed neither, so its script goes on.</summary>
    public static AllowedDifference? Find(Difference difference) => All.FirstOrDefault(allowed => allowed.Covers(difference)) is { } entry
        ? entry with { EndsScript = entry.EndsScript && difference is { TheirError: "" } or { OurError: "" } }
        : null;
}
