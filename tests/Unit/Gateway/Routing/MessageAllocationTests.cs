using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Unit.Gateway.Peers.Routes;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

/// <summary>Messages of core NATS allocate nothing once everything is warm, whether their receivers are clients or servers.</summary>
public sealed class MessageAllocationTests : IDisposable
{
    private const int MessageCount = 50_000;
    private const int MaxRounds = 5;

    private readonly SubjectRouter _router = new();
    private readonly FakeClient _publisher;
    private readonly FakeClient _subscriber;
    private readonly FakeRoute _route;
    private int _sent;

    public MessageAllocationTests()
    {
        _publisher = new FakeClient(_router, 1, keepsWrites: false);
        _subscriber = new FakeClient(_router, 2, maxPendingBytes: long.MaxValue, keepsWrites: false);
        _route = new FakeRoute(_router, keepsWrites: false, maxPendingBytes: long.MaxValue).As("N1");
    }

    [Fact]
    public void MessageToAClient_AllocatesNothing()
    {
        _subscriber.Subscribe("a.*");
        _subscriber.Subscribe("a.b", "2", "q");
        Assert.Equal(0, Measure(Publish));
        Assert.Equal(2 * _sent, _subscriber.Outbound.DeliveredMessageCount);
    }

    [Fact]
    public void MessageBetweenClientsWithPermissions_AllocatesNothing()
    {
        _publisher.Restrict(new UserPermissions { Publish = new SubjectPermissions { Allow = ["a.>", "b.*"], Deny = ["a.x"] } });
        _subscriber.Restrict(new UserPermissions { Subscribe = new SubjectPermissions { Allow = ["a.*"], Deny = ["a.x", "a.y"] } });
        Assert.True(_subscriber.Connection.Permissions!.AllowSubscribe("a.*"u8, default));
        _subscriber.Subscribe("a.*");
        Assert.Equal(0, Measure(() =>
        {
            if (_publisher.Connection.Permissions!.AllowPublish("a.b"u8))
            {
                Publish();
            }
        }));
        Assert.Equal(_sent, _subscriber.Outbound.DeliveredMessageCount);
    }

    [Fact]
    public void MessageToAServer_AllocatesNothing()
    {
        _route.Want("a.*");
        Assert.Equal(0, Measure(Publish));
        Assert.Equal(_sent, _route.Route.Outbound.DeliveredMessageCount);
    }

    [Fact]
    public void MessageToQueueGroupsOfAServer_AllocatesNothing()
    {
        _route.Want("a.b", "first", 2);
        _route.Want("a.*", "second", 1);
        _subscriber.Subscribe("a.b", "2", "first");
        Assert.Equal(0, Measure(Publish));
    }

    [Fact]
    public void MessageFromAServer_AllocatesNothing()
    {
        _subscriber.Subscribe("a.*");
        _subscriber.Subscribe("a.b", "2", "q");
        Assert.Equal(0, Measure(Receive));
        Assert.Equal(2 * _sent, _subscriber.Outbound.DeliveredMessageCount);
    }

    [Fact]
    public void MqttMessageToAQueueGroup_NamesTheGroupForTheLog_AndAllocatesNothing()
    {
        _subscriber.Subscribe("a.b", "2", "q");
        var (dispatcher, buffer, named) = (_publisher.Connection.Dispatcher, new byte[ServedGroups.RoomFor(MqttHeaders.Plain(1))], 0);
        Assert.Equal(0, Measure(() =>
        {
            dispatcher.BeginNotingGroups();
            Publish();
            var headers = ServedGroups.Add(MqttHeaders.Plain(1), dispatcher.EndNotingGroups(), withShares: false, buffer);
            named += headers.SequenceEqual("NATS/1.0\r\nNmqtt-Pub:1\r\nNmqtt-Served: q\r\n\r\n"u8) ? 1 : 0;
        }));
        Assert.Equal(_sent, named);
    }

    public void Dispose()
    {
        _publisher.Dispose();
        _subscriber.Dispose();
        _route.Dispose();
    }

    private void Publish()
    {
        var dispatcher = _publisher.Connection.Dispatcher;
        dispatcher.Dispatch(
            new PublishedMessage
            {
                Publisher = _publisher.Connection, Subject = "a.b"u8, ReplyTo = "r"u8, Payload = "0123456789abcdef"u8,
                TotalSizeDigits = "16"u8
            });
        dispatcher.Flush();
    }

    private void Receive()
    {
        var dispatcher = _route.Route.Dispatcher;
        var message =
            new PublishedMessage { Publisher = _route.Route, Subject = "a.b"u8, ReplyTo = "r"u8, Payload = "0123456789abcdef"u8, TotalSizeDigits = "16"u8 };
        dispatcher.Dispatch(message, new PeerSource(_route.Route, "q p"u8));
        dispatcher.Flush();
    }

    /// <summary>
    /// Bytes that this thread allocates for one message, once everything is warm. Another thread takes the written bytes; if it was held up for a while, more
    /// buffers were needed once, so the best of some rounds counts.
    /// </summary>
    private double Measure(Action send)
    {
        Send(send);
        var best = double.MaxValue;
        for (var round = 0; round < MaxRounds && best > 0; round++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            Send(send);
            best = Math.Min(best, (GC.GetAllocatedBytesForCurrentThread() - before) / (double)MessageCount);
        }

        return best;
    }

    private void Send(Action send)
    {
        for (var i = 0; i < MessageCount; i++)
        {
            send();
        }

        _sent += MessageCount;
    }
}
