using Bayou.Conformance.Clients;
using Bayou.Conformance.Streaming;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Uplinks;

/// <summary>Durables of clients that are connected to a nats-server.</summary>
[Trait("Features", "F5")]
public sealed class AttachedDurableTests(AttachedServer server) : DurableTests(server);

/// <summary>Queue groups of clients that are connected to a nats-server.</summary>
[Trait("Stage", "extended")]
public sealed class AttachedQueueTests(AttachedServer server) : QueueTests(server);

/// <summary>Behaviour that only clients at a nats-server see.</summary>
[Trait("Features", "F5")]
public sealed class AttachedTests(AttachedServer server, NodePrograms programs) : StreamingTests(server)
{
    private readonly AttachedServer _server = server;

    [Theory]
    [InlineData("publishes_and_reads_10000")]
    [InlineData("closes_and_resumes_a_durable")]
    [InlineData("redelivers_what_is_not_acknowledged")]
    [InlineData("refuses_a_second_client_of_the_same_id")]
    public async Task Node_nats_streaming(string scenario) => await programs.RunAsync("streaming.mjs", scenario, (await _server.GetAsync()).Port);

    [Fact]
    public async Task Pub_acks_come_in_the_order_of_the_publishes()
    {
        var client = await NewClientAsync();
        var channel = NewChannel();
        var guids = new string[1000];
        var answers = new Task<PubAck>[guids.Length];
        for (var i = 0; i < guids.Length; i++)
        {
            var message = client.NewMessage(channel, "x"u8);
            guids[i] = message.Guid;
            answers[i] = client.SendAsync(message);
        }

        Assert.All(await Task.WhenAll(answers), static answer => Assert.Equal("", answer.Error));
        Assert.Equal(guids, client.Acks.Select(static ack => ack.Guid));
    }

    /// <summary>A subscription to every subject that could be an inbox for acks would include all inboxes of the NATS system.</summary>
    [Fact]
    public async Task Inboxes_of_others_are_not_listened_to()
    {
        var nats = await ConnectAsync();
        var client = await StanClient.ConnectAsync(nats);
        var subscription = await client.SubscribeAsync(NewChannel());
        Assert.StartsWith("_INBOX.bayou.test-cluster.", subscription.AckInbox, StringComparison.Ordinal);
        Assert.True((await nats.RequestAsync("_INBOX.somebody", "x"u8)).IsNoResponders);
    }

    /// <summary>The nats-server checks the permission for the subject, and not for the channel in the message.</summary>
    [Fact]
    public async Task Message_for_another_channel_than_its_subject_says_is_refused()
    {
        var client = await NewClientAsync();
        var message = client.NewMessage(NewChannel(), "x"u8);
        var answer = client.ExpectAck(message.Guid);
        client.Nats.Publish($"{client.Subjects.PubPrefix}.other", Google.Protobuf.MessageExtensions.ToByteArray(message), client.AckInbox);
        Assert.Equal("stan: invalid publish request", (await answer.WaitAsync(TestKit.Timeouts.Long)).Error);
    }
}
