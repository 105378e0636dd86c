using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.Settings;
using Bayou.Import.JetStreamCluster;

namespace Bayou.Hosting.Takeover;

/// <summary>Whether a server is in this region, as its streams show. Of two findings the higher one holds. The values are sent to peers.</summary>
internal enum ServerHome
{
    /// <summary>The server has no streams.</summary>
    Unknown = 0,

    /// <summary>The server's streams are of another region, or the operator says that the server is.</summary>
    Elsewhere = 1,

    /// <summary>The server has a stream that is moving, or whose cluster the configuration does not name.</summary>
    InDoubt = 2,

    /// <summary>The server has a stream of this region.</summary>
    Here = 3,
}

/// <summary>The files of nats-server name the cluster of each stream, but not that of a server.</summary>
internal static class ServerHomes
{
    /// <summary>The names of the other regions. A name that the configuration lacks may be a former one of this cluster.</summary>
    public static List<string> OtherRegionsOf(SuperClusterOptions regions) =>
        [.. regions.Clusters.Select(static other => other.Name).Where(name => name != regions.Name)];

    /// <summary>The homes of the servers that have streams, and of those that the operator names as being elsewhere, by their ids.</summary>
    public static Dictionary<string, ServerHome> Of(IEnumerable<StreamPlace> streams, SuperClusterOptions regions, IReadOnlyList<string> elsewhere)
    {
        var others = OtherRegionsOf(regions);
        var named = elsewhere.Concat(elsewhere.Select(ImportedSettings.IdOf)).Select(static id => KeyValuePair.Create(id, ServerHome.Elsewhere));
        return Merge(named.Concat(
            from stream in streams
            let home = stream.IsMoving ? ServerHome.InDoubt
                : stream.Region == regions.Name ? ServerHome.Here
                : others.Contains(stream.Region) ? ServerHome.Elsewhere
                : ServerHome.InDoubt
            from server in stream.Peers
            select KeyValuePair.Create(server, home)));
    }

    public static Dictionary<string, ServerHome> Merge(IEnumerable<KeyValuePair<string, ServerHome>> findings) => findings
        .GroupBy(static finding => finding.Key, static finding => finding.Value, StringComparer.Ordinal)
        .ToDictionary(static server => server.Key, static server => server.Max(), StringComparer.Ordinal);
}
