using Bayou.Replication.Peers;

namespace Bayou.Grains.Metadata;

/// <summary>
/// How many replicas each silo is to have and how many channels it is to lead, counted as channels come, change and go: a full recount for every channel would
/// make the ten-thousandth one cost ten thousand times the first. Pure.
/// </summary>
internal sealed class SiloLoads
{
    private readonly Dictionary<SiloNumber, SiloLoad> _loads = [];

    public SiloLoad Of(SiloNumber silo) => _loads.GetValueOrDefault(silo);

    public void Add(ChannelPlacement placement) => Count(placement, 1);

    public void Remove(ChannelPlacement placement) => Count(placement, -1);

    public void Clear() => _loads.Clear();

    /// <summary>
    /// Chooses the silos with the fewest replicas in different zones, and puts first the one that leads the fewest channels. Silos that are down come last in
    /// both steps. Silo numbers break ties, so every replica of the metadata chooses alike.
    /// </summary>
    public ulong[] Choose(IEnumerable<SiloNumber> silos, int count, ICollection<ulong> absent, Zones zones) =>
    [
        .. zones.Spread(silos.OrderBy(silo => absent.Contains(silo.Value)).ThenBy(silo => Of(silo).Replicas).ThenBy(static silo => silo), count)
            .OrderBy(silo => absent.Contains(silo.Value)).ThenBy(silo => Of(silo).Leaders).ThenBy(static silo => silo)
            .Select(static silo => new ReplicaId(silo).Value),
    ];

    private void Count(ChannelPlacement placement, int sign)
    {
        for (var i = 0; i < placement.Replicas.Count; i++)
        {
            var silo = new ReplicaId(placement.Replicas[i]).Silo;
            var load = Of(silo);
            _loads[silo] = new SiloLoad(load.Replicas + sign, load.Leaders + (i == 0 ? sign : 0));
        }
    }
}

/// <summary>Load of a silo: its replicas, and the channels whose initial leader it is.</summary>
internal readonly record struct SiloLoad(int Replicas, int Leaders);
