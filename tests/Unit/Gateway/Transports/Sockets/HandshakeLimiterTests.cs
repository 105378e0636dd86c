using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.Sockets;

public sealed class HandshakeLimiterTests
{
    [Theory]
    [InlineData(16, 0, 8)]
    [InlineData(512, 0, 32)]
    [InlineData(int.MaxValue, 0, 1024)]
    [InlineData(512, 3, 3)]
    [InlineData(int.MaxValue, 5000, 5000)]
    public void FullLimiter_ClosesTheOldestCallerThatStillWaits(int maxSockets, int configured, int places)
    {
        var handshakes = new HandshakeLimiter(new GatewayOptions { MaxSockets = maxSockets, MaxSilentCallers = configured });
        var closed = new List<int>();
        var first = handshakes.Enter(() => closed.Add(0));
        first.Leave();
        first.Leave();
        foreach (var number in Enumerable.Range(1, places + 2))
        {
            handshakes.Enter(() => closed.Add(number));
        }

        Assert.Equal([1, 2], closed);
    }
}
