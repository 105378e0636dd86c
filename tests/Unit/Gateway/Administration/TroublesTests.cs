using System.Text;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Shared.Headers;
using Bayou.Records.Jobs;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>The rules by which a cluster is well or not.</summary>
public sealed class TroublesTests
{
    private static readonly ReaderCount Shop = new() { Number = 1, Name = "shop", IsConsumer = true, DeadLetters = "DEAD" };

    private static readonly ClusterSummary Three = new()
    {
        NodeId = "a",
        Formed = true,
        Silos = [.. "abc".Select(static name => new SiloSummary { Number = name, NodeId = $"{name}", State = SiloState.Alive })],
    };

    [Theory]
    [InlineData(null, null, "")]
    [InlineData(null, 26, "there has been no backup of everything")]
    [InlineData(1, null, "")]
    [InlineData(3, null, "the last backup began 3 hours ago")]
    [InlineData(3, 26, "")]
    [InlineData(3, 0, "")]
    [InlineData(-1, null, "")]
    public void Backup_IsMissedOnceThereWasOne_OrOneIsExpected(int? age, int? limit, string expected)
    {
        var (now, hour) = (DateTimeOffset.UnixEpoch.AddYears(60), TimeSpan.FromHours(1));
        Assert.Equal(expected, Join(Troubles.OfBackups(Three with { BackedUpAt = now - (age * hour) }, limit * hour, now)));
    }

    /// <summary>An origin that is out of reach must not be created a second time.</summary>
    [Theory, InlineData(JobKind.Mirror), InlineData(JobKind.Source)]
    public void StuckCopy_HasAdviceForEachCause_AndNoneWithoutItsCondition(JobKind kind)
    {
        var advice = ServerTroubles.Of(new StandingJob(new(kind, "COPY"), "ORIGIN", "no responders", DateTimeOffset.UnixEpoch)).Advice;
        Assert.Equal(
            ["if this stream is full", "if the origin does not answer", "if it is missing"], advice.Split("; ").Select(static part => part.Split(", ")[0]));
    }

    [Fact]
    public void SilentServer_AndTooFewReplicas_AreNotWell()
    {
        var cluster = Three with { Groups = [new() { Group = 1, Channel = "*S", Stream = "S", Quorum = true, UnderReplicated = true }] };
        Assert.Empty(Troubles.OfCluster(Three, new Census([], [])));
        Assert.Equal(
            "server c is not answering, so this list may lack something|S has too few replicas", Join(Troubles.OfCluster(cluster, new Census([], ["c"]))));
    }

    [Theory]
    [InlineData("S", 3, "")]
    [InlineData("S", 2, "stream S has 2 of the 3 replicas that it asks for")]
    [InlineData("APP/$MQTT_log", 2, "")]
    public void StreamThatHasLostAReplicaToARemoval_IsNotWell(string name, int replicas, string expected)
    {
        var stream = Stream(name, 0) with { Replicas = replicas, Config = """{"num_replicas":3}"""u8.ToArray() };
        Assert.Equal(expected, Join(Troubles.OfCluster(Three, new Census([stream], []))));
    }

    [Fact]
    public void TooFewReplicas_NameTheServerThatLacks_AndLeadToItsPage()
    {
        ReplicaSummary[] replicas = [new() { NodeId = "a", State = ReplicaState.Ok }, new() { NodeId = "c", State = ReplicaState.Learning }];
        var cluster = Three with { Groups = [new() { Group = 1, Channel = "*S", Stream = "S", Quorum = true, UnderReplicated = true, Replicas = replicas }] };
        var trouble = Assert.Single(Troubles.OfCluster(cluster, new Census([], [])));
        Assert.Equal(("S has too few replicas; look at c", "servers"), (trouble.Problem, Assert.Single(trouble.Page!)));
    }

    [Fact]
    public void Metadata_AreNotCountedAsAStream()
    {
        var cluster = Three with
        {
            Groups = [.. ((string?[])[null, "S", "T"]).Select(static name => new GroupSummary { Group = 1, Channel = name, UnderReplicated = true })],
        };
        Assert.EndsWith("|S and 1 more, and the metadata, have too few replicas", Join(Troubles.OfCluster(cluster, new([], []))), StringComparison.Ordinal);
    }

    [Fact]
    public void HubOfTwoServers_IsOneEntry_WithTheMessagesThatWait()
    {
        var hub = new ServerTrouble("the hub is away", "start it", "$FORWARD") { Page = "leaves" };
        var trouble = Assert.Single(Troubles.OfServers(Three with { Troubles = [("c", hub), ("b", hub)] }, new Census([Stream("$FORWARD", 2)], [])));
        Assert.Equal("the hub is away; the outbox $FORWARD holds 2 messages", trouble.Problem);
        Assert.Equal(["b", "c"], trouble.Servers);
        Assert.Equal(["leaves"], trouble.Page);
    }

    [Theory]
    [InlineData(2, false, "{}", "stream DEAD holds 2 dead letters")]
    [InlineData(0, false, "{}", "")]
    [InlineData(2, true, "{}", "")]
    [InlineData(2, false, """{"deny_delete":true}""", "")]
    public void Letters_CountWhereOnlyAnOperatorCanSettleThem(int count, bool isRead, string config, string expected)
    {
        var dead = Stream("DEAD", count, isRead ? [Shop with { DeadLetters = null }] : []) with { Config = Encoding.UTF8.GetBytes(config) };
        Assert.Equal(expected, Join(Troubles.OfLetters(new Census([Stream("ORDERS", 9, Shop), Stream("EAST/DEAD", 1), dead], []))));
    }

    [Theory]
    [InlineData(true, "stream DEAD holds 1 message that is no consumer's letter")]
    [InlineData(false, "stream DEAD holds 1 dead letter")]
    public void LetterOfAnUnknownConsumer_IsAStrayOnlyIfItsStreamHasAnswered(bool hasAnswered, string expected)
    {
        var letter = new DeadLetterHeaders("BILLS", "billing", 1, 0, 1, IsTerminated: false, Detail: null).AddTo([], "id");
        var bills = hasAnswered ? Stream("BILLS", 1) : Stream("BILLS", 1) with { Count = null };
        var oldest = new Dictionary<string, ShownMessage>(StringComparer.Ordinal) { ["DEAD"] = new(1, default, 0, null) { Headers = letter } };
        Assert.Equal(expected, Join(Troubles.OfLetters(new Census([Stream("ORDERS", 9, Shop), Stream("DEAD", 1), bills], []), oldest)));
    }

    [Fact]
    public void LettersOfSeveralConsumers_LeadToThatOfTheOldest()
    {
        var letter = new DeadLetterHeaders("ORDERS", "shop", 1, 0, 1, IsTerminated: false, Detail: null).AddTo([], "id");
        var oldest = new Dictionary<string, ShownMessage>(StringComparer.Ordinal) { ["DEAD"] = new(1, default, 0, null) { Headers = letter } };
        var census = new Census([Stream("BILLS", 9, Shop), Stream("ORDERS", 9, Shop), Stream("DEAD", 2)], []);
        Assert.Equal(["consumers", "ORDERS", "shop"], Assert.Single(Troubles.OfLetters(census, oldest)).Page!);
    }

    [Theory]
    [InlineData(9, 0)]
    [InlineData(10, 1)]
    public void KeyThatIsBlockedForLong_Counts_ThoughOtherKeysGoOn(int minutes, int expected) => Assert.Equal(
        expected, Troubles.OfReaders(new Census([Stream("ORDERS", 9, Shop with { BlockedFor = TimeSpan.FromMinutes(minutes) })], [])).Count());

    [Fact]
    public void ConsumerThatItsLettersStall_IsListedOnce() => Assert.Equal(
        "dead letters wait to be stored at consumer shop of ORDERS",
        Join(Troubles.OfReaders(new Census([Stream("ORDERS", 9, Shop with { GivenUp = 1, Idle = TimeSpan.FromHours(1) })], []))));

    [Fact]
    public void CountOfStalledConsumers_SaysThatItLeavesOutTheStuckOnes()
    {
        var stalled = Shop with { Idle = TimeSpan.FromHours(1) };
        var census = new Census([Stream("BILLS", 9, stalled), Stream("ORDERS", 9, stalled with { GivenUp = 1 })], []);
        Assert.Equal("consumer shop of BILLS is stalled; so is one that is listed above", Troubles.OfReaders(census).Last().Problem);
    }

    [Fact]
    public void MissingStreamForLetters_IsToBeMadeAsSafeAsTheOriginals() => Assert.Contains(
        "\"bayou stream add DEAD --replicas 3 --discard new\"",
        Assert.Single(Troubles.OfMissingLetterStreams(new Census([Stream("ORDERS", 9, Shop)], []))).Advice, StringComparison.Ordinal);

    private static CountedChannel Stream(string name, int messages, params ReaderCount[] readers) =>
        new("*" + name, name, IsStream: true, [], 3, new ChannelCount("*" + name, messages, 0, 1, (ulong)messages, readers));

    private static string Join(IEnumerable<Trouble> troubles) => string.Join('|', troubles.Select(static trouble => trouble.Problem));
}
