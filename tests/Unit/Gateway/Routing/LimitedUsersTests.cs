using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

public sealed class LimitedUsersTests
{
    private static readonly AccountLimits One = new() { MaxConnections = 1 };
    private static readonly AccountLimits Slow = new() { MaxMessagesPerSecond = 2, MaxBytesPerSecond = 100 };

    private readonly FakeTimeProvider _time = new();
    private readonly List<string> _reached = [];
    private readonly LimitedUsers _users;

    public LimitedUsersTests() => _users = new(_time, _reached.Add);

    [Fact]
    public void ConnectionBeyondTheLimit_IsRefusedUntilOneLeaves()
    {
        var first = Enter("ann", One)!;
        Assert.Null(Enter("ann", One));
        Assert.NotNull(Enter("ben", One));
        first.Leave();
        Assert.NotNull(Enter("ann", One));
        Assert.Equal(["user_max_connections"], _reached);
    }

    [Fact]
    public void Device_MayReplaceItselfOnceAtATime()
    {
        Enter("ann", One, "lamp");
        Assert.Null(Enter("ann", One, "fan"));
        Assert.NotNull(Enter("ann", One, "lamp"));
        Assert.Null(Enter("ann", One, "lamp"));
    }

    [Fact]
    public void ConnectionsOfAUser_ShareItsRates_AndOthersDoNot()
    {
        var (first, second) = (Enter("ann", Slow)!, Enter("ann", Slow)!);
        Assert.Equal([0, 0, 0.5, 1], [Seconds(first), Seconds(second), Seconds(first), Seconds(second)]);
        Assert.Equal(0, Seconds(Enter("ben", Slow)!));
        Assert.Equal([0, 0], [Seconds(Enter(null, Slow)!, bytes: 100), Seconds(Enter(null, Slow)!, bytes: 100)]);
    }

    [Fact]
    public void LargeMessage_IsPaidForInFull()
    {
        Assert.Equal(999, Seconds(Enter("ann", Slow)!, bytes: 100_000));
        Assert.Equal(["user_max_bytes_per_second"], _reached);
    }

    [Fact]
    public void NewConnection_GetsNoNewBurst_AndNothingStaysBehind()
    {
        var first = Enter("ann", Slow)!;
        first.Take(100);
        first.Leave();
        var second = Enter("ann", Slow)!;
        Assert.Equal(1, Seconds(second, bytes: 100));
        second.Leave();
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(0, _users.Count);
    }

    [Fact]
    public void NewLimits_CloseNoConnection_AndEndTheDebtOfTheOldOnes()
    {
        Enter("ann", Slow)!.Take(100_000);
        Assert.Equal(0.1, Seconds(_users.TryEnter("ann", One with { MaxBytesPerSecond = 1000 }, device: null, isAdmitted: true)!, bytes: 100));
    }

    private static double Seconds(UserSeat seat, int bytes = 0) => seat.Take(bytes).TotalSeconds;

    private UserSeat? Enter(string? user, AccountLimits limits, string? device = null) => _users.TryEnter(user, limits, device, isAdmitted: false);
}
