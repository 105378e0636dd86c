using System.Text;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Google.Protobuf;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class DirectoryTests
{
    [Theory]
    [InlineData("east", "east")]
    [InlineData("west", "west")]
    [InlineData("north", "west")]
    public void NameTakenTwice_GivesTheOwnStreamOrElseTheOlder(string own, string expected)
    {
        var view = new DirectoryView(own, [Entry("A/s", "east", 2), Entry("A/s", "west", 1), Entry("B/s", "east", 3)]);
        Assert.Equal(expected, view.Find("A/s")!.Home);
        Assert.Equal("clusters west and east both have a stream A/s", Assert.Single(view.Conflicts).ToString());
    }

    [Fact]
    public void MovedStream_HasOneHomeAndNoConflict()
    {
        var moved = Entry("s", "west", 1, "a") with { Generation = 1 };
        var view = new DirectoryView("north", [Entry("s", "east", 1, "a"), moved, moved with { Subjects = ["a"] }]);
        Assert.Equal("west", Assert.Single(view.Entries).Home);
        Assert.Empty(view.Conflicts);
    }

    [Fact]
    public void StreamThatWasTakenBackByForce_StaysInConflictWhereverItMoves()
    {
        var opened = Entry("s", "west", 1, "a") with { Generation = 1 };
        var taken = opened with { Home = "east", Fork = 1 };
        var view = new DirectoryView("east", [Entry("s", "south", 1, "a"), opened, taken, taken with { Home = "north", Generation = 2 }]);
        var conflict = Assert.Single(view.Conflicts);
        Assert.Equal(("north", "west"), (conflict.Older.Home, conflict.Younger.Home));
    }

    [Fact]
    public void SubjectsInCommon_AreFoundExactlyAndGoToOneStream()
    {
        string[] tokens = ["a", "b", "*", ">"];
        string[] patterns = [.. tokens, .. from one in tokens[..3] from two in tokens select $"{one}.{two}", .. tokens.Select(static last => $"a.*.{last}")];
        foreach (var (older, younger) in patterns.SelectMany(one => patterns.Select(other => (one, other))))
        {
            DirectoryEntry[] entries = [Entry("old", "east", 1, older), Entry("new", "west", 2, younger), Entry("B/x", "west", 3, ">")];
            var (third, ofYounger) = (new DirectoryView("north", entries), new DirectoryView("west", entries));
            var overlap = Wildcards.Overlap(older, younger);
            Assert.True(third.Conflicts.Count == (overlap ? 1 : 0), $"{older} {younger}");
            Assert.Equal(overlap ? [older] : [], third.FindPreferredSubjects("new").Concat(third.FindPreferredSubjects("old")));
            Assert.Equal(overlap ? [younger] : [], ofYounger.FindPreferredSubjects("old").Concat(ofYounger.FindPreferredSubjects("new")));
        }
    }

    [Fact]
    public void ChangeOfOneStream_SendsOnePart()
    {
        DirectoryEntry[] entries = [.. Enumerable.Range(0, 200).Select(static number => Entry($"s{number}", "east", number, $"s{number}.>"))];
        var known = new Listing(entries);
        Assert.Empty(new Listing(entries.Reverse()).Without(known.Digests));
        Assert.Single(new Listing(entries[1..]).Without(known.Digests));
        Assert.Equal(200, known.Without([]).Values.Sum(static part => Listing.Read(part).Length));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("[null]")]
    [InlineData("""[{"key":"s"}]""")]
    [InlineData("""[{"key":"s","home":"east","subjects":["a..b"]}]""")]
    [InlineData("""[{"key":"s","home":"east","subjects":[null]}]""")]
    public void DamagedList_IsRefused(string json) => Assert.Throws<IOException>(() => Listing.Read(Encoding.UTF8.GetBytes(json)));

    [Theory]
    [InlineData("A/s", true, "x", "NameTaken")]
    [InlineData("A/s", false, "a.b", "Free")]
    [InlineData("A/t", true, "a.b", "SubjectsTaken")]
    [InlineData("B/s", true, "a.b", "Free")]
    [InlineData("A/new", true, "x", "Claimed")]
    [InlineData("A/t", false, "c.d", "Claimed")]
    [InlineData("B/t", false, "c.d", "Free")]
    public void Claim_IsJudgedWithinItsAccount(string key, bool isNew, string subject, string expected) => Assert.Equal(
        expected, NameClaims.Judge(new NameClaim(key, isNew, [subject]), [Entry("A/s", "east", 1, "a.*")], [new NameClaim("A/new", true, ["c.*"])]).ToString());

    [Theory]
    [InlineData(0ul, 1L, true, true)]
    [InlineData(11ul, 1L, true, false)]
    [InlineData(11ul, 1L, false, false)]
    [InlineData(0ul, 0L, true, false)]
    [InlineData(0ul, 0L, false, true)]
    public void Mirror_AnswersOnceItHasCaughtUp(ulong lag, long lastActive, bool isOriginInReach, bool expected) => Assert.Equal(
        expected,
        MirrorChecks.IsCaughtUp(new() { Messages = 1, Bytes = 1, FirstSequence = 1, LastSequence = 1, Origins = [new(lag, lastActive)] }, isOriginInReach));

    [Fact]
    public void StoredRows_OutliveACheckpoint()
    {
        var (machine, restored) = (new MetadataStateMachine(), new MetadataStateMachine());
        var changed = machine.Directory.WhenNewerThan(0);
        machine.Apply(new MetadataCommand { PutRow = new() { Key = "backup" } });
        Assert.False(changed.IsCompleted);
        machine.Apply(new MetadataCommand { PutRow = new() { Key = DirectoryRows.KeyOf(new("us/east", 7, 0, [])), Value = ByteString.CopyFrom(1) } });
        Assert.True(changed.IsCompleted);

        restored.Restore(machine.Save());
        var row = Assert.Single(restored.Directory.Since(0));
        Assert.Equal(("us/east", 7, 1), (row.Cluster, row.Part, row.Content.Length));
        Assert.Empty(restored.Directory.Since(row.Version));
    }

    private static DirectoryEntry Entry(string key, string home, long created, params string[] subjects) =>
        new() { Key = key, Home = home, Created = created, Subjects = subjects };
}
