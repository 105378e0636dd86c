using Orleans.Metadata;

namespace Bayou.Silo.Gateways;

/// <summary>
/// Keeps the last list of grain types that a silo was in. The last silo to stop reports one without any, and Orleans' client then takes only lists with a
/// higher version, which a restored or new cluster does not reach.
/// </summary>
internal sealed class LastingManifest(IClusterManifestProvider provider) : IClusterManifestProvider
{
    private volatile ClusterManifest? _last;

    /// <summary>The client counts itself as a silo.</summary>
    public ClusterManifest Current => provider.Current is var now && now.Silos.Count > 1 ? _last = now : _last ?? now;

    public IAsyncEnumerable<ClusterManifest> Updates => provider.Updates;

    public GrainManifest LocalGrainManifest => provider.LocalGrainManifest;
}
