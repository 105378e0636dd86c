using System.Runtime.InteropServices;
using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Replication.Peers;
using Bayou.Unit.Grains.Metadata;
using Google.Protobuf;

namespace Bayou.Unit.Grains.Administration;

/// <summary>A cluster as its silos describe it. Silo 1 leads the metadata, silo 2 every channel.</summary>
internal sealed class TestCluster
{
    private readonly Dictionary<SiloNumber, SiloState> _states = [];
    private readonly HashSet<SiloNumber> _mute = [];
    private readonly Dictionary<(ulong Group, ulong Silo), ReplicaStats> _replicas = [];

    public TestCluster(int silos)
    {
        Metadata = SiloChangeTests.Founded(silos);
        foreach (var silo in Metadata.Silos.Present)
        {
            _states[silo] = SiloState.Alive;
        }

        Put(0, Metadata.Voters, leader: 1);
    }

    public MetadataStateMachine Metadata { get; }

    public ClusterView Known => new(
        new SiloNumber(1),
        Metadata,
        silo => _states[silo],
        _states.Where(pair => pair.Value == SiloState.Alive && !_mute.Contains(pair.Key)).ToDictionary(
            pair => pair.Key,
            pair => (IReadOnlyList<ReplicaStats>)[.. _replicas.Where(replica => replica.Key.Silo == pair.Key.Value).Select(replica => replica.Value)]));

    public TestCluster With(string channel, int replicas = 3)
    {
        var group = Metadata.Apply(new MetadataCommand { CreateChannel = new CreateChannel { Name = channel, Replicas = replicas } }).Group;
        Put(group.Value, Metadata.Find(group)!.Replicas, leader: 2);
        return this;
    }

    public TestCluster Kill(ulong silo)
    {
        _states[new SiloNumber(silo)] = SiloState.Dead;
        return this;
    }

    /// <summary>A silo comes back with an empty disk, as the newest silo. Its replicas have got nothing yet.</summary>
    public TestCluster Replace(ulong silo)
    {
        var directory = new Guid(100 + (int)silo, 0, 0, new byte[8]);
        var register = new RegisterSilo { Name = $"silo{silo}", Silo = ByteString.CopyFrom(directory.ToByteArray()), Replaced = silo };
        var successor = Metadata.Apply(new MetadataCommand { RegisterSilo = register }).Silo;
        _states[successor] = SiloState.Alive;
        foreach (var placement in Metadata.Channels.Values.Where(placement => placement.IsKeptOn(successor)))
        {
            _replicas[(placement.Group.Value, successor.Value)] = new ReplicaStats
            {
                Group = placement.Group.Value,
                Replica = new ReplicaId(successor).Value,
                Role = ReplicaRole.Follower,
                Term = 0,
                CommitIndex = 0,
                AppliedIndex = 0,
                Voters = placement.Founders,
            };
        }

        return Kill(silo);
    }

    public TestCluster Mute(ulong silo)
    {
        _mute.Add(new SiloNumber(silo));
        return this;
    }

    public ref ReplicaStats Replica(string channel, ulong silo) =>
        ref CollectionsMarshal.GetValueRefOrAddDefault(_replicas, (Metadata.Channels[channel].Group.Value, silo), out _)!;

    public ref ReplicaStats Leader(string channel) => ref Replica(channel, 2);

    private void Put(ulong group, IReadOnlyList<ulong> replicas, ulong leader)
    {
        foreach (var replica in replicas)
        {
            var silo = new ReplicaId(replica).Silo.Value;
            _replicas[(group, silo)] = new ReplicaStats
            {
                Group = group,
                Replica = replica,
                Role = silo == leader ? ReplicaRole.Leader : ReplicaRole.Follower,
                Term = 3,
                CommitIndex = 10,
                AppliedIndex = 10,
                Voters = replicas,
                Members = silo == leader ? [.. replicas.Select(member => new MemberPosition(member, 10))] : [],
            };
        }
    }
}
