using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/mirror</c>.</summary>
internal sealed record MirrorReport
{
    public required string ServerId { get; init; }

    public required string Now { get; init; }

    public required IReadOnlyList<MirroredChannel> Channels { get; init; }

    /// <summary>Why it is not known how far the other server is; null if it is.</summary>
    public string? Problem { get; init; }
}
