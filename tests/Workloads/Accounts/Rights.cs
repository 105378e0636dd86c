using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Accounts;

/// <summary>One side of a user's permissions: <c>deny</c> overrides <c>allow</c>, and an empty list restricts nothing.</summary>
internal sealed record Rights(List<string> Allow, List<string> Deny)
{
    public static Rights Draw(Random random, IReadOnlyList<string> patterns) => new(
        random.Chance(0.5) ? [.. patterns.Where(_ => random.Chance(0.5))] : [],
        random.Chance(0.5) ? [.. patterns.Where(_ => random.Chance(0.2))] : []);

    public bool Permit(string subject) =>
        (Allow.Count == 0 || Allow.Exists(pattern => SubjectFilter.Covers(pattern, subject)))
        && !Deny.Exists(pattern => SubjectFilter.Covers(pattern, subject));

    /// <summary>Its block. Inboxes are always allowed, since the client needs them.</summary>
    public JsonObject ToJson() => new() { ["allow"] = Allow.Concat(Allow.Count > 0 ? ["_INBOX.>"] : []).ToJson(), ["deny"] = Deny.ToJson() };

    public override string ToString() => ToJson().ToJsonString(new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
}
