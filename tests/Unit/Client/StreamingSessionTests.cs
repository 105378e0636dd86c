using System.Text;
using Bayou.Client;
using Bayou.Client.Streaming;
using Microsoft.Extensions.Time.Testing;
using NATS.Client.Core;
using Xunit;

namespace Bayou.Unit.Client;

/// <summary>The session of <c>Bayou.Client</c>, with and without failures.</summary>
public sealed class StreamingSessionTests : IAsyncDisposable
{
    private static readonly ChannelConnectionOptions Options = new() { ClientId = "me", PingInterval = TimeSpan.FromHours(1), MaxPublishesInFlight = 2 };

    private readonly StreamingServerDouble _server = new();
    private readonly FakeTimeProvider _time = new();
    private readonly StreamingSession _session;

    public StreamingSessionTests() => _session = new StreamingSession(_server, Options, _time);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Publish_ReturnsWhenItIsAcknowledged()
    {
        _server.OnPublish = static _ => null;
        await _session.OpenAsync(Cancellation);
        var publish = PublishAsync("a");
        Assert.False(publish.IsCompleted);

        _server.OnPublish = static _ => "";
        _server.Reconnect();
        await publish;
        Assert.Equal(["a", "a"], Published());
        Assert.Single(_server.Publishes.Select(static message => message.Guid).Distinct());
    }

    [Fact]
    public async Task RefusedPublish_SaysWhatTheServerSaid()
    {
        _server.OnPublish = static _ => "too many channels";
        await _session.OpenAsync(Cancellation);
        Assert.Equal("too many channels", (await Assert.ThrowsAsync<ChannelException>(() => PublishAsync("a"))).Message);
    }

    /// <summary>The cluster is between two leaders, and may have stored the message or not; its id makes sure that it is there once.</summary>
    [Fact]
    public async Task PublishThatMetAChangeOfLeaders_IsRepeated()
    {
        var answers = new Queue<string>(["leadership lost while committing log", ""]);
        _server.OnPublish = _ => answers.Dequeue();
        await _session.OpenAsync(Cancellation);
        await PublishAsync("a");
        Assert.Equal(["a", "a"], Published());
        Assert.Single(_server.Publishes.Select(static message => message.Guid).Distinct());
    }

    [Fact]
    public async Task SubscriptionThatMetAChangeOfLeaders_IsRepeated()
    {
        await _session.OpenAsync(Cancellation);
        _server.SubscribeErrors.Enqueue("node is not the leader");
        var subscribing = SubscribeAsync();
        Assert.False(subscribing.IsCompleted);
        _time.Advance(Registration.RetryDelay);
        await subscribing;
        Assert.Equal(2, _server.Subscriptions.Count);
    }

    /// <summary>The server uses the same error for a bad name and for an unknown client; this client is known.</summary>
    [Fact]
    public async Task PublishToBadChannel_IsRefused()
    {
        _server.OnPublish = static _ => "stan: invalid publish request";
        await _session.OpenAsync(Cancellation);
        await Assert.ThrowsAsync<ChannelException>(() => PublishAsync("a"));
        Assert.Single(_server.Connects);
    }

    [Fact]
    public async Task PublishWithoutAnswer_TimesOut()
    {
        _server.OnPublish = static _ => null;
        await _session.OpenAsync(Cancellation);
        var publish = PublishAsync("a");
        _time.Advance(Options.PublishTimeout);
        await Assert.ThrowsAsync<TimeoutException>(() => publish);
    }

    [Fact]
    public async Task Publishes_WaitForRoom()
    {
        _server.OnPublish = static _ => null;
        await _session.OpenAsync(Cancellation);
        Task[] publishes = [PublishAsync("a"), PublishAsync("b"), PublishAsync("c")];
        Assert.Equal(["a", "b"], Published());
        _time.Advance(Options.PublishTimeout);
        await Assert.ThrowsAsync<TimeoutException>(() => Task.WhenAll(publishes));
    }

    /// <summary>A server that starts, or a cluster between two leaders, has no listener.</summary>
    [Fact]
    public async Task PublishesWhileTheServerIsAway_AreSentAgainInOrder()
    {
        await _session.OpenAsync(Cancellation);
        _server.IsAway = true;
        Task[] publishes = [PublishAsync("a"), PublishAsync("b")];
        Assert.False(await _session.CheckAsync(Cancellation));

        _server.IsAway = false;
        Assert.True(await _session.CheckAsync(Cancellation));
        await Task.WhenAll(publishes);
        Assert.Equal(["a", "b"], Published());
    }

    [Fact]
    public async Task ServerThatForgotTheClient_GetsItsPublishesAndSubscriptionsAgain()
    {
        await _session.OpenAsync(Cancellation);
        await SubscribeAsync(new SubscriptionOptions { DurableName = "bills", StartAt = StartPosition.First });
        await SubscribeAsync(new SubscriptionOptions { StartAt = StartPosition.First });
        _server.Deliver(7);
        var first = Assert.Single(_server.Connects);
        _server.OnPing = ping => ping.ConnId == first.ConnId ? "client has been replaced or is no longer registered" : "";
        _server.OnPublish = message => message.ConnId == first.ConnId ? "stan: invalid publish request" : "";

        _server.Reconnect();
        await PublishAsync("a");

        Assert.Equal(2, _server.Connects.Count);
        Assert.False(_server.HasListener(first.HeartbeatInbox), "The server would take the client for another one that lives.");
        var renewed = _server.Subscriptions.Skip(2).ToList();
        Assert.Equal(["bills", ""], renewed.Select(static request => request.DurableName));
        Assert.Equal([(4, 0UL), (3, 8UL)], renewed.Select(static request => (request.StartPosition, request.StartSequence)));
    }

    [Fact]
    public async Task ForgottenSubscriptionThatHadNoMessage_GetsWhatWasPublishedSinceItBegan()
    {
        await _session.OpenAsync(Cancellation);
        await SubscribeAsync();
        var first = Assert.Single(_server.Connects);
        _time.Advance(TimeSpan.FromMinutes(10));
        _server.OnPing = ping => ping.ConnId == first.ConnId ? "client has been replaced or is no longer registered" : "";

        _server.Reconnect();
        Assert.True(await _session.CheckAsync(Cancellation));

        var renewed = _server.Subscriptions.Last();
        Assert.Equal((2, 600_000_000_000), (renewed.StartPosition, renewed.StartTimeDelta));
    }

    /// <summary>The group has ended with the sessions of its members, or a server without a disk has lost the durable.</summary>
    [Theory]
    [InlineData("orders", "clerks", null)]
    [InlineData("orders", null, "bills")]
    [InlineData("orders.*", null, null)]
    public async Task ForgottenSubscriptionOfAnyKind_GetsWhatWasPublishedMeanwhile(string channel, string? group, string? durable)
    {
        await _session.OpenAsync(Cancellation);
        await SubscribeAsync(new SubscriptionOptions { QueueGroup = group, DurableName = durable }, channel);
        _server.Deliver(7, channel: channel.Replace("*", "new", StringComparison.Ordinal));
        _time.Advance(TimeSpan.FromMinutes(10));

        var renewed = await ForgetAsync();
        Assert.Equal((2, 600_000_000_000), (renewed.StartPosition, renewed.StartTimeDelta));
    }

    /// <summary>Message 8 went to another member, or was lost with the connection. Only after an ack wait would it have come again.</summary>
    [Theory]
    [InlineData("clerks")]
    [InlineData(null)]
    public async Task ForgottenSubscription_GetsWhatWasLeftOutLately(string? group)
    {
        await _session.OpenAsync(Cancellation);
        await SubscribeAsync(new SubscriptionOptions { QueueGroup = group });
        _server.Deliver(3);
        _server.Deliver(7);
        await PassAckWaitsAsync();
        _server.Deliver(9);

        var renewed = await ForgetAsync();
        Assert.Equal((3, 8UL), (renewed.StartPosition, renewed.StartSequence));
    }

    /// <summary>Message 10 was lost with the connection, and would have come again after an ack wait.</summary>
    [Theory]
    [InlineData(false, 2, 0UL)]
    [InlineData(true, 3, 12UL)]
    public async Task ForgottenSubscription_GetsWhatWasLostBeforeItsFirstMessage(bool hasSettled, int position, ulong sequence)
    {
        await _session.OpenAsync(Cancellation);
        await SubscribeAsync();
        _server.Reconnect();
        _server.Deliver(11);
        if (hasSettled)
        {
            await _session.CheckAsync(Cancellation);
            await PassAckWaitsAsync();
        }

        var renewed = await ForgetAsync();
        Assert.Equal((position, sequence), (renewed.StartPosition, renewed.StartSequence));
    }

    /// <summary>The connection has lasted, but the way from its server to the channel has not.</summary>
    [Fact]
    public async Task ForgottenSubscription_GetsWhatWasLostWhileTheServerWasAway()
    {
        await _session.OpenAsync(Cancellation);
        await SubscribeAsync();
        _server.IsAway = true;
        await _session.CheckAsync(Cancellation);
        _server.IsAway = false;
        _server.Deliver(11);

        Assert.Equal(2, (await ForgetAsync()).StartPosition);
    }

    [Fact]
    public async Task CloseThatIsNeverAnswered_HoldsUpNothing()
    {
        await FailToSubscribeAsync();
        _server.ClosesHang = true;

        var check = _session.CheckAsync(Cancellation);
        Assert.True(check.IsCompleted);
        Assert.True(await check);
        _server.SubscribeErrors.Enqueue("stan: unknown clientID");
        _time.Advance(TimeSpan.FromHours(1));
        await SubscribeAsync();
        Assert.Equal(1, _server.SilentCloses);
    }

    [Fact]
    public async Task CloseThatIsNeverAnswered_IsRepeatedEverMoreRarely()
    {
        await FailToSubscribeAsync();
        for (var second = 0; second < 60; second++)
        {
            await _session.CheckAsync(Cancellation);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.InRange(_server.SilentCloses, 3, 8);
    }

    [Fact]
    public async Task ServerThatForgotTheClient_IsAskedToCloseNothing()
    {
        await FailToSubscribeAsync();
        await SubscribeAsync();
        await ForgetAsync();
        Assert.Equal(0, _server.SilentCloses);
    }

    /// <summary>A server without a disk numbers its messages from 1 again.</summary>
    [Fact]
    public async Task ForgottenWildcardSubscription_PassesOverWhatItHasHad()
    {
        await _session.OpenAsync(Cancellation);
        var subscription = await SubscribeAsync(new SubscriptionOptions { ManualAcks = true }, "*");
        _server.Deliver(1, channel: "kept");
        _server.Deliver(1, channel: "lost");
        await ReadAsync(subscription, count: 2);
        await PassAckWaitsAsync();

        await ForgetAsync();
        _server.Deliver(1, "old", channel: "kept");
        _server.Deliver(2, "next", channel: "kept");
        _server.Deliver(1, "anew", channel: "lost", timestamp: 1);
        Assert.Equal(["next", "anew"], (await ReadAsync(subscription, count: 2)).Select(static message => message.Data));
        Assert.Equal("kept", Assert.Single(_server.Acks).Subject);
    }

    [Fact]
    public async Task ChannelThatDoesNotAnswer_HoldsUpNoOtherSubscriptionAndNoPublish()
    {
        await _session.OpenAsync(Cancellation);
        await SubscribeAsync(channel: "down");
        await SubscribeAsync();
        _server.SilentChannel = "down";

        await ForgetAsync();
        Assert.Equal(["down", "orders", "orders"], _server.Subscriptions.Select(static request => request.Subject));
        await PublishAsync("a");
    }

    [Fact]
    public async Task RepeatedSubscription_LeavesOneMember()
    {
        await _session.OpenAsync(Cancellation);
        _server.SubscribeErrors.Enqueue("leadership lost while committing log");
        var subscribing = SubscribeAsync();
        _time.Advance(Registration.RetryDelay);
        await subscribing;
        Assert.Single(_server.Members);
    }

    /// <summary>The member would keep a durable from the program's next try.</summary>
    [Fact]
    public async Task SubscriptionWithoutAnswer_IsClosedBeforeTheNext()
    {
        await _session.OpenAsync(Cancellation);
        _server.LosesAnswers = true;
        await Assert.ThrowsAsync<TimeoutException>(() => SubscribeAsync());
        _server.LosesAnswers = false;
        await SubscribeAsync();
        Assert.Equal([_server.Subscriptions.Last().Inbox], _server.Members);
    }

    [Fact]
    public async Task SubscriptionThatEndedWithoutConnection_IsClosedAfterwards()
    {
        await _session.OpenAsync(Cancellation);
        var subscription = await SubscribeAsync();
        _server.Disconnect();
        await subscription.DisposeAsync();
        _server.Reconnect();
        Assert.True(await _session.CheckAsync(Cancellation));
        Assert.Empty(_server.Members);
    }

    [Fact]
    public async Task RepeatedUnsubscribe_FindsItsWorkDone()
    {
        await _session.OpenAsync(Cancellation);
        var subscription = await SubscribeAsync();
        _server.UnsubscribeErrors.Enqueue("leadership lost while committing log");
        _server.UnsubscribeErrors.Enqueue("stan: invalid subscription");
        var ending = subscription.UnsubscribeAsync(Cancellation);
        _time.Advance(Registration.RetryDelay);
        await ending;
        Assert.Empty(await ReadAsync(subscription, count: 1));
    }

    [Fact]
    public async Task HeldPublishThatIsTooLarge_FailsAlone()
    {
        await _session.OpenAsync(Cancellation);
        _server.MaxPayload = 1000;
        _server.Disconnect();
        var (large, small) = (PublishAsync(new string('x', 1000)), PublishAsync("a"));
        _server.Reconnect();
        await small;
        await Assert.ThrowsAsync<NatsPayloadTooLargeException>(() => large);
    }

    /// <summary>Two clients of one name would replace each other for ever.</summary>
    [Fact]
    public async Task ReplacedClient_DoesNotComeBack()
    {
        await _session.OpenAsync(Cancellation);
        var subscription = await SubscribeAsync();
        _server.OnPing = static _ => "client has been replaced or is no longer registered";
        _server.OnPublish = static _ => "stan: invalid publish request";

        await Assert.ThrowsAsync<ChannelException>(() => PublishAsync("a"));
        await Assert.ThrowsAsync<ChannelException>(() => ReadAsync(subscription, count: 1));
        await Assert.ThrowsAsync<ChannelException>(() => SubscribeAsync());
        Assert.Single(_server.Connects);
    }

    /// <summary>The server may have carried out the request, or hold it back while it starts: a different request would be another client's.</summary>
    [Fact]
    public async Task ConnectRequestWithoutAnswer_IsRepeatedAsItWas()
    {
        _server.LosesAnswers = true;
        await Assert.ThrowsAsync<TimeoutException>(() => _session.OpenAsync(Cancellation));
        _server.LosesAnswers = false;
        await _session.OpenAsync(Cancellation);
        Assert.Equal(2, _server.Connects.Count);
        Assert.Single(_server.Connects.Distinct());
    }

    [Fact]
    public async Task RefusedClient_HearsWhy()
    {
        _server.ConnectError = "stan: clientID already registered";
        Assert.Equal(_server.ConnectError, (await Assert.ThrowsAsync<ChannelException>(() => _session.OpenAsync(Cancellation))).Message);
    }

    [Fact]
    public async Task Message_IsAcknowledgedWhenTheNextOneIsAskedFor()
    {
        await _session.OpenAsync(Cancellation);
        var subscription = await SubscribeAsync();
        _server.Deliver(1, "x");
        _server.Deliver(2, "y", redeliveryCount: 3);
        var messages = await ReadAsync(subscription, count: 2);
        Assert.Equal([("x", 0), ("y", 3)], messages.Select(static message => (message.Data, message.RedeliveryCount)));
        Assert.Equal([1UL], _server.Acks.Select(static ack => ack.Sequence));
    }

    [Fact]
    public async Task ManualAcks_AreTheProgramsOwn()
    {
        await _session.OpenAsync(Cancellation);
        var subscription = await SubscribeAsync(new SubscriptionOptions { ManualAcks = true });
        _server.Deliver(1);
        _server.Deliver(2);
        var messages = await ReadAsync(subscription, count: 2);
        Assert.Empty(_server.Acks);
        await messages[1].AckAsync(Cancellation);
        Assert.Equal([2UL], _server.Acks.Select(static ack => ack.Sequence));
    }

    /// <summary>Otherwise the queue of a slow program would grow with every ack wait.</summary>
    [Fact]
    public async Task MessageThatComesAgainWhileItWaits_IsReadOnce()
    {
        await _session.OpenAsync(Cancellation);
        var subscription = await SubscribeAsync();
        _server.Deliver(1);
        _server.Deliver(1, redeliveryCount: 1);
        _server.Deliver(2);
        Assert.Equal([1UL, 2UL], (await ReadAsync(subscription, count: 2)).Select(static message => message.Sequence));
    }

    [Fact]
    public async Task MessageThatCannotBeRead_FailsAloneAndWhereItIsRead()
    {
        await _session.OpenAsync(Cancellation);
        var inbox = await _session.SubscribeAsync("orders", new SubscriptionOptions(), Cancellation);
        var subscription = new ChannelSubscription<int>(_session, inbox, NatsUtf8PrimitivesSerializer<int>.Default, manualAcks: false);
        _server.Deliver(1, "one");
        _server.Deliver(2, "2");
        var messages = await ReadAsync(subscription, count: 2);
        Assert.Throws<NatsException>(() => messages[0].Data);
        Assert.Equal(2, messages[1].Data);
    }

    [Fact]
    public async Task Channel_ExistsOnceTheServerKnowsIt()
    {
        await _session.OpenAsync(Cancellation);
        Assert.False(await _session.ExistsAsync("orders", Cancellation));
        await SubscribeAsync();
        Assert.True(await _session.ExistsAsync("orders", Cancellation));
    }

    [Fact]
    public async Task Request_SaysWhatTheOptionsSay()
    {
        await _session.OpenAsync(Cancellation);
        await SubscribeAsync(new SubscriptionOptions
        {
            QueueGroup = "clerks",
            DurableName = "bills",
            MaxInFlight = 3,
            AckWait = TimeSpan.FromMilliseconds(1200),
            StartAt = StartPosition.Since(TimeSpan.FromSeconds(1)),
        });
        var request = Assert.Single(_server.Subscriptions);
        Assert.Equal(("me", "orders", "clerks", "bills"), (request.ClientId, request.Subject, request.QueueGroup, request.DurableName));
        Assert.Equal((3, 2, 2, 1_000_000_000L), (request.MaxInFlight, request.AckWaitSeconds, request.StartPosition, request.StartTimeDelta));
    }

    [Fact]
    public async Task Disposal_EndsLoopsAndPublishes()
    {
        _server.OnPublish = static _ => null;
        await _session.OpenAsync(Cancellation);
        var reading = ReadAsync(await SubscribeAsync(), count: 1);
        var publish = PublishAsync("a");
        await _session.DisposeAsync();
        Assert.Empty(await reading);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => publish);
    }

    /// <summary>The answer to a ping would come, or not, seconds after the connection is back.</summary>
    [Fact]
    public async Task SubscriptionOfAClientWithoutConnection_EndsAtOnce()
    {
        await _session.OpenAsync(Cancellation);
        var subscription = await SubscribeAsync();
        _server.Disconnect();
        Assert.False(await _session.CheckAsync(Cancellation));
        await subscription.DisposeAsync();
        Assert.Empty(await ReadAsync(subscription, count: 1));
    }

    public ValueTask DisposeAsync() => _session.DisposeAsync();

    private static async Task<List<ChannelMessage<T>>> ReadAsync<T>(ChannelSubscription<T> subscription, int count)
    {
        var messages = new List<ChannelMessage<T>>();
        await foreach (var message in subscription.WithCancellation(Cancellation))
        {
            messages.Add(message);
            if (messages.Count == count)
            {
                break;
            }
        }

        return messages;
    }

    /// <summary>Lets the server forget the client, and returns the last request to subscribe after that.</summary>
    private async Task<Bayou.Client.Streaming.Wire.SubscriptionRequest> ForgetAsync()
    {
        var known = _server.Connects.Last().ConnId;
        _server.OnPing = ping => ping.ConnId == known ? "client has been replaced or is no longer registered" : "";
        _server.Reconnect();
        await _session.CheckAsync(Cancellation);
        return _server.Subscriptions.Last();
    }

    /// <summary>Opens the session, and asks for a channel that no partition owns.</summary>
    private async Task FailToSubscribeAsync()
    {
        await _session.OpenAsync(Cancellation);
        _server.SilentChannel = "nowhere";
        await Assert.ThrowsAsync<TimeoutException>(() => SubscribeAsync(channel: "nowhere"));
    }

    private async Task PassAckWaitsAsync()
    {
        for (var i = 0; i < 2; i++)
        {
            _time.Advance(2 * new SubscriptionOptions().AckWait);
            await _session.CheckAsync(Cancellation);
        }
    }

    private Task PublishAsync(string text) => _session.PublishAsync("orders", Encoding.UTF8.GetBytes(text), messageId: null, Cancellation);

    private IEnumerable<string> Published() => _server.Publishes.Select(static message => message.Data.ToStringUtf8());

    private async Task<ChannelSubscription<string>> SubscribeAsync(SubscriptionOptions? options = null, string channel = "orders")
    {
        options ??= new SubscriptionOptions();
        return new(_session, await _session.SubscribeAsync(channel, options, Cancellation), NatsUtf8PrimitivesSerializer<string>.Default, options.ManualAcks);
    }
}
