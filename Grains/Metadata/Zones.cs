using Bayou.Replication.Peers;

namespace Bayou.Grains.Metadata;

/// <summary>Tells which silos may fail together. A silo's zone is its first tag that begins with the prefix of <c>unique_tag</c>. Pure.</summary>
/// <param name="prefix">Empty for a cluster without zones.</param>
/// <param name="tagsOf">The tags of a silo; null if it has not told them.</param>
internal sealed class Zones(string prefix, Func<SiloNumber, IReadOnlyList<string>?> tagsOf)
{
    public static readonly Zones None = new("", static _ => null);

    public bool AreUsed => prefix.Length > 0;

    public string? Of(SiloNumber silo) => AreUsed ? tagsOf(silo)?.FirstOrDefault(IsZone) : null;

    /// <summary>The zones that count for a stream: none if its own tags name a zone, as in nats-server.</summary>
    public Zones For(IEnumerable<string>? tags) => AreUsed && tags?.Any(IsZone) == true ? None : this;

    /// <summary>How many of the other replicas could go together with one on this silo. A silo without a zone may be in any.</summary>
    public int CountNeighbours(SiloNumber silo, IEnumerable<ulong> replicas)
    {
        var zone = Of(silo);
        return !AreUsed ? 0 : replicas.Select(static replica => new ReplicaId(replica).Silo)
            .Count(other => other != silo && (zone is null || (Of(other) ?? zone) == zone));
    }

    /// <summary>The same for a replica that is to take the place of the one on <paramref name="source"/>.</summary>
    public int CountNeighbours(SiloNumber silo, IEnumerable<ulong> replicas, SiloNumber source) =>
        CountNeighbours(silo, replicas.Where(replica => new ReplicaId(replica).Silo != source));

    /// <summary>Takes silos one by one: each time the first of those that share their zone with the fewest that are taken already.</summary>
    public List<SiloNumber> Spread(IEnumerable<SiloNumber> preferred, int count, IEnumerable<SiloNumber>? taken = null)
    {
        var (chosen, rest) = (taken?.ToList() ?? [], preferred.ToList());
        while (chosen.Count < count && rest.Count > 0)
        {
            // A silo without a zone comes last even as the first one, since no other could stand beside it.
            var next = rest.MinBy(silo =>
                (CountNeighbours(silo, chosen.Select(static other => new ReplicaId(other).Value)), AreUsed && count > 1 && Of(silo) is null));
            rest.Remove(next);
            chosen.Add(next);
        }

        return chosen;
    }

    /// <summary>Whether each replica has a zone to itself.</summary>
    public bool AreApart(IReadOnlyList<ulong> replicas) => replicas.All(replica => CountNeighbours(new ReplicaId(replica).Silo, replicas) == 0);

    /// <summary>Whether so many replicas can be apart on these silos.</summary>
    public bool Suffice(IEnumerable<SiloNumber> silos, int count) => AreApart([.. Spread(silos, count).Select(static silo => new ReplicaId(silo).Value)]);

    /// <summary>The zones without which a group has no majority.</summary>
    public IEnumerable<string> FindFatal(IReadOnlyList<ulong> replicas) => replicas.Select(replica => Of(new ReplicaId(replica).Silo)).OfType<string>()
        .CountBy(static zone => zone, StringComparer.Ordinal).Where(zone => 2 * zone.Value >= replicas.Count).Select(static zone => zone.Key);

    private bool IsZone(string tag) => tag.StartsWith(prefix, StringComparison.OrdinalIgnoreCase);
}
