using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of <c>/bayou/buckets/delete_key</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record DeleteKeyRequest : IActionRequest
{
    public string? Bucket { get; init; }

    public string? Key { get; init; }

    /// <summary>The revision that the key has.</summary>
    public ulong? Revision { get; init; }

    public bool DryRun { get; init; }
}
