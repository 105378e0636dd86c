using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of <c>/bayou/mirror/finish</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record FinishMirrorRequest : IActionRequest
{
    /// <summary>The channel that is finished; all that are copied if missing.</summary>
    public string? Channel { get; init; }

    /// <summary>Also if something is missing, or cannot be known.</summary>
    public bool Force { get; init; }

    public bool DryRun { get; init; }
}
