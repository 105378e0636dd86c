using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of <c>/bayou/clients/close</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record CloseClientRequest : IActionRequest
{
    public string? ClientId { get; init; }

    public bool DryRun { get; init; }
}
