using System.Text.Json.Nodes;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>A value in which the answers of the two servers differ; null where one of them lacks it.</summary>
/// <param name="Steps">The transcript up to the step that differs.</param>
/// <param name="Answers">All of Bayou's answers in that step.</param>
/// <param name="Path">The place of the value, such as <c>[0].body.error.code</c>.</param>
internal sealed record Difference(IReadOnlyList<Step> Steps, JsonArray Answers, string Path, string? Theirs, string? Ours)
{
    public Request Request => Steps[^1].Request;

    /// <summary>The text of nats-server's refusal in this step; empty for none.</summary>
    public string TheirError => ErrorOf(Steps[^1].Answers);

    public string OurError => ErrorOf(Answers);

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

    public bool HasSent(string text) => Request.Body.Contains(text, StringComparison.Ordinal);

    public bool TheySay(string text) => TheirError.Contains(text, StringComparison.Ordinal);

    public bool WeSay(string text) => OurError.Contains(text, StringComparison.Ordinal);

    public bool BothSay(string text) => TheySay(text) && WeSay(text);

    public override string ToString() => Finding.Show($"{Path}: nats-server {Theirs ?? "nothing"}, Bayou {Ours ?? "nothing"}");

    private static string ErrorOf(JsonArray answers) =>
        string.Concat(answers.Select(static answer => (string?)(answer!["body"] as JsonObject)?["error"]?["description"]));
}
