using Bayou.Gateway.Listeners;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.Tls;

public sealed class HandshakeLimitTests
{
    private readonly FakeTimeProvider _time = new();
    private int _limit = 3;

    [Fact]
    public void HandshakesBeyondTheLimit_AreRefusedUntilTheSecondIsOver()
    {
        var limit = Create();
        Assert.Equal([true, true, true, false, false], Begin(limit, 5));
        _time.Advance(TimeSpan.FromMilliseconds(999));
        Assert.False(limit.TryBegin());
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal([true, true, true, false], Begin(limit, 4));
    }

    [Fact]
    public void LimitThatIsReloaded_HoldsAtOnce()
    {
        var limit = Create();
        Assert.Equal([true, true, true, false], Begin(limit, 4));
        _limit = 0;
        Assert.All(Begin(limit, 100), Assert.True);
        _limit = 5;
        Assert.Equal([true, false], Begin(limit, 2));
    }

    private HandshakeLimit Create() => new("", () => _limit, _time, NullLogger<HandshakeLimit>.Instance);

    private static bool[] Begin(HandshakeLimit limit, int count) => [.. Enumerable.Range(0, count).Select(_ => limit.TryBegin())];
}
