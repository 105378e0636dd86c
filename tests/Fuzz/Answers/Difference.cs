using System.Globalization;
using System.Text.Json.Nodes;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>A value in which the answers of the two servers differ; null where one of them lacks it.</summary>
/// <param name="Steps">The transcript up to the step that differs.</param>
/// <param name="Answers">All of Bayou's answers in that step.</param>
/// <param name="Path">The place of the value, such as <c>[0].body.error.code</c>.</param>
internal sealed record Difference(IReadOnlyList<Step> Steps, JsonArray Answers, string Path, string? Theirs, string? Ours)
{
    /// <summary>Whether the stream's leader has changed since the script began.</summary>
    public bool HasNewLeader { get; init; }

    public Request Request => Steps[^1].Request;

    /// <summary>The text of nats-server's refusal in this step; empty for none.</summary>
    public string TheirError => ErrorOf(Steps[^1].Answers);

    public string OurError => ErrorOf(Answers);

    /// <summary>Whether the value is a sequence of the stream that says how far a consumer is.</summary>
    public bool IsPosition => IsAt(".delivered.stream_seq") || IsAt(".ack_floor.stream_seq");

    /// <summary>Whether only the count of undelivered messages differs, in a consumer's info or at the end of an ack subject.</summary>
    public bool IsPendingCount => IsAt(".num_pending")
        || (IsAt(".reply") && Theirs?[..Theirs.LastIndexOf('.')] == Ours?[..Ours.LastIndexOf('.')]);

    /// <summary>Whether the value tells which message a client was sent, if any.</summary>
    public bool IsDelivery => IsAt(".reply");

    /// <summary>Whether Bayou's number is the lower one. A number that is left out is 0.</summary>
    public bool IsLower => ulong.TryParse(Theirs, out var theirs) && ulong.TryParse(Ours ?? "0", out var ours) && ours < theirs;

    /// <summary>Whether Bayou shows messages in the stream that nats-server has removed.</summary>
    public bool KeepsMore => (IsAtAny(".state.messages", ".purged") && !IsLower) || (IsPendingCount && !IsLower) || BringsOlder
        || (IsPosition && IsLower && Request.Operation == "CONSUMER.CREATE")
        || Theirs == "404 Message Not Found" || TheySay("not found") || TheySay("no message found")
        || (IsAtAny(".Nats-Sequence", ".message.seq") && IsLower)
        || WeSay("maximum") || WeSay("wrong last sequence");

    /// <summary>Whether Bayou delivers a message where nats-server delivers a later one, or none.</summary>
    public bool BringsOlder => IsDelivery && Ours is not null && (Theirs is null || SequenceOf(Ours) < SequenceOf(Theirs));

    /// <summary>Whether Bayou ends a pull with 404 that nats-server does not end in this step. The status may show a step late.</summary>
    public bool EndsAnotherPull => Answers.Any(ours => (string?)ours!["status"] == "404 No Messages"
        && !Steps[^1].Answers.Any(theirs => (string?)theirs!["to"] == (string?)ours["to"] && theirs["reply"] is null));

    /// <summary>Whether a client has sent <c>-NAK</c> to a consumer with a limit of deliveries.</summary>
    public bool HasRefusedLast => Steps.Any(step => step.Request.Body == "-NAK" && SettingsOf(step.Request.Subject.Split('.')[3]).Any(static config =>
        (int?)config["max_deliver"] > 0));

    /// <summary>Whether a consumer's place has changed otherwise than by deliveries.</summary>
    public bool HasMovedConsumer => Follows("CONSUMER.RESET") || Follows("opt_start_seq") || Follows("STREAM.PURGE") || HasChangedFilter;

    /// <summary>Whether limits or requests may have removed messages.</summary>
    public bool HasRemovals => Follows("\"max_msgs") || Follows("\"max_bytes\":300") || Follows("STREAM.PURGE") || Follows("MSG.DELETE");

    public bool HasRedelivered => Steps.Any(static step => step.Answers.Any(static answer => ((string?)answer!["reply"])?.Split('.')[4] is not (null or "1")));

    public bool HasChangedFilter => ((string[])["A", "B"]).Any(consumer =>
        SettingsOf(consumer).DistinctBy(static config => $"{config["filter_subject"]} {config["filter_subjects"]}").Count() > 1);

    public string Kind => Finding.Show(TheirError == OurError
        ? $"{Request.Operation}: {string.Concat(Path.Where(static sign => !char.IsAsciiDigit(sign)))}"
        : $"{Request.Operation}: \"{OurError}\" instead of \"{TheirError}\"");

    public static IEnumerable<Difference> Between(IReadOnlyList<Step> steps, JsonArray answers)
    {
        var theirs = Answer.Flatten(steps[^1].Answers).ToDictionary(StringComparer.Ordinal);
        var ours = Answer.Flatten(answers).ToDictionary(StringComparer.Ordinal);
        return theirs.Keys.Union(ours.Keys, StringComparer.Ordinal)
            .Select(path => new Difference(steps, answers, path, theirs.GetValueOrDefault(path), ours.GetValueOrDefault(path)))
            .Where(static difference => difference.Theirs != difference.Ours);
    }

    public bool IsAt(string end) => Path.EndsWith(end, StringComparison.Ordinal);

    public bool IsAtAny(params string[] ends) => Array.Exists(ends, IsAt);

    /// <summary>Whether another value of this step is the same in both answers.</summary>
    public bool IsSame(string end) => Find(end) is null;

    /// <summary>The difference in another value of this step; null if there is none.</summary>
    public Difference? Find(string end) => Between(Steps, Answers).FirstOrDefault(other => other.IsAt(end));

    /// <summary>Whether the value is a field of a list's entry, and both lists have the same values for that field in some order.</summary>
    public bool IsOnlyMovedIn(string list)
    {
        var start = $"[0].body.{list}[";
        return Path.StartsWith(start, StringComparison.Ordinal) && ValuesIn(Steps[^1].Answers).SequenceEqual(ValuesIn(Answers), StringComparer.Ordinal);

        string FieldOf(string path) => path[path.IndexOf(']', start.Length)..];

        IEnumerable<string> ValuesIn(JsonArray answers) => Answer.Flatten(answers)
            .Where(value => value.Key.StartsWith(start, StringComparison.Ordinal) && FieldOf(value.Key) == FieldOf(Path))
            .Select(static value => value.Value).Order(StringComparer.Ordinal);
    }

    public bool HasSent(string text) => Request.Body.Contains(text, StringComparison.Ordinal);

    /// <summary>Whether this or an earlier request had a text in its subject, its headers or its body.</summary>
    public bool Follows(string text) => Steps.Any(step => step.Request.ToString().Contains(text, StringComparison.Ordinal));

    public bool TheySay(string text) => TheirError.Contains(text, StringComparison.Ordinal);

    public bool WeSay(string text) => OurError.Contains(text, StringComparison.Ordinal);

    public bool BothSay(string text) => TheySay(text) && WeSay(text);

    public override string ToString() => Finding.Show($"{Path}: nats-server {Theirs ?? "nothing"}, Bayou {Ours ?? "nothing"}");

    /// <summary>All settings that a consumer has had, as nats-server showed them.</summary>
    private IEnumerable<JsonNode> SettingsOf(string consumer) => Steps
        .Where(step => step.Request.Subject == $"{Request.Api}CONSUMER.CREATE.S.{consumer}")
        .SelectMany(static step => step.Answers.Select(static answer => (answer!["body"] as JsonObject)?["config"])).OfType<JsonNode>();

    private static ulong SequenceOf(string ackSubject) => ulong.Parse(ackSubject.Split('.')[5], CultureInfo.InvariantCulture);

    private static string ErrorOf(JsonArray answers) =>
        string.Concat(answers.Select(static answer => (string?)(answer!["body"] as JsonObject)?["error"]?["description"]));
}
