using Bayou.Gateway.Clients;
using Bayou.Gateway.Routing;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Clients;

public sealed class ConnectionRegistryTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly ConnectionRegistry _registry = new(maxClosedCount: 1);
    private readonly FakeClient _first = new(new SubjectRouter(), id: 1);
    private readonly FakeClient _second = new(new SubjectRouter(), id: 2);

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
    }

    /// <summary>A client that closes a connection and opens another may be faster than the news of the first.</summary>
    [Fact]
    public async Task FullServer_AcceptsAWaitingClientWhenAnotherLeaves()
    {
        Assert.True(await _registry.TryAddAsync(_first.Connection, maxCount: 1, _time));
        var added = _registry.TryAddAsync(_second.Connection, maxCount: 1, _time);
        _time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.False(added.IsCompleted);

        _registry.GiveRoom(_first.Connection);
        _time.Advance(TimeSpan.FromMilliseconds(100));

        Assert.True(await added);
        Assert.Equal((1, 2L), (_registry.OpenCount, _registry.TotalCount));
    }

    [Fact]
    public async Task FullServer_RefusesWhenNoClientLeavesInTime()
    {
        Assert.True(await _registry.TryAddAsync(_first.Connection, maxCount: 1, _time));
        var added = _registry.TryAddAsync(_second.Connection, maxCount: 1, _time);
        while (!added.IsCompleted)
        {
            _time.Advance(TimeSpan.FromMilliseconds(100));
            await Task.Yield();
        }

        Assert.False(await added);
        Assert.Equal(1, _registry.OpenCount);
    }
}
