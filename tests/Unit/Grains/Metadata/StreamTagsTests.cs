using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Google.Protobuf;
using Xunit;
using static Bayou.Unit.Grains.Metadata.SiloChangeTests;

namespace Bayou.Unit.Grains.Metadata;

/// <summary>Streams that ask for silos with tags, and replicas that are moved one by one.</summary>
public sealed class StreamTagsTests
{
    private readonly MetadataStateMachine _machine = Founded(4);

    /// <summary>Silo 4 has not told its tags.</summary>
    public StreamTagsTests()
    {
        Tag(1, "hdd");
        Tag(2, "ssd", "eu");
        Tag(3, "ssd");
    }

    [Theory]
    [InlineData("SSD", 2, 3)]
    [InlineData("ssd eu", 2)]
    [InlineData("!eu", 1, 3)]
    public void Replicas_GoToSilosWithTheTags_AlsoAfterACheckpoint(string tags, params int[] silos)
    {
        var copy = _machine.Copy();
        Assert.Equal(Ids([.. silos.Select(static silo => (ulong)silo)]), copy.Find(Create(copy, replicas: 3, tags.Split(' ')))!.Replicas);
    }

    [Fact]
    public void MissingReplica_WaitsForASiloWithTheTags()
    {
        var group = Create(_machine, replicas: 2, "ssd");
        _machine.Apply(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = 2 } });
        _machine.Apply(new MetadataCommand { AdmitSilo = new AdmitSilo { Silo = 1 } });
        Assert.Equal(Ids(3), _machine.Find(group)!.Replicas);

        Tag(4, "ssd");
        Assert.Equal(Ids(3, 4), _machine.Find(group)!.Replicas);
    }

    [Fact]
    public void LastReplica_IsNeverGivenUp()
    {
        var group = Create(_machine, replicas: 1, "hdd");
        _machine.Apply(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = 1 } });
        Assert.Equal(Ids(2), _machine.Find(group)!.Replicas);
    }

    [Fact]
    public void Move_NeedsASiloThatIsUpAndHasTheTags()
    {
        var group = Create(_machine, replicas: 1, "ssd");
        Assert.Equal(StreamOutcome.NoReplicaThere, Move(group, silo: 3));
        Assert.Equal(StreamOutcome.NoServers, Move(group, silo: 2, absent: 3));
        Assert.Equal(StreamOutcome.Done, Move(group, silo: 2));
        Assert.Equal(Ids(3), _machine.Find(group)!.Replicas);
        Assert.Equal(Ids(2), _machine.Find(group)!.Leaving);
    }

    [Fact]
    public void OnlyReplica_MovesToItsHomeWhenThatJoins()
    {
        var group = Create(_machine, replicas: 1);
        var home = new Home { Groups = { group.Value, group.Value + 1 } };
        _machine.Apply(new MetadataCommand { PutRow = new PutRow { Key = MetadataStateMachine.HomePrefix + "home", Value = home.ToByteString() } });
        Register(_machine, "other", directory: 5);
        Assert.Equal(Ids(1), _machine.Find(group)!.Replicas);

        Register(_machine, "home", directory: 6);
        Assert.Equal(Ids(6), _machine.Find(group)!.Replicas);
        Assert.Equal(Ids(1), _machine.Find(group)!.Leaving);
        Assert.Empty(_machine.Rows);
    }

    private static GroupId Create(MetadataStateMachine machine, int replicas, params string[] tags) => machine.Apply(new MetadataCommand
    {
        CreateChannel = new CreateChannel { Name = "*S", Replicas = replicas, Stream = new StreamRecord { Name = "S", Tags = { tags } } },
    }).Group;

    private void Tag(ulong silo, params string[] tags) => _machine.Apply(new MetadataCommand { TagSilo = new TagSilo { Silo = silo, Tags = { tags } } });

    private StreamOutcome Move(GroupId group, ulong silo, params ulong[] absent) =>
        _machine.Apply(new MetadataCommand { MoveReplica = new MoveReplica { Group = group.Value, Silo = silo, Absent = { absent } } }).StreamOutcome;
}
