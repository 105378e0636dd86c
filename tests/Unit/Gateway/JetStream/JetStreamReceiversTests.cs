using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Consumers;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.TestKit;
using Bayou.Unit.Gateway.Peers.Routes;
using Bayou.Unit.Gateway.Routing;
using Bayou.Unit.Grains.Consumers;
using Bayou.Unit.Records;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Receivers of a consumer, among all who hear what is sent to a subject.</summary>
public sealed class JetStreamReceiversTests
{
    private readonly SubjectRouter _router = new();
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData("to.d", "to.d", true)]
    [InlineData("to.d", "to.*", false)]
    [InlineData("to.d", ">", false)]
    [InlineData("to.d", "to.d", false, "g")]
    [InlineData("to.d", "to.d", true, "g", "g")]
    [InlineData("to.d", "to.d", false, "", "g")]
    [InlineData("to.d", "to.d", false, "h", "g")]
    [InlineData("to.d", ">", false, "g", "g")]
    [InlineData("", "_INBOX.x.1", true)]
    [InlineData("", "_INBOX.x.*", true)]
    [InlineData("", "*.x.1", false)]
    [InlineData("", ">", false)]
    public void Messages_AreForThoseWhoAskedForThem(string address, string subscription, bool isReceiver, string group = "", string deliverGroup = "")
    {
        var writer = Open(address, deliverGroup);
        using var here = new FakeClient(_router);
        var subscribed = here.Subscribe(subscription, queueGroup: group.Length > 0 ? group : null);
        Assert.Equal((isReceiver, isReceiver), (writer.IsHeard, TryWrite(writer)));
        Assert.True(writer.FlushAsync().AsTask().IsCompletedSuccessfully);
        here.Connection.Subscriptions.Remove(subscribed);
        Assert.False(writer.IsHeard);
        using var elsewhere = new FakeRoute(_router).As("N1");
        elsewhere.Want(subscription, group, group.Length > 0 ? 1 : 0);
        Assert.Equal((isReceiver, isReceiver), (writer.IsHeard, TryWrite(writer)));
    }

    [Fact]
    public void Subscriptions_ToTheAddress_AreNoticedHereAndElsewhere()
    {
        var (writer, heard) = (Open("to.d"), new List<bool>());
        using var here = new FakeClient(_router);
        using var elsewhere = new FakeRoute(_router).As("N1");
        using (writer.Watch(() => heard.Add(writer.IsHeard)))
        {
            here.Subscribe("to.other", sid: "other");
            here.Connection.Subscriptions.Remove(here.Subscribe("to.d"));
            elsewhere.Want("to.d");
        }

        here.Subscribe("to.d");
        Assert.Equal([true, true], heard);
    }

    /// <summary>The client may be connected to another server, and its answer comes from there.</summary>
    [Fact]
    public async Task ClientWithFlowControl_IsSentMoreWhenItHasReadSoFar()
    {
        using var elsewhere = new FakeRoute(_router, maxPendingBytes: 64 << 20).As("N1");
        elsewhere.Want("to.d");
        var writer = Open("to.d", hasFlowControl: true);
        Assert.True(TryWrite(writer, new string('x', 3 << 20)));
        var flushing = writer.FlushAsync().AsTask();
        var question = elsewhere.TakeLines().Single(static line => line.Contains("$JS.FC.", StringComparison.Ordinal)).Split(' ')[3];
        _time.Advance(TimeSpan.FromHours(1));
        Assert.False(flushing.IsCompleted);
        writer.Beat(number: 1, sequence: 2);
        Assert.True(writer.FlushAsync().AsTask().IsCompletedSuccessfully);
        Assert.Equal(
            ["Nats-Last-Consumer: 1", "Nats-Last-Stream: 2", $"Nats-Consumer-Stalled: {question}"],
            elsewhere.TakeLines().Where(static line => line.StartsWith("Nats-", StringComparison.Ordinal)));

        var answer = new PublishedMessage { Publisher = elsewhere.Route, Subject = Encoding.ASCII.GetBytes(question), TotalSizeDigits = "0"u8 };
        elsewhere.Route.Dispatcher.Dispatch(answer, new PeerSource(elsewhere.Route, []));
        await flushing;
    }

    [Fact]
    public void FlowControl_HoldsBackEmptyMessagesToo()
    {
        var address = new string('d', 1000);
        using var elsewhere = new FakeRoute(_router, maxPendingBytes: 64 << 20).As("N1");
        elsewhere.Want(address);
        var writer = Open(address, hasFlowControl: true);

        // The delivery subjects alone stay below the window of 2 MiB.
        Assert.All(Enumerable.Range(0, 2090), _ => Assert.True(TryWrite(writer, payload: "")));

        Assert.False(writer.FlushAsync().AsTask().IsCompleted);
        writer.StopWaiting();
    }

    /// <summary>Earlier versions took flow control without heartbeats, where nothing repeats a request that is lost.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(0)]
    public async Task UnansweredFlowControl_EndsWithItsConsumer_OrByTimeIfThereAreNoHeartbeats(int heartbeat)
    {
        using var elsewhere = new FakeRoute(_router, maxPendingBytes: 64 << 20).As("N1");
        elsewhere.Want("to.d");
        var writer = Open("to.d", hasFlowControl: true, heartbeat: heartbeat);
        Assert.True(TryWrite(writer, new string('x', 3 << 20)));
        var flushing = writer.FlushAsync().AsTask();
        var question = elsewhere.TakeLines().Single(static line => line.Contains("$JS.FC.", StringComparison.Ordinal)).Split(' ')[3];
        Assert.True(new InternalPublishers(_router).Reaches(question));
        if (heartbeat > 0)
        {
            await using var fixture = await ConsumerFixture.StartAsync();
            fixture.Inboxes.Writer = writer;
            var consumer = await fixture.CreateAsync(new() { Name = "d", Stream = "S", Protocol = 1, Address = "to.d" });
            await fixture.Consumers.DeleteAsync("d");
            await consumer.IsAbandonedAsync();
        }
        else
        {
            _time.Advance(TimeSpan.FromHours(1));
        }

        await flushing.WaitAsync(Timeouts.Long, ConsumerFixture.Cancellation);
        Assert.False(new InternalPublishers(_router).Reaches(question));
    }

    [Fact]
    public async Task ClientWhoseAnswersLeaveMessagesPending_IsAskedAgain()
    {
        using var elsewhere = new FakeRoute(_router).As("N1");
        elsewhere.Want("to.d");
        await using var fixture = await ConsumerFixture.StartAsync();
        fixture.Inboxes.Writer = Open("to.d", hasFlowControl: true, acks: AckPolicy.FlowControl);
        await fixture.PublishAsync("s.1");
        var consumer = await fixture.CreateAsync(
            new() { Name = "d", Stream = "S", Protocol = 1, Address = "to.d", AckWait = TimeSpan.FromDays(1), Heartbeat = TimeSpan.FromSeconds(1) });

        var questions = new HashSet<string>();
        await fixture.UntilAsync(async () => (await consumer.InspectAsync()).DeliveryCount > 0 && Answer() >= 4, stepMilliseconds: 100);

        int Answer()
        {
            var words = elsewhere.TakeLines().SelectMany(static line => line.Split(' '));
            foreach (var question in words.Where(static word => word.StartsWith("$JS.FC.", StringComparison.Ordinal)))
            {
                var answer = new PublishedMessage { Publisher = elsewhere.Route, Subject = Encoding.ASCII.GetBytes(question), TotalSizeDigits = "0"u8 };
                elsewhere.Route.Dispatcher.Dispatch(answer, new PeerSource(elsewhere.Route, []));
                questions.Add(question);
            }

            return questions.Count;
        }
    }

    private IReceiverWriter Open(string address, string deliverGroup = "", bool hasFlowControl = false, AckPolicy acks = AckPolicy.None, int heartbeat = 1)
    {
        var config = new ConsumerConfig { DeliverSubject = address, DeliverGroup = deliverGroup, AckPolicy = acks };
        var consumer = new ConsumerSettings
        {
            Name = "d", Stream = "S", Protocol = SettingsCodec.Protocol, Address = address, HasFlowControl = hasFlowControl,
            Config = ApiJson.Write(config), Heartbeat = TimeSpan.FromSeconds(heartbeat),
        };
        return new JetStreamReceivers(_router, new StoredMessages(RecordEncryption.None), domain: null, _time)
            .Open(new ChannelName("*S"), consumer, address.Length > 0 ? address : "_INBOX.x.1");
    }

    private static bool TryWrite(IReceiverWriter writer, string payload = "x")
    {
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(Sample.Build([new Sample("s", "", "", "", payload)]), out var batch));
        var isWritten = false;
        foreach (var message in batch)
        {
            isWritten = writer.TryWrite(message, default);
        }

        return isWritten;
    }
}
