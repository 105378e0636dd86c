using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/mirror</c>.</summary>
internal sealed record MirrorReport : Report
{
    public required IReadOnlyList<MirroredChannel> Channels { get; init; }

    /// <summary>Why it is not known how far the other server is; null if it is.</summary>
    public string? Problem { get; init; }
}
