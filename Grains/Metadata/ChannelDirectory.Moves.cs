using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Metadata;

/// <summary>Replicas that go from one silo to another.</summary>
internal sealed partial class ChannelDirectory
{
    /// <summary>
    /// Moves every replica off a silo, each into the emptiest zone, and there to the silo of the lowest rank with the fewest replicas. If no other silo may get
    /// it, the channel has one replica fewer from then on. A last replica moves even to a silo without the stream's tags.
    /// </summary>
    public void Vacate(SiloNumber silo, IEnumerable<SiloNumber> others, Func<SiloNumber, int> rankOf)
    {
        var load = Load(others);
        Change(placement =>
        {
            if (!placement.IsKeptOn(silo))
            {
                return placement;
            }

            var targets = placement.Replicas.Count == 1 ? Suitable(load.Keys, placement.Stream?.Tags) : load.Keys.Where(other => MayGet(other, placement));
            var target = targets.OrderBy(other => CountNeighbours(other, placement, silo)).ThenBy(rankOf).ThenBy(other => load[other]).FirstOrDefault();
            if (target == SiloNumber.None)
            {
                return placement.Leave(silo);
            }

            load[target]++;
            return placement.Leave(silo).Add(target);
        });
    }

    /// <summary>
    /// Gives a silo replicas of the channels that have too few, then its fair share of the other replicas, each taken from the silo that has the most.
    /// </summary>
    public void Fill(SiloNumber silo, IEnumerable<SiloNumber> silos)
    {
        Extend(silo);
        var load = Load(silos);
        var share = load.Values.Sum() / load.Count;
        Change(placement =>
        {
            if (load[silo] >= share || !MayGet(silo, placement))
            {
                return placement;
            }

            var source = load.Keys.Where(other => placement.IsKeptOn(other) && IsAsSafe(placement, other, silo))
                .OrderByDescending(other => load[other]).FirstOrDefault();
            if (source == SiloNumber.None || load[source] <= load[silo] + 1)
            {
                return placement;
            }

            load[source]--;
            load[silo]++;
            return placement.Leave(source).Add(silo);
        });
    }

    /// <summary>Spreads the replicas over the zones, and then evenly over these silos. A channel that is moving already is left alone.</summary>
    public void Balance(IEnumerable<SiloNumber> silos)
    {
        var balance = new ReplicaBalance(Load(silos));
        foreach (var evensLoad in (bool[])[false, true])
        {
            Change(placement =>
            {
                // The second round moves one replica at most, so that a channel keeps most of its servers.
                while (placement.Leaving.Count == 0 || (!evensLoad && placement != Find(placement.Group)))
                {
                    var tags = placement.Stream?.Tags;
                    if (balance.TakeMove(placement.Replicas, Zones.For(tags), silo => suits(silo, tags) && !isExcluded(silo), evensLoad) is not { } move)
                    {
                        break;
                    }

                    placement = placement.Leave(move.Source).Add(move.Target);
                }

                return placement;
            });
        }
    }

    /// <summary>
    /// Moves one replica to the silo with the fewest replicas, among those that are up, may get it, and have the tags of the command. Without a source it is
    /// a replica on a silo that lacks those tags, if there is one.
    /// </summary>
    public MetadataResult Move(MoveReplica command, IEnumerable<SiloNumber> silos)
    {
        var placement = Find(new GroupId(command.Group));
        var source = command.Silo != SiloNumber.None.Value || command.Tags.Count == 0 ? new SiloNumber(command.Silo)
            : placement?.Replicas.Select(static replica => new ReplicaId(replica).Silo).OrderBy(silo => suits(silo, command.Tags)).FirstOrDefault() ?? default;
        if (placement is null || !placement.IsKeptOn(source))
        {
            return MetadataResult.Refused(StreamOutcome.NoReplicaThere, string.Empty);
        }

        var targets = silos.Where(silo => MayGet(silo, placement) && suits(silo, command.Tags) && !command.Absent.Contains(silo.Value)).ToList();
        var target = targets.Where(silo => !Zones.For(command.Tags).AreUsed || IsAsSafe(placement, source, silo))
            .OrderBy(silo => CountNeighbours(silo, placement, source)).ThenBy(silo => _loads.Of(silo).Replicas).FirstOrDefault();
        if (target == SiloNumber.None)
        {
            return MetadataResult.Refused(targets.Count == 0 ? StreamOutcome.NoServers : StreamOutcome.NoZones, string.Empty);
        }

        Put(_namesByGroup[placement.Group], placement.Leave(source).Add(target));
        return MetadataResult.Of(placement.Group);
    }

    /// <summary>Gives the places of new replicas back to those that they were to replace, as far as the silos of those stay in the cluster.</summary>
    public MetadataResult CancelMove(CancelMove command, IEnumerable<SiloNumber> silos)
    {
        var placement = Find(new GroupId(command.Group));
        var pairs = placement is null ? [] : command.Silos.Select(static silo => new SiloNumber(silo)).Where(placement.IsKeptOn)
            .Zip(placement.Leaving.Select(static replica => new ReplicaId(replica).Silo).Intersect(silos)).ToList();
        if (pairs.Count == 0)
        {
            return MetadataResult.Refused(StreamOutcome.NoMove, string.Empty);
        }

        Put(_namesByGroup[placement!.Group], pairs.Aggregate(placement, static (rest, pair) => rest.Leave(pair.First).Add(pair.Second)));
        return MetadataResult.Of(placement.Group);
    }

    /// <summary>Moves the only replica of each group to a silo. A stream that was deleted or got more replicas meanwhile is passed over.</summary>
    public void Return(SiloNumber silo, IEnumerable<ulong> groups)
    {
        foreach (var group in groups)
        {
            if (Find(new GroupId(group)) is { Replicas: [var only], Leaving: [] } placement && MayGet(silo, placement))
            {
                Put(_namesByGroup[placement.Group], placement.Leave(new ReplicaId(only).Silo).Add(silo));
            }
        }
    }

    private int CountNeighbours(SiloNumber silo, ChannelPlacement placement, SiloNumber source) =>
        Zones.For(placement.Stream?.Tags).CountNeighbours(silo, placement.Replicas, source);

    /// <summary>Whether a move leaves the replicas in as many zones as they are in.</summary>
    private bool IsAsSafe(ChannelPlacement placement, SiloNumber source, SiloNumber target) =>
        CountNeighbours(target, placement, source) <= CountNeighbours(source, placement, source);

    /// <summary>How many replicas each silo is to have, in order of the silos' numbers.</summary>
    private SortedDictionary<SiloNumber, int> Load(IEnumerable<SiloNumber> silos) =>
        new(silos.ToDictionary(static silo => silo, silo => _loads.Of(silo).Replicas));
}
