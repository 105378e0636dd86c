using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The page and the action for channels that mirror those of another server.</summary>
internal sealed class MirrorEndpoints(ILiveMigrationAdministration administration)
{
    public Task<AdminResult> FinishAsync(FinishMirrorRequest request) => request switch
    {
        { Stream: not null, Channel: not null } => throw AdminRefusedException.Invalid("Name a stream or a channel, not both."),
        { Stream: { } stream } => administration.FinishStreamAsync(stream, request.Force, request.DryRun),
        _ => administration.FinishAsync(request.Channel, request.Force, request.DryRun),
    };

    public async Task<MirrorReport> ReadAsync()
    {
        var mirror = await administration.DescribeAsync();
        return new MirrorReport
        {
            Channels = mirror.Channels,
            Streams = mirror.Streams,
            Problem = mirror.Problem,
        };
    }
}

/// <summary>The body of <c>/bayou/mirror/finish</c>.</summary>
public sealed record FinishMirrorRequest : ActionBody
{
    /// <summary>The channel whose mirroring ends; without this and a stream, all mirrored channels and streams.</summary>
    public string? Channel { get; init; }

    /// <summary>The stream whose mirroring ends; ACCOUNT/NAME in an account.</summary>
    public string? Stream { get; init; }

    /// <summary>Finish even if the mirror lacks something, or that cannot be checked.</summary>
    public bool Force { get; init; }
}

/// <summary>The content of <c>/bayou/mirror</c>.</summary>
internal sealed record MirrorReport : Report
{
    public required IReadOnlyList<MirroredChannel> Channels { get; init; }

    public required IReadOnlyList<MirroredStream> Streams { get; init; }

    /// <summary>Why the other server's position is unknown; null if it is known.</summary>
    public string? Problem { get; init; }
}
