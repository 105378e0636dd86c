using System.Text;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage.Subjects;
using Bayou.Unit.Storage;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>A new leader learns the ids, subjects and sources of sealed segments from their indexes.</summary>
public sealed class SegmentIndexTests : IDisposable
{
    private const int Batches = 300;

    private static readonly StreamSource Origin = new() { Name = "OTHER" };

    private static readonly StreamSettings Settings = new()
    {
        Name = "ORDERS",
        Subjects = ["orders.>"],
        DuplicateWindow = TimeSpan.FromSeconds(10),
        Sources = [Origin],
    };

    private readonly StreamFixture _stream = new(Settings);

    public void Dispose() => _stream.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void NewLeader_KnowsWhatTheOldOneKnew_WithoutReadingSealedSegments(int seed)
    {
        var ids = Fill(seed);
        var known = Knowledge();
        _stream.Settle();

        // Reading a message of these segments would throw. The newest messages are in memory, too.
        var closed = Files(".seg")[..^1];
        Assert.InRange(closed.Count, 5, 100);
        closed.ForEach(path => StoreFixture.Damage(_stream.Disk, path, static bytes => bytes.AsSpan(4096, 4096).Clear()));
        _stream.Lead(Settings);

        Assert.Equal(known, Knowledge());
        Assert.All(ids, id => Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, id.Value)], _stream.Publish(["orders.a"], id: id.Key)));
    }

    [Fact]
    public void IdsOlderThanTheWindow_AreNotTakenFromAnIndex()
    {
        _stream.Publish(["orders.a"], id: "old");
        _stream.Publish(["orders.a"], id: "young", now: 9 * StreamFixture.Second);
        while (_stream.Segments.Count < 3)
        {
            _stream.Publish([.. Enumerable.Repeat("orders.b", 50)], now: 9 * StreamFixture.Second);
        }

        _stream.Settle();
        _stream.Lead(Settings, now: 15 * StreamFixture.Second);
        Assert.Empty(_stream.Publish(["orders.a"], id: "old", now: 15 * StreamFixture.Second));
        Assert.Equal([new PublishVerdict(0, PublishRefusal.Duplicate, 2)], _stream.Publish(["orders.a"], id: "young", now: 15 * StreamFixture.Second));
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("cut")]
    [InlineData("flipped")]
    [InlineData("of another segment")]
    public void IndexThatCannotBeUsed_CostsNothingAndIsMadeAgain(string damage)
    {
        Fill(seed: 4);
        var known = Knowledge();
        _stream.Settle();
        var (disk, path) = (_stream.Disk, Files(".idx")[2]);
        var whole = StoreFixture.ReadFile(disk, path);
        disk.Delete(path);
        if (damage != "missing")
        {
            var other = damage switch
            {
                "cut" => whole[..20],
                "flipped" => [.. whole[..20], (byte)~whole[20], .. whole[21..]],
                _ => StoreFixture.ReadFile(disk, Files(".idx")[0]),
            };
            StoreFixture.WriteFile(disk, path, other);
        }

        _stream.Lead(Settings);
        Assert.Equal(known, Knowledge());
        _stream.Settle();
        Assert.Equal(whole, StoreFixture.ReadFile(disk, path));
    }

    [Fact]
    public void Indexes_GoWithTheirSegments()
    {
        Fill(seed: 5);
        var orphan = Files(".seg")[0].Replace("0001.seg", "0002.idx", StringComparison.Ordinal);
        StoreFixture.WriteFile(_stream.Disk, orphan, [1]);
        _stream.Settle();
        _stream.Apply(new ChannelCommand { Trim = _stream.TakeBelow(_stream.Segments[2].First + 1, now: 60 * StreamFixture.Second) });
        _stream.CompactFirst();
        _stream.Settle();
        _stream.Checkpoint();

        var known = Knowledge();
        var segments = Files(".seg");
        Assert.Contains('-', segments[0]);
        Assert.Equal(segments[..^1].Select(static path => path[..^4]), Files(".idx").Select(static path => path[..^4]));
        _stream.Lead(Settings, now: 60 * StreamFixture.Second);
        Assert.Equal(known, Knowledge());
    }

    [Fact]
    public void NearlyFullDisk_GetsNoIndexes()
    {
        Fill(seed: 6);
        _stream.Disk.FreeBytes = StoreFixture.Small.SegmentBytes;
        Assert.All(Enumerable.Range(0, 20), _ => Assert.False(_stream.Step()));
        Assert.Empty(Files(".idx"));
    }

    [Fact]
    public void BusyStore_IndexesOnlyAChannelThatIsFarBehind()
    {
        while (_stream.Segments.Count <= 30)
        {
            _stream.Publish([.. Enumerable.Repeat("orders.b", 50)]);
            _stream.WriteJournal(bytes: 7000);
            _stream.Step();
            Assert.Equal(Math.Max(0, _stream.Segments.Count - 1 - 16), Files(".idx").Count);
        }
    }

    /// <summary>Publishes, copies, skips and deletes at random, and returns the ids with their sequences.</summary>
    private Dictionary<string, ulong> Fill(int seed)
    {
        var (random, ids) = (new Random(seed), new Dictionary<string, ulong>());
        for (var i = 1; i <= Batches; i++)
        {
            _stream.Publish([.. Enumerable.Range(0, random.Next(1, 30)).Select(_ => random.Next(2) == 0 ? "orders.a" : $"orders.{random.Next(500)}")]);
            _stream.Publish([$"orders.{i}"], id: $"id {i}");
            ids[$"id {i}"] = _stream.Machine.LastSequence;
            if (random.Next(4) == 0)
            {
                _stream.Stream.Delete(Encoding.UTF8.GetBytes($"orders.{i}"), _stream.Machine.LastSequence, isErasure: false);
                _stream.ApplyRemoved();
            }

            if (i < Batches / 2 && random.Next(10) == 0)
            {
                _stream.Bring(Origin, "A: b", ("other.a", (ulong)i));
                _stream.Skip(random.Next(1, 5));
            }
        }

        return ids;
    }

    private List<string> Files(string suffix) => StoreFixture.Segments(_stream.Disk).FindAll(path => path.EndsWith(suffix, StringComparison.Ordinal));

    /// <summary>Lists what the leader knows: each subject with its messages and their sizes, and the position in each source.</summary>
    private List<string> Knowledge()
    {
        var lines = _stream.Stream.Sources.Newest.Select(static source => $"{source.Key}: {source.Value}").ToList();
        for (var walk = _stream.Stream.Subjects.Subjects(SubjectFilter.All); walk.MoveNext();)
        {
            var messages = _stream.Stream.Subjects.MatchingMessages(new SubjectFilter(walk.Subject.ToArray()), ulong.MaxValue);
            lines.Add($"{Encoding.UTF8.GetString(walk.Subject)}: {string.Join(' ', messages.Order())}");
        }

        return lines;
    }
}
