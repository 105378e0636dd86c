using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of <c>/bayou/buckets/put</c>; the value is a text or bytes.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record PutKeyRequest : IActionRequest
{
    public string? Bucket { get; init; }

    public string? Key { get; init; }

    /// <summary>The revision that the value takes the place of; 0 for a new key.</summary>
    public ulong? Revision { get; init; }

    public string? Text { get; init; }

    public byte[]? Base64 { get; init; }

    public bool DryRun { get; init; }
}
