using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>Changes to streams, as gateways and feeds learn of them.</summary>
public sealed class StreamTableTests
{
    private readonly StreamTable _table = new();

    [Fact]
    public void Changes_AreTheNewestSettingsAfterAVersion()
    {
        var deleted = Put("deleted", 3);
        Put("old", 1);
        Put("updated", 2);
        Put("new", 4);
        Put("updated", 5);
        _table.Remove(deleted);
        _table.Complete();

        var (changed, count, version) = _table.Since(1);
        Assert.Equal([("new", 4ul), ("updated", 5ul)], changed.Select(static stream => (stream.Name, stream.Version)));
        Assert.Equal((3, 5ul), (count, version));
        Assert.Empty(_table.Since(version).Changed);
    }

    [Fact]
    public void ReaderInTheMiddleOfARound_MissesNothing()
    {
        Put("later", 2);
        var known = _table.Since(0).Version;
        Put("earlier", 1);
        _table.Complete();
        Assert.Contains(_table.Since(known).Changed, static stream => stream.Name == "earlier");
    }

    [Fact]
    public void Removal_SparesTheStreamThatHasTakenTheName()
    {
        var former = Put("s", 1);
        var next = Put("s", 2, copies: true);
        _table.Remove(former);
        Assert.Same(next, _table.Find("s"));
        Assert.Equal([next], _table.Since(0).Changed);
        Assert.Equal([next], _table.WithFeeds);
    }

    [Fact]
    public void All_AreSortedByName_AndFollowEveryChange()
    {
        var (b, a) = (Put("b", 1), Put("a", 2));
        Assert.Equal([a, b], _table.All);
        Assert.Same(_table.All, _table.All);
        var updated = Put("b", 3);
        Assert.Equal([a, updated], _table.All);
        _table.Remove(a);
        Assert.Equal([updated], _table.All);
    }

    [Fact]
    public void Removals_AreRememberedUpToALimit()
    {
        for (var version = 1ul; version <= 1000; version++)
        {
            _table.Remove(Put($"s{version}", version));
        }

        Assert.Equal([new("s999", 999), new StreamVersion("s1000", 1000)], _table.LastRemoved(2)!);
        Assert.Null(_table.LastRemoved(1000));
    }

    [Fact]
    public void Feeds_EndWithTheirSettingOrTheirStream()
    {
        Put("updated", 1, copies: true);
        var deleted = Put("deleted", 2, copies: true);
        Put("updated", 3);
        _table.Remove(deleted);
        Assert.Empty(_table.WithFeeds);
    }

    private StreamSettings Put(string name, ulong version, bool copies = false)
    {
        var stream = new StreamSettings
        {
            Name = name,
            Channel = "*" + name,
            Version = version,
            Mirror = copies ? new StreamSource { Name = "origin" } : null,
        };
        _table.Put(stream);
        return stream;
    }
}
