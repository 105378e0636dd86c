using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Unit.Gateway.Peers.Routes;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

public sealed class LivenessTimerTests
{
    private static readonly GatewayOptions Options = new() { PingInterval = TimeSpan.FromSeconds(60), MaxPingsOut = 2, AuthTimeout = TimeSpan.FromSeconds(1) };

    [Fact]
    public void SilentClient_IsAskedTwiceAndThenClosed()
    {
        using var client = new FakeClient(new SubjectRouter());
        using var timer = new LivenessTimer(client.Connection, () => LivenessLimits.OfClients(Options), client.Time);
        timer.Start(awaitConnect: false);
        client.Time.Advance(TimeSpan.FromSeconds(2.4));
        Assert.Equal("PING\r\n", client.Transport.Written);
        client.Time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal("PING\r\nPING\r\n", client.Transport.Written);
        client.Time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal("PING\r\nPING\r\n-ERR 'Stale Connection'\r\n", client.Transport.Written);
        Assert.Equal(ClosedReason.StaleConnection, client.Connection.ClosedReason);
        Assert.Equal(1, client.Transport.CancelReadCount);
    }

    [Fact]
    public void ClientThatIsJudgedElsewhere_HasSaidEnough()
    {
        using var client = new FakeClient(new SubjectRouter());
        using var timer = new LivenessTimer(client.Connection, () => LivenessLimits.OfClients(Options), client.Time);
        timer.Start(awaitConnect: true);
        client.Time.Advance(TimeSpan.FromSeconds(0.9));
        timer.OnAsked();
        client.Time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal("", client.Transport.Written);
        timer.OnConnected();
        client.Time.Advance(TimeSpan.FromSeconds(2.4));
        Assert.Equal("PING\r\n", client.Transport.Written);
    }

    /// <summary>Clients may be silent for longer: no other client loses messages with them.</summary>
    [Theory]
    [InlineData(120, 30)]
    [InlineData(10, 10)]
    public void Server_IsAskedHalfAMinuteAfterItsLastSign(int intervalOfClients, int expected)
    {
        var limits = LivenessLimits.OfRoutes(Options with { PingInterval = TimeSpan.FromSeconds(intervalOfClients) }, TimeSpan.FromSeconds(1));
        Assert.Equal(expected, limits.PingInterval.TotalSeconds);
    }

    /// <summary>Servers answer in turn: the first answer is for the timer, and says nothing about messages sent after its PING.</summary>
    [Fact]
    public void AnswerToTheTimer_SettlesNothing()
    {
        using var server = new FakeRoute(new SubjectRouter());
        var time = new FakeTimeProvider();
        using var timer = new LivenessTimer(server.Route, () => LivenessLimits.OfClients(Options), time);
        timer.Start(awaitConnect: false);
        time.Advance(TimeSpan.FromSeconds(2.4));
        var settled = server.Route.SettleAsync();
        Assert.Equal(["PING", "PING"], server.TakeLines());

        server.Route.RoundTrips.OnPong();
        Assert.False(settled.IsCompleted);
        server.Route.RoundTrips.OnPong();
        Assert.True(settled.IsCompleted);
    }

    [Fact]
    public void ActiveClient_IsNotAskedAgain()
    {
        using var client = new FakeClient(new SubjectRouter());
        using var timer = new LivenessTimer(client.Connection, () => LivenessLimits.OfClients(Options), client.Time);
        timer.Start(awaitConnect: false);
        client.Time.Advance(TimeSpan.FromSeconds(2.4));
        client.Time.Advance(TimeSpan.FromMilliseconds(1));
        timer.OnPong();
        for (var i = 0; i < 100; i++)
        {
            client.Connection.Statistics.LastHeard = Moment.ReadMonotonic(client.Time);
            client.Time.Advance(TimeSpan.FromSeconds(10));
        }

        Assert.Equal("PING\r\n", client.Transport.Written);
        Assert.False(client.Connection.IsClosed);
    }

    [Fact]
    public void ClientThatIsHeldBack_IsNotStaleUntilItIsReadAgain()
    {
        using var client = new FakeClient(new SubjectRouter());
        using var timer = new LivenessTimer(client.Connection, () => LivenessLimits.OfClients(Options), client.Time);
        timer.Start(awaitConnect: false);
        client.Time.Advance(TimeSpan.FromSeconds(2.4));
        client.Connection.Statistics.HeldUntil = Moment.ReadMonotonic(client.Time) + TimeSpan.FromHours(1);
        for (var minute = 0; minute < 64; minute++)
        {
            Assert.False(minute <= 60 && client.Connection.IsClosed);
            client.Time.Advance(TimeSpan.FromMinutes(1));
        }

        Assert.Equal(ClosedReason.StaleConnection, client.Connection.ClosedReason);
    }

    [Fact]
    public void ClockIsSetBack_SilentClientIsAskedAllTheSame()
    {
        var time = new AdjustableTime { Ahead = TimeSpan.FromHours(1) };
        using var client = new FakeClient(new SubjectRouter(), time: time);
        using var timer = new LivenessTimer(client.Connection, () => LivenessLimits.OfClients(Options), time);
        timer.Start(awaitConnect: false);
        time.Advance(TimeSpan.FromSeconds(2.4));
        time.Advance(TimeSpan.FromMilliseconds(1));
        timer.OnPong();

        time.Ahead = TimeSpan.Zero;
        time.Advance(TimeSpan.FromSeconds(60));

        Assert.Equal("PING\r\nPING\r\n", client.Transport.Written);
    }

    /// <summary>A year, which is more than a timer takes, and the length of an unquoted <c>5m</c>.</summary>
    [Theory]
    [InlineData(365)]
    [InlineData(5_000_000 / 86_400.0)]
    public void LongPingInterval_IsAsGoodAsAnyOther(double days)
    {
        var options = Options with { PingInterval = TimeSpan.FromDays(days), AuthTimeout = TimeSpan.FromDays(days) };
        using var client = new FakeClient(new SubjectRouter());
        using var timer = new LivenessTimer(client.Connection, () => LivenessLimits.OfClients(options), client.Time);
        timer.Start(awaitConnect: true);
        timer.OnConnected();
        client.Time.Advance(TimeSpan.FromSeconds(2.4));
        Assert.Equal("PING\r\n", client.Transport.Written);
    }

    [Fact]
    public void NoConnectInTime_Closes()
    {
        using var client = new FakeClient(new SubjectRouter());
        using var timer = new LivenessTimer(client.Connection, () => LivenessLimits.OfClients(Options), client.Time);
        timer.Start(awaitConnect: true);
        client.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("-ERR 'Authentication Timeout'\r\n", client.Transport.Written);
        Assert.Equal(ClosedReason.AuthenticationTimeout, client.Connection.ClosedReason);
    }

    [Fact]
    public void ConnectInTime_TurnsToPings()
    {
        using var client = new FakeClient(new SubjectRouter());
        using var timer = new LivenessTimer(client.Connection, () => LivenessLimits.OfClients(Options), client.Time);
        timer.Start(awaitConnect: true);
        timer.OnConnected();
        client.Time.Advance(TimeSpan.FromSeconds(2.4));
        Assert.Equal("PING\r\n", client.Transport.Written);
    }
}
