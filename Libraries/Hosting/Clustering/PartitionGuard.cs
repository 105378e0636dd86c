using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.Stan.Partitioning;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Keeps two servers from serving the same channel: a server does not start beside one that has its channels, and if two running servers meet, one of them
/// ends.
/// </summary>
internal sealed partial class PartitionGuard(PartitionCheck check, Action<string> leave, ILogger<PartitionGuard> logger, RouteMesh? mesh = null,
    UplinkClient? uplink = null)
{
    private readonly bool _mayMeetOthers = mesh is not null || uplink is not null;

    /// <exception cref="IOException">Another server has one of the channels.</exception>
    public async Task RequireUniqueAsync(CancellationToken cancellation)
    {
        if (_mayMeetOthers && await check.FindConflictsAsync(cancellation) is [var conflict, ..])
        {
            throw new IOException(conflict.ToString());
        }
    }

    /// <summary>
    /// Starts objecting to other servers that claim its channels. Checks once more, since a server that started at the same time has not objected yet either.
    /// </summary>
    public void Watch()
    {
        check.Serve();
        if (mesh is not null)
        {
            mesh.Grown += () => _ = LookAsync();
        }

        if (_mayMeetOthers)
        {
            _ = LookAsync();
        }
    }

    private async Task LookAsync()
    {
        foreach (var conflict in await check.FindConflictsAsync())
        {
            if (check.MustYieldTo(conflict.ServerId))
            {
                leave($"Partitioning error: {conflict}");
            }

            LogConflict(conflict);
        }
    }

    [LoggerMessage(5105, LogLevel.Error, "Partitioning error: {Conflict}; that server has to go")]
    private partial void LogConflict(PartitionConflict conflict);
}
