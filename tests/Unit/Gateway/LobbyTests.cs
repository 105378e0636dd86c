using Bayou.Gateway.Listeners;
using Xunit;

namespace Bayou.Unit.Gateway;

public sealed class LobbyTests
{
    [Theory]
    [InlineData(16, 8)]
    [InlineData(512, 32)]
    [InlineData(int.MaxValue, 1024)]
    public void FullLobby_ClosesTheOldestCallerThatStillWaits(int maxSockets, int places)
    {
        var lobby = new Lobby(maxSockets);
        var closed = new List<int>();
        var first = lobby.Enter(() => closed.Add(0));
        first.Leave();
        first.Leave();
        foreach (var number in Enumerable.Range(1, places + 2))
        {
            lobby.Enter(() => closed.Add(number));
        }

        Assert.Equal([1, 2], closed);
    }
}
