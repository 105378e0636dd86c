using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Accounts;

/// <summary>One side of a user's permissions: <c>deny</c> overrides <c>allow</c>, and an empty list restricts nothing.</summary>
internal sealed record Rights(List<string> Allow, List<string> Deny)
{
    public static Rights Draw(Random random, IReadOnlyList<string> patterns) => new(
        random.Chance(0.5) ? [.. patterns.Where(_ => random.Chance(0.5))] : [],
        random.Chance(0.5) ? [.. patterns.Where(_ => random.Chance(0.2))] : []);

    /// <summary>Whether a pattern matches all subjects of another, which may be a plain subject.</summary>
    public static bool Covers(string pattern, string other)
    {
        var (wide, narrow) = (pattern.Split('.'), other.Split('.'));
        return (wide[^1] == ">" ? narrow.Length >= wide.Length : narrow.Length == wide.Length)
            && wide.Zip(narrow).All(static pair => pair.First == ">" || pair.First == pair.Second || (pair.First == "*" && pair.Second != ">"));
    }

    public bool Permit(string subject) =>
        (Allow.Count == 0 || Allow.Exists(pattern => Covers(pattern, subject))) && !Deny.Exists(pattern => Covers(pattern, subject));

    /// <summary>Its block. Inboxes are always allowed, since the client needs them.</summary>
    public JsonObject ToJson() => new() { ["allow"] = Allow.Concat(Allow.Count > 0 ? ["_INBOX.>"] : []).ToJson(), ["deny"] = Deny.ToJson() };

    public override string ToString() => ToJson().ToJsonString(new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
}
