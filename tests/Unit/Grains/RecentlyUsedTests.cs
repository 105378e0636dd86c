using Bayou.Records;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains;

public sealed class RecentlyUsedTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(10);

    private readonly FakeTimeProvider _time = new();
    private readonly RecentlyUsed<string, object> _entries;

    public RecentlyUsedTests() => _entries = new(_time);

    [Fact]
    public void EntriesInUse_Stay_AndOthersGo()
    {
        var (used, idle) = (Find("used"), Find("idle"));
        for (var turn = 0; turn < 3; turn++)
        {
            _time.Advance(AWhile);
            Assert.Same(used, Find("used"));
        }

        Assert.False(_entries.TryGetValue("idle", out _));
        Assert.NotSame(idle, Find("idle"));
    }

    [Fact]
    public void EntriesThatComeAfterAllHaveGone_GoLikewise()
    {
        for (var turn = 0; turn < 2; turn++)
        {
            _entries.Set("again", new object());
            Assert.True(_entries.TryGetValue("again", out _));
            _time.Advance(AWhile);
            _time.Advance(AWhile);
            Assert.False(_entries.TryGetValue("again", out _));
        }
    }

    private object Find(string key) => _entries.GetOrAdd(key, static (_, _) => new object(), 0);
}
