using Bayou.Replication.Peers;

namespace Bayou.Grains.Metadata;

/// <summary>Finds the moves that spread replicas: first over the zones, then evenly over the silos. Pure.</summary>
/// <param name="load">The replicas of each silo that may give or take one. The moves are counted in.</param>
internal sealed class ReplicaBalance(SortedDictionary<SiloNumber, int> load)
{
    /// <summary>The best move for one group; null if none makes it safer, or as safe and the load more even.</summary>
    /// <param name="replicas">The replicas of the group.</param>
    /// <param name="zones">The zones that count for it.</param>
    /// <param name="suits">Whether a silo may have a replica of it.</param>
    /// <param name="evensLoad">False for moves between zones alone.</param>
    public (SiloNumber Source, SiloNumber Target)? TakeMove(IReadOnlyList<ulong> replicas, Zones zones, Func<SiloNumber, bool> suits, bool evensLoad)
    {
        var holders = replicas.Select(static replica => new ReplicaId(replica).Silo).ToList();

        // A move needs the group's majority, and must not leave it with less.
        if (!holders.TrueForAll(load.ContainsKey))
        {
            return null;
        }

        var moves =
            from source in holders
            from target in load.Keys
            where !holders.Contains(target) && suits(target)
            let safer = zones.CountNeighbours(source, replicas) - zones.CountNeighbours(target, replicas, source)
            let evener = load[source] - load[target]
            where safer > 0 || (evensLoad && safer == 0 && evener > 1)
            orderby safer descending, evener descending, source, target
            select ((SiloNumber Source, SiloNumber Target)?)(source, target);
        if (moves.FirstOrDefault() is not { } move)
        {
            return null;
        }

        load[move.Source]--;
        load[move.Target]++;
        return move;
    }
}
