using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Bayou.Replication.Peers;
using Xunit;
using static Bayou.Unit.Grains.Metadata.SiloChangeTests;

namespace Bayou.Unit.Grains.Metadata;

/// <summary>Streams that are given more replicas, or fewer.</summary>
public sealed class StreamReplicasTests
{
    [Fact]
    public void MoreReplicas_GoToSilosThatAreThere_AndHaveTheFewest()
    {
        var machine = Founded(5);
        var group = CreateStream(machine, replicas: 1);
        Assert.Equal(Ids(1), machine.Find(group)!.Replicas);
        Create(machine, "on.2.3.4");

        Resize(machine, replicas: 3, absent: [5]);
        Assert.Equal(Ids(1, 2, 3), machine.Find(group)!.Replicas);
        Assert.Equal((3, 3), (machine.Find(group)!.Wanted, machine.Find(group)!.Stream!.Replicas));

        Resize(machine, replicas: 5, absent: [1, 5]);
        Assert.Equal(Ids(1, 2, 3, 4, 5), machine.Find(group)!.Replicas);
    }

    /// <summary>One replica on a silo that is away could not even be created.</summary>
    [Fact]
    public void FirstReplicas_GoToSilosThatAreThere_AsFarAsThereAreEnough()
    {
        Assert.Equal(Ids(2), ReplicasOf(1, absent: 1));
        Assert.Equal(Ids(3, 1), ReplicasOf(2, absent: [1, 2]));

        static IEnumerable<ulong> ReplicasOf(int replicas, params ulong[] absent)
        {
            var machine = Founded(3);
            return machine.Find(CreateStream(machine, replicas, absent))!.Replicas;
        }
    }

    [Fact]
    public void FewerReplicas_StayWhereItIsLed()
    {
        var machine = Founded(3);
        var group = CreateStream(machine, replicas: 3);
        Resize(machine, replicas: 1, leader: 2);
        Assert.Equal((1, Ids(2)[0]), (machine.Find(group)!.Wanted, Assert.Single(machine.Find(group)!.Replicas)));
        Assert.Equal(Ids(1, 3), machine.Find(group)!.Leaving);

        // Those that left come back under new ids, the one that was not let go yet under its old one.
        machine.Apply(new MetadataCommand { SettleGroup = new SettleGroup { Group = group.Value, Replicas = { Ids(1) } } });
        Resize(machine, replicas: 3);
        Assert.Equal([Ids(2)[0], new ReplicaId(new SiloNumber(1), incarnation: 1).Value, Ids(3)[0]], machine.Find(group)!.Replicas);
        Assert.Empty(machine.Find(group)!.Leaving);
    }

    [Fact]
    public void MoreReplicasThanSilos_ComeWithTheNextOne()
    {
        var machine = Founded(2);
        var group = CreateStream(machine, replicas: 1);
        Resize(machine, replicas: 3);
        Assert.Equal(Ids(1, 2), machine.Find(group)!.Replicas);
        Register(machine, "silo3", 3);
        Assert.Equal(Ids(1, 2, 3), machine.Find(group)!.Replicas);
    }

    /// <summary>Released servers write such entries, which say nothing of replicas.</summary>
    [Fact]
    public void UpdateOfOtherSettings_LeavesTheReplicasAlone()
    {
        var machine = Founded(3);
        var group = CreateStream(machine, replicas: 1);
        machine.Apply(new MetadataCommand { UpdateStream = new UpdateStream { Stream = Stream() } });
        Assert.Equal((1, 1), (machine.Find(group)!.Wanted, machine.Find(group)!.Replicas.Count));
    }

    [Fact]
    public void Changes_AreTheChannelsThatWereTouched_OrAnyAfterARestore()
    {
        var machine = Founded(3);
        Create(machine, "other");
        Assert.Null(machine.TakeChanges());

        var group = CreateStream(machine, replicas: 1);
        Assert.Equal(["*ORDERS"], machine.TakeChanges()!);
        Assert.Empty(machine.TakeChanges()!);
        machine.Apply(new MetadataCommand { DeleteChannel = new DeleteChannel { Group = group.Value } });
        Assert.Equal(["*ORDERS"], machine.TakeChanges()!);

        machine.Restore(machine.Save());
        Assert.Null(machine.TakeChanges());
    }

    private static StreamRecord Stream() => new() { Name = "ORDERS", Subjects = { "orders.>" } };

    private static GroupId CreateStream(MetadataStateMachine machine, int replicas, params ulong[] absent) => machine.Apply(new MetadataCommand
    {
        CreateChannel = new CreateChannel { Name = "*ORDERS", Replicas = replicas, Stream = Stream(), Absent = { absent } },
    }).Group;

    private static void Resize(MetadataStateMachine machine, int replicas, ulong leader = 0, ulong[]? absent = null) => machine.Apply(new MetadataCommand
    {
        UpdateStream = new UpdateStream { Stream = Stream(), Replicas = replicas, Leader = leader, Absent = { absent ?? [] } },
    });
}
