using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of <c>/bayou/channels/delete_message</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record DeleteMessageRequest : IActionRequest
{
    public string? Channel { get; init; }

    public ulong? Sequence { get; init; }

    public bool DryRun { get; init; }
}
