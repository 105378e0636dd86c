using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Bayou.Workloads.Claims;

/// <summary>
/// All accounts export the same two subjects, so that a message in the wrong account finds a subscriber. Those of the account <c>a</c> are imported as
/// <c>from.a</c> and <c>to.a</c>.
/// </summary>
internal static class Sharing
{
    public const string Stream = "news";
    public const string Service = "ask";

    public static string KindOf(string subject) => subject == Stream ? "stream" : "service";

    public static string LocalOf(string subject, Company exporter) => $"{(subject == Stream ? "from" : "to")}.{exporter}";
}

/// <summary>Keys whose JWTs are revoked up to a time of issue; <c>*</c> stands for all.</summary>
internal sealed record Revocations(ImmutableSortedDictionary<string, long> Until)
{
    public static readonly Revocations None = new(ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal));

    public bool Include(string key, long issuedAt) => Math.Max(Until.GetValueOrDefault(key), Until.GetValueOrDefault("*")) >= issuedAt;

    public JsonObject ToJson() => new(Until.Select(static one => KeyValuePair.Create(one.Key, (JsonNode?)one.Value)));
}

internal sealed record Export(string Subject, bool NeedsToken, Revocations Revoked)
{
    public JsonObject ToJson() =>
        new() { ["subject"] = Subject, ["type"] = Sharing.KindOf(Subject), ["token_req"] = NeedsToken, ["revocations"] = Revoked.ToJson() };
}

internal sealed record Import(Company Exporter, string Subject, Activation? Token)
{
    public JsonObject ToJson() => new()
    {
        ["account"] = Exporter.Key.Public,
        ["subject"] = Subject,
        ["local_subject"] = Sharing.LocalOf(Subject, Exporter),
        ["type"] = Sharing.KindOf(Subject),
        ["token"] = Token?.Text ?? "",
    };
}

/// <summary>The token by which an exporter lets one account import.</summary>
/// <param name="Text">The JWT.</param>
/// <param name="Signer">The key that has really signed it, whatever it names.</param>
/// <param name="IssuedAt">Seconds since 1970.</param>
/// <param name="Expires">The same; 0 for never.</param>
internal sealed record Activation(string Text, NKey Signer, long IssuedAt, long Expires);
