using System.Globalization;
using System.Text.Json.Nodes;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Says which messages new settings take from a stream. Works from the stream's figures alone, so some counts are estimates. Pure.</summary>
internal static class StreamLosses
{
    /// <param name="info">JetStream's description of the stream before the change.</param>
    /// <param name="request">The change.</param>
    /// <param name="now">The time against which <c>max_age</c> is measured.</param>
    public static IEnumerable<string> Of(JsonObject info, StreamConfigRequest request, DateTimeOffset now)
    {
        var state = info["state"]!;
        var held = (long)state["messages"]!;
        if (held == 0)
        {
            yield break;
        }

        // With "discard: new" a stream stays above these two limits, so the end of that setting applies them too.
        var discardsOld = !IsWanted("discard", "new");
        if (discardsOld && Limit("max_msgs", evenIfKept: IsChanged("discard")) is { } most && held > most)
        {
            yield return Loss("", held - most, "the oldest, to fit max_msgs");
        }

        if (discardsOld && Limit("max_bytes", evenIfKept: IsChanged("discard")) is { } room && (long)state["bytes"]! is var bytes && bytes > room)
        {
            var count = Math.Max(1, held - (long)((double)held * room / bytes));

            // The bytes of a channel include those of its deleted messages, which go first.
            var hasDeleted = (long?)state["last_seq"] - (long?)state["first_seq"] + 1 - ((long?)state["num_deleted"] ?? 0) > held;
            yield return hasDeleted ? Loss("up to about ", count, "the oldest, if it does not fit max_bytes without its deleted ones")
                : Loss("about ", count, $"the oldest, to fit max_bytes{(count < held ? "; more if they are smaller than the rest" : "")}");
        }

        if (Limit("max_age") is { } age && now.AddTicks(-(age / TimeSpan.NanosecondsPerTick)) is var bound && IsBefore("first_ts", bound))
        {
            var which = $"those stored before {GoFormat.Time(bound)}, to fit max_age";
            yield return IsBefore("last_ts", bound) ? Loss("", held, which) : Loss("up to ", held, which);
        }

        // Most are lost if every subject but one has a single message.
        if (Limit("max_msgs_per_subject") is { } each && held - (((long?)state["num_subjects"] ?? 1) - 1) - each is > 0 and var excess)
        {
            yield return Loss("up to ", excess, "the oldest of each subject, to fit max_msgs_per_subject");
        }

        // Mirrors and sources count as readers there, and the stream's figures do not show them.
        if (IsChanged("retention") && IsWanted("retention", "interest"))
        {
            yield return Loss("up to ", held, "those that its consumers have acknowledged, or that other streams have copied");
        }

        // JetStream ignores the case of field names.
        JsonNode? Wanted(string field) =>
            request.Config?.LastOrDefault(change => change.Key.Equals(field, StringComparison.OrdinalIgnoreCase)) is { Key: not null } named
                ? named.Value
                : info["config"]![field];

        bool IsWanted(string field, string value) => value.Equals(Wanted(field)?.ToString(), StringComparison.OrdinalIgnoreCase);

        bool IsChanged(string field) => !JsonNode.DeepEquals(Wanted(field), info["config"]![field]);

        long? Limit(string field, bool evenIfKept = false) =>
            (evenIfKept || IsChanged(field)) && long.TryParse(Wanted(field)?.ToJsonString(), CultureInfo.InvariantCulture, out var limit) && limit > 0
                ? limit
                : null;

        bool IsBefore(string field, DateTimeOffset moment) =>
            DateTimeOffset.TryParse((string?)state[field], CultureInfo.InvariantCulture, out var stored) && stored.UtcTicks < moment.UtcTicks;

        string Loss(string precision, long count, string which) => string.Create(
            CultureInfo.InvariantCulture,
            $"This {(request.DryRun ? "would remove" : "removes")} {precision}{count:n0} of its {ConfigChanges.Count(held, "message")}: {which}.");
    }
}
