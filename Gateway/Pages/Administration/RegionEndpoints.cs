using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The clusters of a super-cluster and the homes of their streams, as this server sees them.</summary>
internal sealed class RegionEndpoints(SuperClusterMesh? mesh = null, IStreamAdministration? jetStream = null)
{
    private const int MaxSubjects = 4;

    private static readonly ListOrder<StreamHome, HomeColumn> Order = new(
        static row => row.Subjects.Prepend(row.Home).Prepend(row.Name),
        (HomeColumn.Name, static row => row.Name),
        (HomeColumn.Home, static row => row.Home),
        (HomeColumn.State, static row => (row.Conflict is not null, !row.InReach, row.MovingTo is not null)));

    public Task<RegionsReport> ListRegionsAsync()
    {
        var homes = jetStream?.ListHomes() ?? [];
        var counts = homes.CountBy(static stream => stream.Home, StringComparer.Ordinal).ToDictionary(StringComparer.Ordinal);
        return Task.FromResult(new RegionsReport
        {
            Name = mesh?.Name,
            Streams = mesh is null ? 0 : counts.GetValueOrDefault(mesh.Name),
            Conflicts = homes.Count(static stream => stream.Conflict is not null),
            Regions =
            [
                .. (mesh?.Clusters ?? []).OrderBy(static cluster => cluster.Name, StringComparer.Ordinal).Select(cluster => new RegionOverview
                {
                    Name = cluster.Name,
                    InReach = cluster.IsInReach,
                    Problem = cluster.Problem,
                    Configured = cluster.IsConfigured,
                    Server = cluster.IsInReach ? cluster.Terms?.ServerName : null,
                    RttMillis = cluster.IsInReach ? Math.Round(cluster.RoundTripTime.TotalMilliseconds, 1) : null,
                    Inbound = cluster.InboundCount,
                    PendingBytes = cluster.PendingBytes,
                    Sent = cluster.SentCount,
                    Received = cluster.ReceivedCount,
                    Dropped = cluster.DroppedCount,
                    Streams = cluster.Terms is { SharesJetStream: false } ? null : counts.GetValueOrDefault(cluster.Name),
                }),
            ],
        });
    }

    public Task<HomesReport> ListHomesAsync(HomesQuery query)
    {
        var page = Order.Select((jetStream?.ListHomes() ?? []).Where(stream => query.Shows(ChannelKey.Parse(stream.Name).Account)), query);
        return Task.FromResult(new HomesReport
        {
            Offset = page.Offset,
            Limit = page.Limit,
            Count = page.Rows.Count,
            Total = page.Total,
            Homes = [.. page.Rows.Select(static row => row with { Subjects = [.. row.Subjects.Take(MaxSubjects)] })],
        });
    }
}

public sealed record HomesQuery : ListQuery<HomeColumn>, IAccountQuery
{
    public string? Account { get; init; }
}

public enum HomeColumn
{
    Name,
    Home,
    State,
}

/// <summary>The content of <c>/bayou/regions</c>.</summary>
internal sealed record RegionsReport : Report
{
    /// <summary>The cluster of this server; null if it is not part of a super-cluster.</summary>
    public string? Name { get; init; }

    /// <summary>Number of the streams that have their home here.</summary>
    public required int Streams { get; init; }

    /// <summary>Number of the streams, in all clusters, whose name or subjects a stream of another cluster has too.</summary>
    public required int Conflicts { get; init; }

    /// <summary>The other clusters.</summary>
    public required IReadOnlyList<RegionOverview> Regions { get; init; }
}

/// <summary>Another cluster, with the connections between it and this server.</summary>
internal sealed record RegionOverview
{
    public required string Name { get; init; }

    /// <summary>Whether this server is connected to it.</summary>
    public required bool InReach { get; init; }

    /// <summary>Why it is out of reach.</summary>
    public string? Problem { get; init; }

    /// <summary>Whether the configuration names it; otherwise it was discovered.</summary>
    public required bool Configured { get; init; }

    /// <summary>The server at the other end of the connection.</summary>
    public string? Server { get; init; }

    /// <summary>The round trip of the line.</summary>
    public double? RttMillis { get; init; }

    /// <summary>Number of its servers that are connected to this one.</summary>
    public required int Inbound { get; init; }

    /// <summary>Bytes that wait for the line.</summary>
    public required long PendingBytes { get; init; }

    /// <summary>Messages sent over the current connection to it.</summary>
    public required long Sent { get; init; }

    /// <summary>Messages received over the current connections from it.</summary>
    public required long Received { get; init; }

    /// <summary>Messages that found the line full.</summary>
    public required long Dropped { get; init; }

    /// <summary>Number of the streams that have their home there; null if its JetStream is apart from this one.</summary>
    public int? Streams { get; init; }
}

/// <summary>The content of <c>/bayou/homes</c>.</summary>
internal sealed record HomesReport : PagedReport
{
    public required IReadOnlyList<StreamHome> Homes { get; init; }
}
