using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Unit.Gateway.Peers.Routes;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

/// <summary>Routing of messages to other servers: the receivers, and the operations on the wire.</summary>
public sealed class RouteDispatchTests : IDisposable
{
    private readonly SubjectRouter _router = new();
    private readonly FakeClient _client;
    private readonly FakeRoute _one;
    private readonly FakeRoute _two;

    public RouteDispatchTests()
    {
        _client = new FakeClient(_router);
        _one = new FakeRoute(_router).As("N1");
        _two = new FakeRoute(_router).As("N2");
    }

    [Fact]
    public void ServerWithInterest_GetsOneCopyHoweverManyOfItsSubscriptionsMatch()
    {
        _one.Want("a.*");
        _one.Want("a.>");
        _two.Want("b");
        Assert.Equal(1, Publish("a.b", "hi", reply: "r").ReceiverCount);
        Assert.Equal(["RMSG $G a.b r 2", "hi"], _one.TakeLines());
        Assert.Empty(_two.TakeLines());
        _one.EndInterest("a.*");
        _one.EndInterest("a.>");
        Assert.Equal(0, Publish("a.b", "hi").ReceiverCount);
    }

    /// <summary>The other server, such as the active one beside a standby, cannot check the channel: it does not know the client's permissions.</summary>
    [Theory]
    [InlineData("\n\u0001c\u0012\u0004open", 1)]
    [InlineData("\n\u0001c\u0012\u0006secret", 0)]
    [InlineData("\u0012\u0001>", 0)]
    [InlineData("\u0012\u0004open\u0012\u0006secret", 0)]
    [InlineData("\u0012\u0004open{|\u0012\u0006secret", 0)]
    [InlineData("\u0012\u0004open\u0092\u0080\u0080\u0080\u0010\u0006secret", 0)]
    public void RequestToSubscribeToAChannel_LeavesOnlyWithThePermissionForIt(string request, int receivers)
    {
        _one.Want("_STAN.sub.c");
        _client.Restrict(new UserPermissions { Publish = new() { Deny = ["_STAN.sub.c.secret"] } });
        Assert.Equal(receivers, Publish("_STAN.sub.c", request).ReceiverCount);
        Assert.Equal(receivers > 0, _one.TakeLines().Length > 0);
    }

    [Theory]
    [InlineData("_STAN.pub.c.open/1.5s", 1)]
    [InlineData("_STAN.pub.c.secret/1.5s", 0)]
    public void DelayedPublishToAChannel_LeavesOnlyWithThePermissionForIt(string subject, int receivers)
    {
        _one.Want("_STAN.pub.c.>");
        _client.Restrict(new UserPermissions { Publish = new() { Deny = ["_STAN.pub.c.secret"] } });
        Assert.Equal(receivers, Publish(subject, "x").ReceiverCount);
    }

    /// <summary>A streaming server with <c>nats_server_url</c> is a client here.</summary>
    [Theory]
    [InlineData("\u0012\u0004open", 1)]
    [InlineData("\u0012\u0006secret", 0)]
    public void RequestToSubscribeToAChannel_ReachesAnAttachedServerOnlyWithThePermissionForIt(string request, int receivers)
    {
        using var attached = new FakeClient(_router, id: 2);
        attached.Subscribe("_STAN.sub.c");
        _client.Restrict(new UserPermissions { Publish = new() { Deny = ["_STAN.sub.c.secret"] } });
        Assert.Equal(receivers, Publish("_STAN.sub.c", request).ReceiverCount);
    }

    [Theory]
    [InlineData(">", null, "secret", false)]
    [InlineData("*", null, "secret", false)]
    [InlineData(">", "g", "secret", false)]
    [InlineData(">", "g", "secret g", false)]
    [InlineData(">", "h", "secret g", true)]
    [InlineData(">", null, "other", true)]
    [InlineData("inbox", null, "secret", true)]
    public void DeliveryOfAConsumer_ReachesNoWildcardThatCoversItsDeniedSubject(string pattern, string? group, string denied, bool isDelivered)
    {
        _client.Restrict(new UserPermissions { Subscribe = new() { Deny = [denied] } });
        Assert.True(_client.Connection.Permissions!.AllowSubscribe("a.>"u8, queueGroup: default));
        _client.Subscribe(pattern, queueGroup: group);
        var outcome = _router.CreatePublisher().Publish(new PublishedMessage { Subject = "inbox"u8, StoredSubject = "secret"u8, ReplyTo = "ack"u8 });
        Assert.Equal(isDelivered ? 1 : 0, outcome.ReceiverCount);
    }

    [Theory]
    [InlineData("ann b", true, "")]
    [InlineData("änn", false, "g")]
    [InlineData("", true, "g")]
    public void RequestOfNatsStreaming_NamesItsUserToABayouServerAlone(string name, bool isRestricted, string group)
    {
        _one.Route.DiscoverPrefix = PassedUsers.PrefixOf(null);
        _one.Want("_STAN.close.c", group, weight: 1);
        _two.Want("_STAN.close.c");
        _client.Connection.Options = new ConnectOptions { User = name };
        if (isRestricted)
        {
            _client.Restrict(new UserPermissions { Publish = new() { Deny = ["x"] } });
        }

        Publish("_STAN.close.c", "hi");
        Assert.Equal(["RMSG $G _STAN.close.c 2", "hi"], _two.TakeLines());
        var groups = _one.TakeLines()[0]["RMSG $G _STAN.close.c | ".Length..^" 2".Length];
        Assert.Equal(new PassedUser(name, isRestricted), new PassedUsers().Read(Encoding.ASCII.GetBytes(groups)));
        Assert.Equal(group, string.Concat(groups.Split(' ')[1..]));
        Assert.True(SubjectRules.IsReservedQueueGroup(Encoding.ASCII.GetBytes(groups.Split(' ')[0])));
    }

    [Fact]
    public void InterestOfAnotherServer_NamesNoUser()
    {
        _one.Want("_STAN.close.c", "$STAN.USER.rYW5u", weight: 1);
        Assert.Equal(0, Publish("_STAN.close.c", "hi").ReceiverCount);
        _one.EndInterest("_STAN.close.c", "$STAN.USER.rYW5u");
    }

    /// <summary>A user could have a stream republish it, and so escape the rules for channels.</summary>
    [Fact]
    public void RequestToSubscribeToAChannel_DoesNotLeaveWithoutAPublisher()
    {
        _one.Want("_STAN.sub.c");
        Assert.Equal(0, _router.CreatePublisher().Publish("_STAN.sub.c"u8, replyTo: [], "\u0012\u0006secret"u8).ReceiverCount);
    }

    [Fact]
    public void SubscriberElsewhere_CountsForExactlyItsSubject()
    {
        var publisher = _router.CreatePublisher();
        _one.Want("_INBOX.x.*");
        _two.Want(">", "q", 1);
        Assert.True(publisher.Reaches("_INBOX.x.1"u8));
        Assert.False(publisher.HasSubscriber("_INBOX.x.1"u8));
        _one.Want("_INBOX.x.1");
        Assert.True(publisher.HasSubscriber("_INBOX.x.1"u8));
        _two.Want("_INBOX.x.2", "q", 1);
        Assert.True(publisher.HasSubscriber("_INBOX.x.2"u8, "q"u8));
        Assert.False(publisher.HasSubscriber("_INBOX.x.2"u8));
        Assert.False(publisher.HasSubscriber("_INBOX.x.1"u8, "q"u8));
    }

    [Fact]
    public void ServerWithoutHeaders_GetsTheBareMessage()
    {
        _one.Want("a");
        _two.Want("a");
        _two.Route.Remote = _two.Route.Remote! with { Headers = false };
        _client.Connection.Dispatcher.Dispatch(new PublishedMessage
        {
            Publisher = _client.Connection,
            Subject = "a"u8,
            Headers = "NATS/1.0\r\n\r\n"u8,
            Payload = "hi"u8,
            HeaderSizeDigits = "12"u8,
            TotalSizeDigits = "14"u8,
        });
        _client.Connection.Dispatcher.Flush();
        Assert.Equal(["HMSG $G a 12 14", "NATS/1.0", "hi"], _one.TakeLines());
        Assert.Equal(["RMSG $G a 2", "hi"], _two.TakeLines());
    }

    [Fact]
    public void QueueGroup_IsServedOnceByTheServerThatIsNamed()
    {
        _one.Want("a", "q", 1);
        _one.Want("a", "p", 1);
        _one.Want("a");
        Assert.Equal(1, Publish("a", "hi").ReceiverCount);
        var lines = _one.TakeLines();
        Assert.Equal("hi", lines[1]);
        Assert.Equal("RMSG $G a | p q 2", string.Join(' ', lines[0].Split(' ')[..4]) + " "
            + string.Join(' ', lines[0].Split(' ')[4..^1].Order(StringComparer.Ordinal)) + " 2");
        Publish("a", "hi", reply: "r");
        Assert.StartsWith("RMSG $G a + r ", _one.TakeLines()[0], StringComparison.Ordinal);
    }

    /// <summary>Until the old connection is closed, the other server may have reported its members over either, or over both.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ServerWithTwoConnections_GetsAMessageOnceAndOverTheNewOne(bool hasToldAgain)
    {
        _one.Want("a");
        _one.Want("a", "q", 1);
        _one.Route.Successor = _two.Route;
        if (hasToldAgain)
        {
            _two.Want("a");
            _two.Want("a", "q", 1);
        }

        Assert.Equal(1, Publish("a", "hi").ReceiverCount);
        Assert.Empty(_one.TakeLines());
        Assert.Equal(["RMSG $G a | q 2", "hi"], _two.TakeLines());
        Assert.Equal(1, Assert.Single(_router.Tree.Match("a"u8).QueueGroups).ClusterWeight);
    }

    [Fact]
    public void MembersOfTheWholeCluster_AreChosenAlike()
    {
        const int Count = 10_000;
        _client.Subscribe("a", "1", "q");
        _one.Want("a", "q", 3);
        _two.Want("a", "q", 1);
        for (var i = 0; i < Count; i++)
        {
            Assert.Equal(1, Publish("a", "").ReceiverCount);
        }

        var here = _client.Transport.Written.Split("MSG a 1 0").Length - 1;
        var atOne = _one.TakeLines().Length;
        var atTwo = _two.TakeLines().Length;
        Assert.Equal(Count, here + atOne + atTwo);
        Assert.InRange(here, Count / 5 * 0.85, Count / 5 * 1.15);
        Assert.InRange(atOne, Count * 3 / 5 * 0.92, Count * 3 / 5 * 1.08);
        Assert.InRange(atTwo, Count / 5 * 0.85, Count / 5 * 1.15);
    }

    [Fact]
    public void WeightThatChanges_ChangesTheChoice()
    {
        _one.Want("a", "q", 1);
        _two.Want("a", "q", 1);
        Publish("a", "");
        _one.Want("a", "q", 1_000_000);
        _one.TakeLines();
        for (var i = 0; i < 100; i++)
        {
            Publish("a", "");
        }

        Assert.InRange(_one.TakeLines().Length, 95, 100);
    }

    /// <summary>A publisher chooses while another thread removes members.</summary>
    [Fact]
    public void WeightThatSinksDuringTheChoice_LosesNothing()
    {
        _one.Want("a", "q", 1000);
        Publish("a", "");
        Assert.Single(_one.Route.Subscriptions.Snapshot()).Weight = 1;
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(1, Publish("a", "").ReceiverCount);
        }
    }

    [Fact]
    public void MemberThatCannotTakeItsTurn_IsReplacedByAnotherServer()
    {
        _client.Subscribe("a", "1", "q");
        _client.Connection.Options = _client.Connection.Options with { Echo = false };
        _one.Want("a", "q", 1);
        for (var i = 0; i < 20; i++)
        {
            _client.Connection.Dispatcher.Dispatch(new PublishedMessage { Publisher = _client.Connection, Subject = "a"u8, TotalSizeDigits = "0"u8 });
        }

        _client.Connection.Dispatcher.Flush();
        Assert.Equal(20, _one.TakeLines().Length);
    }

    [Fact]
    public void MessageFromARoute_StaysOnThisServer()
    {
        _one.Want("a");
        _two.Want("a");
        _two.Want("a", "q", 1);
        _client.Subscribe("a", "1");
        _client.Subscribe("a", "2", "q");
        _client.Subscribe("a", "3", "p");
        Receive("a", "hi", queueGroups: "");
        Assert.Equal("MSG a 1 2\r\nhi\r\n", TakeReceived());
        Receive("a", "hi", queueGroups: "x q");
        Assert.Equal("MSG a 1 2\r\nhi\r\nMSG a 2 2\r\nhi\r\n", TakeReceived());
        Assert.Empty(_one.TakeLines());
        Assert.Empty(_two.TakeLines());
    }

    [Fact]
    public void MessageFromARoute_IsKeptFromAClientThatMayNotSeeIt()
    {
        _client.Restrict(
            new UserPermissions { Subscribe = new SubjectPermissions { Deny = ["a.secret"] }, Publish = new SubjectPermissions { Allow = ["x"] } });
        Assert.True(_client.Connection.Permissions!.AllowSubscribe("a.*"u8, default));
        _client.Subscribe("a.*", "1");
        Receive("a.secret", "hi", queueGroups: "");
        Receive("a.open", "hi", queueGroups: "");
        Assert.Equal("MSG a.open 1 2\r\nhi\r\n", TakeReceived());
    }

    [Fact]
    public void GroupWithoutAMemberHere_GetsNothingFromARoute()
    {
        _two.Want("a", "q", 5);
        Receive("a", "hi", queueGroups: "q");
        Assert.Empty(_two.TakeLines());
    }

    [Fact]
    public void PartOfTheServer_TakesFromRoutesOnlyWhatIsMeantForIt()
    {
        var own = new Counter();
        var shared = new Counter();
        _router.Subscribe("a"u8, own);
        _router.Subscribe("a"u8, shared, scope: InterestScope.Cluster);
        Receive("a", "hi", queueGroups: "");
        Assert.Equal((0, 1), (own.Count, shared.Count));
        _one.Route.IsServed = true;
        Receive("a", "hi", queueGroups: "");
        Assert.Equal((1, 2), (own.Count, shared.Count));
        Publish("a", "hi");
        Assert.Equal((2, 3), (own.Count, shared.Count));
    }

    [Fact]
    public void RouteThatEnds_TakesItsInterestAlong()
    {
        _one.Want("a");
        _one.Want("b.*", "q", 2);
        _one.Route.OnEnded();
        Assert.Equal(0, Publish("a", "").ReceiverCount);
        Assert.Equal(0, Publish("b.c", "").ReceiverCount);
        Assert.Equal(0, _router.Tree.GetStatistics().Count);
    }

    [Fact]
    public void ReceiverThatFallsBehind_MayBeAServer()
    {
        _one.Transport.Block();
        _one.Want("a");
        Publish("a", "first");
        Assert.Same(_one.Route, Publish("a", "second").MostPending);
    }

    public void Dispose()
    {
        _client.Dispose();
        _one.Dispose();
        _two.Dispose();
    }

    private PublishOutcome Publish(string subject, string payload, string reply = "")
    {
        var dispatcher = _client.Connection.Dispatcher;
        var outcome = dispatcher.Dispatch(new PublishedMessage
        {
            Publisher = _client.Connection,
            Subject = Encoding.ASCII.GetBytes(subject),
            ReplyTo = Encoding.ASCII.GetBytes(reply),
            Payload = Encoding.Latin1.GetBytes(payload),
            TotalSizeDigits = Encoding.ASCII.GetBytes($"{payload.Length}"),
        });
        dispatcher.Flush();
        return outcome;
    }

    private void Receive(string subject, string payload, string queueGroups)
    {
        var dispatcher = _one.Route.Dispatcher;
        var message = new PublishedMessage
        {
            Publisher = _one.Route,
            Subject = Encoding.ASCII.GetBytes(subject),
            Payload = Encoding.ASCII.GetBytes(payload),
            TotalSizeDigits = Encoding.ASCII.GetBytes($"{payload.Length}"),
        };
        dispatcher.Dispatch(message, new PeerSource(_one.Route, Encoding.ASCII.GetBytes(queueGroups)));
        dispatcher.CompleteRead(_one.Route);
        dispatcher.Flush();
    }

    private string TakeReceived()
    {
        var received = _client.Transport.Written;
        _client.Transport.Writes.Clear();
        return received;
    }

    private sealed class Counter : IInternalSubscriber
    {
        public int Count { get; private set; }

        public void OnMessage(in PublishedMessage message) => Count++;

        public void OnReadCompleted(IPublisher publisher)
        {
        }
    }
}
