using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of <c>/bayou/channels/publish</c>; the content is a text or bytes.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record PublishMessageRequest : IActionRequest
{
    public string? Channel { get; init; }

    public string? Text { get; init; }

    public byte[]? Base64 { get; init; }

    public bool DryRun { get; init; }
}
