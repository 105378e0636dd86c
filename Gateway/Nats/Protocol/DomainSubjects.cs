namespace Bayou.Gateway.Protocol;

/// <summary>
/// A JetStream domain gives the API and the buckets a second name. <c>$JS.hub.API.INFO</c> is <c>$JS.API.INFO</c> at that domain, and
/// <c>$JS.hub.API.$KV.a.b</c> is <c>$KV.a.b</c>.
/// </summary>
public static class DomainSubjects
{
    /// <summary>The subjects of all buckets.</summary>
    public static IReadOnlyList<string> Buckets { get; } = ["$KV.>", "$OBJ.>"];

    /// <summary>The API of a domain, as clients and streams name it.</summary>
    public static string ApiOf(string domain) => $"$JS.{domain}.API";

    /// <summary>The beginning of the second name of a request, or of the subject of a bucket.</summary>
    public static string PrefixOf(string domain) => ApiOf(domain) + ".";

    /// <summary>Whether one of <see cref="Buckets"/> covers a subject.</summary>
    public static bool IsOfBucket(ReadOnlySpan<byte> subject) => subject.StartsWith("$KV."u8) || subject.StartsWith("$OBJ."u8);
}
