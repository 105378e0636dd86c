using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Peers.Uplinks;

/// <summary>Connection of a server to its NATS server: operations in both directions.</summary>
public sealed class UplinkTests : IAsyncDisposable
{
    private readonly FakeTransport _transport = new();
    private readonly OutboundQueue _outbound;
    private readonly Uplink _uplink = new();
    private readonly SubjectRouter _router;
    private readonly UplinkConnection _connection;
    private readonly Task _writing;

    public UplinkTests()
    {
        var time = new FakeTimeProvider();
        _router = new SubjectRouter(interest: null, _uplink);
        _outbound = new OutboundQueue(_transport, new WriteDeadline(time, TimeSpan.FromSeconds(10), static () => { }), maxPendingBytes: 1000, time);
        _connection = new UplinkConnection(
            new ConnectionId(1), _transport, _outbound, _router, new ConnectionStatistics(Moment.Now(time)), new RouteUrl("a", 4222), roomBytes: 100,
            NullLogger.Instance)
        {
            MaxPayloadBytes = 10,
        };

        // Writes what comes while the thread pool is writing.
        _writing = _outbound.RunAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _transport.Unblock();
        _outbound.Dispose();
        await _writing;
    }

    [Fact]
    public void Subscriptions_AreMadeAgainOverEveryConnection_InTheirOrder()
    {
        var ended = _router.Subscribe("a"u8, new Listener());
        _router.Subscribe("b.*"u8, new Listener());
        _router.Unsubscribe(ended);
        _router.Subscribe("c"u8, new Listener());
        _uplink.Join(_connection);
        Assert.Equal("SUB b.* 2\r\nSUB c 3\r\n", Written());

        _router.Add(ended);
        _router.Unsubscribe(ended);
        _router.Unsubscribe(ended);
        Assert.Equal("SUB a 4\r\nUNSUB 4\r\n", Written());
    }

    [Fact]
    public void Publish_GoesOverTheConnectionThatThereIs()
    {
        Assert.Equal(0, Publish("inbox", "lost"));
        _uplink.Join(_connection);
        Assert.Equal(1, Publish("inbox", "hi", "reply"));
        Assert.Equal(1, Publish("inbox", ""));
        Assert.Equal("PUB inbox reply 2\r\nhi\r\nPUB inbox 0\r\n\r\n", Written());
        _uplink.Leave();
        Assert.Equal(0, Publish("inbox", "lost"));
    }

    /// <summary>
    /// The other side would close the connection, which all clients share. The publisher is not told that there is no interest, or it would try again for
    /// ever.
    /// </summary>
    [Fact]
    public void MessageThatIsTooLarge_IsNotSent()
    {
        _uplink.Join(_connection);
        Assert.Equal(1, Publish("inbox", new string('x', 11)));
        Assert.Equal(1, Publish("inbox", new string('x', 10)));
        Assert.Equal("PUB inbox 10\r\nxxxxxxxxxx\r\n", Written());
    }

    [Fact]
    public void WithoutRoom_DeliveriesHaveToWait_AndAnswersGetThrough()
    {
        var publisher = _router.CreatePublisher();
        Assert.False(publisher.HasRoom);
        _uplink.Join(_connection);
        Assert.True(publisher.HasRoom);
        _transport.Block();
        for (var i = 0; publisher.HasRoom; i++)
        {
            Assert.InRange(i + Publish("inbox", "0123456789"), 1, 10);
        }

        Assert.Equal(1, Publish("inbox", "answer"));
        Assert.False(_connection.IsClosed);
    }

    [Fact]
    public void Message_GoesToTheSubscriptionThatItIsFor()
    {
        var (one, other) = (new Listener(), new Listener());
        _router.Subscribe("a.*"u8, one, static subject => !subject.EndsWith("no"u8));
        _router.Subscribe("a.b"u8, other);
        Receive(1, "a.b");
        Receive(1, "a.no");
        Assert.Equal(["a.b"], one.Subjects);
        Assert.Empty(other.Subjects);
        Assert.Null(_uplink.Find(3));
        _connection.Dispatcher.CompleteRead(_connection);
        Assert.Equal(1, one.ReadCount);
    }

    /// <summary>Subscriptions that all servers of a cluster have do not depend on turns.</summary>
    [Fact]
    public void OneServerOfACluster_ListensToClients_WhileItIsItsTurn()
    {
        var turn = new Turn();
        var uplink = new Uplink(turn);
        var router = new SubjectRouter(interest: null, uplink);
        router.Subscribe("all"u8, new Listener(), scope: InterestScope.Cluster);
        router.Subscribe("one"u8, new Listener());
        uplink.Join(_connection);
        Assert.Equal("SUB all 1\r\n", Written());

        turn.IsOurs = true;
        Assert.True(uplink.TakeTurn());
        Assert.False(uplink.TakeTurn());
        turn.IsOurs = false;
        Assert.True(uplink.TakeTurn());
        Assert.Equal("SUB one 2\r\nUNSUB 2\r\n", Written());

        uplink.PassTurnOn();
        turn.IsOurs = true;
        uplink.PassTurnOn();
        Assert.Equal(1, turn.PassedOn);
    }

    /// <summary>A server that stood still is still subscribed when it continues, and has received messages that its successor has answered.</summary>
    [Fact]
    public void ServerThatMayHaveASuccessor_TakesNothingBeforeItHasAsked()
    {
        var turn = new Turn { IsOurs = true, IsSure = true };
        var uplink = new Uplink(turn);
        var router = new SubjectRouter(interest: null, uplink);
        var all = router.Subscribe("all"u8, new Listener(), scope: InterestScope.Cluster);
        var one = router.Subscribe("one"u8, new Listener());
        Assert.True(uplink.Takes(one));

        turn.IsSure = false;
        Assert.Null(uplink.Takes(one));
        Assert.True(uplink.Takes(all));
        turn.IsOurs = false;
        Assert.False(uplink.Takes(one));
    }

    private void Receive(int sid, string subject) =>
        _connection.Dispatcher.Receive(new PublishedMessage { Publisher = _connection, Subject = Encoding.ASCII.GetBytes(subject) }, _uplink.Find(sid)!);

    private int Publish(string subject, string payload, string replyTo = "")
    {
        var publisher = _router.CreatePublisher();
        var outcome = publisher.Publish(Encoding.ASCII.GetBytes(subject), Encoding.ASCII.GetBytes(replyTo), Encoding.ASCII.GetBytes(payload));
        publisher.Flush();
        return outcome.ReceiverCount;
    }

    private string Written()
    {
        // Writes that were left to the thread pool happen now, on either thread.
        _outbound.Flush();
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        _outbound.WaitUntilDrainedAsync(belowBytes: 1, timeout.Token).GetAwaiter().GetResult();
        var written = _transport.Written;
        _transport.Writes.Clear();
        return written;
    }

    private sealed class Turn : IResponderLease
    {
        public bool IsOurs { get; set; }

        public bool IsSure { get; set; }

        public int PassedOn { get; private set; }

        public void PassOn() => PassedOn++;

        public Task ConfirmAsync() => Task.CompletedTask;
    }

    private sealed class Listener : IInternalSubscriber
    {
        public List<string> Subjects { get; } = [];

        public int ReadCount { get; private set; }

        public void OnMessage(in PublishedMessage message) => Subjects.Add(Encoding.ASCII.GetString(message.Subject));

        public void OnReadCompleted(IPublisher publisher) => ReadCount++;
    }
}
