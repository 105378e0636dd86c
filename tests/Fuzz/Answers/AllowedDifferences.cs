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
        new("`external`", static found => found.HasSent("\"external\":{") && found.WeSay("\"external\""), EndsScript: true),
        new("state of a new mirror or source", static found => found.Request.Operation is "STREAM.CREATE" or "STREAM.UPDATE"
            && (found.Path.Split('.') is [_, "body", _, "error", _] || found is { Path: "[0].body.mirror.filter_subject", Theirs: null }
                || (found is { Theirs: null, Ours: "" } && found.Path.StartsWith("[0].body.sources", StringComparison.Ordinal)))),
        new("info of a consumer with several priority groups", static found => found is { Path: "[0].body.priority_groups[1].group", Theirs: null }),
        new("two sources that differ only in `consumer`, with the same transforms", static found => found.WeSay("duplicate source")
            && found.HasSent("\"deliver_subject\":\"d\"},\"subject_transforms\""), EndsScript: true),
        new("`_nats.…` in metadata", static found => found.Path.Contains(".metadata._nats.", StringComparison.Ordinal)
            && (found is { Request.Operation: "STREAM.LIST" or "CONSUMER.LIST", Theirs: null } || found.HasSent("\"priority_timeout\":-"))),
        new("create that is repeated with another `compression`, `mirror_direct` or window of sources", static found => found.OurError.Length == 0
            && found.TheySay("stream name already in use") && found.Answers[0]!["body"]!["config"]! is var stored
            && (found.HasSent("s2") != ((string?)stored["compression"] == "s2") || (bool)stored["mirror_direct"]! != found.HasSent("mirror_direct")
                || (stored["sources"] is not null && stored["duplicate_window"] is not null))),
        new("update that makes a consumer durable", static found => found is { Theirs: "5000000000", Ours: null }
            && found.IsAt(".config.inactive_threshold") && found.HasSent("\"durable_name\":\""), EndsScript: true),
        new("bytes of a message in a memory stream", static found => found.IsAt(".state.bytes")
            && found.Steps.Any(static step => step.Request.Body.Contains("\"storage\":\"memory\"", StringComparison.Ordinal))),

        // Consumers and publishes.
    ];

    /// <summary>The entry that covers a difference. A request that both servers refuse has changed neither, so its script goes on.</summary>
    public static AllowedDifference? Find(Difference difference) => All.FirstOrDefault(allowed => allowed.Covers(difference)) is { } entry
        ? entry with { EndsScript = entry.EndsScript && difference is { TheirError: "" } or { OurError: "" } }
        : null;
}
