using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces;
using Bayou.Unit.Gateway.Administration;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

public sealed class LateRemovalTests
{
    [Fact]
    public async Task RemovalOfAServer_TakesOverTheDeadlineOfItsCaller()
    {
        var cluster = new FakeAdministration();
        var streams = new StreamsGrain(
            host: null!, grains: null!, new StreamingOptions(), new FakeTimeProvider(), application: null!, cluster, silos: null!,
            NullLogger<StreamsGrain>.Instance);
        Assert.Null(await streams.RemoveServerAsync("b", TimeSpan.FromSeconds(3)));
        Assert.Equal(TimeSpan.FromSeconds(3), cluster.TimeLeft);
    }
}
