using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.Conformance.Streaming;

public sealed class ConnectTests(StreamingServer server) : StreamingTests(server)
{
    private const string BadId = "stan: invalid clientID: only alphanumeric and `-` or `_` characters allowed";
    private const string BadRequest = "stan: invalid connection request";

    [Fact]
    public async Task W1_Discover_request_is_answered()
    {
        var client = await NewClientAsync();
        Assert.Equal("", client.Subjects.Error);
    }

    [Theory]
    [InlineData("_STAN.discover.another-cluster")]
    [InlineData("_STAN.pub.another-cluster.foo")]
    [InlineData("_STAN.sub.another-cluster")]
    public async Task W2_W28_Request_to_a_cluster_that_is_not_there_gets_503_at_once(string subject)
    {
        var nats = await ConnectAsync();
        Assert.True((await nats.RequestAsync(subject, "x"u8)).IsNoResponders);
    }

    [Fact]
    public async Task W3_Connect_response_names_the_customary_subjects()
    {
        var response = (await NewClientAsync()).Subjects;
        Assert.Equal("_STAN.pub.test-cluster", response.PubPrefix);
        Assert.Equal("_STAN.sub.test-cluster", response.SubRequests);
        Assert.Equal("_STAN.unsub.test-cluster", response.UnsubRequests);
        Assert.Equal("_STAN.subclose.test-cluster", response.SubCloseRequests);
        Assert.Equal("_STAN.close.test-cluster", response.CloseRequests);
        Assert.Equal("_STAN.discover.test-cluster.pings", response.PingRequests);
        Assert.Equal(1, response.Protocol);
    }

    [Theory]
    [InlineData(7, 33)]
    [InlineData(-100, 3)]
    [InlineData(0, 0)]
    public async Task W4_Ping_parameters_come_back_verbatim(int interval, int maxOut)
    {
        (_, var response) = await StanClient.TryConnectAsync(await ConnectAsync(), UniqueName.Next("client"), request =>
        {
            request.PingInterval = interval;
            request.PingMaxOut = maxOut;
        });
        Assert.Equal("", response.Error);
        Assert.Equal((interval, maxOut), (response.PingInterval, response.PingMaxOut));
    }

    [Fact]
    public async Task W5_Client_of_protocol_0_gets_no_ping_fields_and_publishes_by_its_client_id()
    {
        (var client, var response) = await StanClient.TryConnectAsync(await ConnectAsync(), UniqueName.Next("client"), static request =>
        {
            request.Protocol = 0;
            request.ConnId = ByteString.Empty;
            request.PingInterval = 0;
            request.PingMaxOut = 0;
        });
        Assert.Equal("_STAN.subclose.test-cluster", response.SubCloseRequests);
        Assert.Equal(("", 0, 0, 1), (response.PingRequests, response.PingInterval, response.PingMaxOut, response.Protocol));
        await client.PublishAsync(NewChannel(), "by client id");
    }

    [Theory]
    [InlineData("")]
    [InlineData("a.b")]
    [InlineData("a b")]
    [InlineData("a:b")]
    [InlineData("ä")]
    [InlineData("a/b")]
    [InlineData("a*")]
    public async Task W6_What_is_no_client_id_is_refused(string id)
    {
        (_, var response) = await StanClient.TryConnectAsync(await ConnectAsync(), id);
        Assert.Equal(BadId, response.Error);
    }

    [Fact]
    public async Task W6_Empty_inbox_and_garbage_are_refused()
    {
        var nats = await ConnectAsync();
        Assert.Equal(BadRequest, (await StanClient.TryConnectAsync(nats, "noinbox", static request => request.HeartbeatInbox = "")).Response.Error);
        Assert.Equal(BadRequest,
            (await StanClient.TryConnectAsync(nats, "moreinbox", static request => request.HeartbeatInbox = "a 0\r\n\r\nPUB b")).Response.Error);
        Assert.Equal(BadRequest, (await StanClient.TryConnectAsync(nats, "a.b", static request => request.HeartbeatInbox = "")).Response.Error);
        var answer = await nats.RequestAsync(StanClient.Discover, Encoding.UTF8.GetBytes("\xff not protobuf"));
        Assert.Equal(BadRequest, ConnectResponse.Parser.ParseFrom(answer.Payload).Error);
    }

    [Fact]
    public async Task W20_Ping_of_a_known_session_gets_an_empty_answer()
    {
        var client = await NewClientAsync();
        var answer = await client.PingAsync();
        Assert.Empty(answer.Payload);
        Assert.False(answer.IsNoResponders);
    }

    /// <summary>Each of the connects waits half a second for the mute client that has its id, and they go one after the other.</summary>
    [Fact]
    public async Task W20_Ping_does_not_wait_for_the_requests_of_its_connection()
    {
        var (client, others) = (await NewClientAsync(), await ConnectAsync());
        var mute = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => StanClient.ConnectAsync(others)));
        Array.ForEach(mute, static one => one.IsMute = true);
        List<Task> connects = [.. mute.Select(one => StanClient.TryConnectAsync(client.Nats, one.Id))];
        await Task.WhenAny(connects);
        Assert.Empty((await client.PingAsync()).Payload);
        Assert.InRange(connects.Count(static connect => connect.IsCompleted), 1, 8);
    }

    [Fact]
    public async Task W20_Ping_of_an_unknown_session_gets_the_text_and_garbage_gets_silence()
    {
        var client = await NewClientAsync();
        var answer = await client.Nats.RequestAsync(client.Subjects.PingRequests, new Ping { ConnId = ByteString.CopyFromUtf8("ghost") }.ToByteArray());
        Assert.Equal("client has been replaced or is no longer registered", PingResponse.Parser.ParseFrom(answer.Payload).Error);
        await Assert.ThrowsAsync<TimeoutException>(() => client.Nats.RequestAsync(client.Subjects.PingRequests, [], Timeouts.Silence));
        await Assert.ThrowsAsync<TimeoutException>(() => client.Nats.RequestAsync(client.Subjects.PingRequests, [0xff, 0xff], Timeouts.Silence));
    }

    [Fact]
    public async Task W29_Unknown_fields_are_skipped_in_every_request()
    {
        byte[] unknown = [0x98, 0x06, 0x2A]; // Field 99, a number.
        var nats = await ConnectAsync();
        var acks = nats.Subscribe(UniqueName.Inbox());
        var id = UniqueName.Next("client");
        var channel = NewChannel();
        var connect =
            new ConnectRequest { ClientId = id, HeartbeatInbox = UniqueName.Inbox(), Protocol = 1, ConnId = ByteString.CopyFromUtf8(id) }.ToByteArray();
        var subjects = ConnectResponse.Parser.ParseFrom((await nats.RequestAsync(StanClient.Discover, [.. connect, .. unknown])).Payload);
        Assert.Equal("", subjects.Error);

        var publish = new PubMsg { ClientId = id, Guid = "g", Subject = channel, ConnId = ByteString.CopyFromUtf8(id) }.ToByteArray();
        nats.Publish($"{subjects.PubPrefix}.{channel}", [.. publish, .. unknown], acks.Subject);
        var ack = PubAck.Parser.ParseFrom((await acks.NextAsync()).Payload);
        Assert.Equal(("g", ""), (ack.Guid, ack.Error));

        var inbox = nats.Subscribe(UniqueName.Inbox());
        var subscribe =
            new SubscriptionRequest
            {
                ClientId = id, Subject = channel, Inbox = inbox.Subject, MaxInFlight = 1, AckWaitInSecs = 30,
                StartPosition = StartPosition.First
            }.ToByteArray();
        var subscribed = SubscriptionResponse.Parser.ParseFrom((await nats.RequestAsync(subjects.SubRequests, [.. subscribe, .. unknown])).Payload);
        Assert.Equal("", subscribed.Error);
        Assert.Equal(1ul, MsgProto.Parser.ParseFrom((await inbox.NextAsync()).Payload).Sequence);

        var unsubscribe = new UnsubscribeRequest { ClientId = id, Subject = channel, Inbox = subscribed.AckInbox }.ToByteArray();
        Assert.Empty((await nats.RequestAsync(subjects.UnsubRequests, [.. unsubscribe, .. unknown])).Payload);
        Assert.Empty(
            (await nats.RequestAsync(subjects.PingRequests, [.. new Ping { ConnId = ByteString.CopyFromUtf8(id) }.ToByteArray(), .. unknown])).Payload);
        Assert.Empty((await nats.RequestAsync(subjects.CloseRequests, [.. new CloseRequest { ClientId = id }.ToByteArray(), .. unknown])).Payload);
    }
}
