using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>A stream that keeps messages by interest, and has subscribers of NATS Streaming.</summary>
[Trait("Stage", "extended")]
public sealed class ChannelInterestTests : ChannelTests
{
    protected override string Configuration => """bayou { channels { "jobs": { max_deliveries: 1, dead_letters: "dead" } } }""";

    [Fact]
    public async Task Dead_letter_waits_until_its_channel_has_a_subscriber()
    {
        await Nats.AskJetStreamAsync("STREAM.CREATE.dead", """{"name":"dead","retention":"interest","metadata":{"bayou.stan":"on"}}""");
        var client = await StanClient.ConnectAsync(Nats, "reader");
        await client.SubscribeAsync("jobs", static request => request.AckWaitInSecs = 1);
        await client.PublishAsync("jobs", "fails");
        Assert.Contains("wants the letter", await Server.WaitForLogAsync("subscription client=reader"), StringComparison.Ordinal);
        Assert.Equal("fails", (await (await client.SubscribeAsync("dead")).NextAsync()).Data.ToStringUtf8());
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Interest_removes_what_a_subscriber_has_acknowledged_and_not_what_it_skips(bool isMoved)
    {
        var client = await StanClient.ConnectAsync(Nats, "reader");
        await client.PublishAsync("orders", 1, 4);
        await CaptureAsync("orders", retention: "interest");

        var subscription = await client.SubscribeAsync("orders", request =>
            (request.DurableName, request.StartPosition) = ("work", isMoved ? StartPosition.First : StartPosition.LastReceived));
        if (isMoved)
        {
            await subscription.TakeAsync(4);
            await Server.AdministerAsync("channel move-durable orders work --to 4");
        }

        await subscription.TakeAndAckAsync(1);
        var page = await Server.WaitForPageAsync("/jsz", static shown => shown.GetProperty("messages").GetInt32() < 4);
        Assert.Equal(3, page.GetProperty("messages").GetInt32());
        Assert.Contains("no other reader", await Server.AdministerAsync("channel delete-durable orders work --force --dry-run"), StringComparison.Ordinal);
    }

    /// <summary>The leader takes stock of the readers at the change, as it does when it wakes or is new.</summary>
    [Fact]
    public async Task Interest_removes_what_a_subscriber_has_acknowledged_before()
    {
        var client = await StanClient.ConnectAsync(Nats, "reader");
        await client.PublishAsync("orders", 1, 4);
        var subscription = await client.SubscribeAsync("orders", static request =>
            (request.DurableName, request.StartPosition, request.StartSequence) = ("work", StartPosition.SequenceStart, 2));
        await subscription.TakeAndAckAsync(3);
        await subscription.CloseAsync();

        Assert.Equal(1, (await CaptureAsync("orders", retention: "interest")).GetProperty("state").GetProperty("messages").GetInt32());
    }

    [Fact]
    public async Task Interest_keeps_a_delayed_message_that_a_subscriber_has_passed()
    {
        await Nats.AskJetStreamAsync("STREAM.CREATE.orders", """{"name":"orders","allow_msg_schedules":true,"metadata":{"bayou.stan":"on"}}""");
        var client = await StanClient.ConnectAsync(Nats, "reader");
        var subscription = await client.SubscribeAsync("orders", static request => request.DurableName = "work");
        await client.PublishAsync("orders/1h", "later");
        await client.PublishAsync("orders", "now");
        await subscription.TakeAndAckAsync(1);
        await subscription.CloseAsync();

        await Server.AdministerAsync("stream edit orders --retention interest");
        var state = (await Nats.AskJetStreamAsync("STREAM.INFO.orders")).GetProperty("state");
        Assert.Equal((1, 1), (state.GetProperty("messages").GetInt32(), state.GetProperty("first_seq").GetInt32()));
    }
}
