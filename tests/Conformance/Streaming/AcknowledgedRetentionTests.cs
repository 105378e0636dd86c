using System.Text.Json;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>Channels whose messages are removed once every subscription has acknowledged them.</summary>
public sealed class AcknowledgedRetentionTests(PolicyServer server) : StreamingTests(server)
{
    [Fact]
    public async Task C18_Messages_go_when_the_slowest_subscription_has_acknowledged_them_and_others_begin_with_what_is_left()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("work.x");
        await client.PublishAsync(channel, 1, 4);
        var durable = await client.SubscribeAsync(channel, static request => request.DurableName = "d");
        var group = await client.SubscribeAsync(channel, static request => request.QGroup = "workers");
        await durable.TakeAndAckAsync(4);
        await group.TakeAsync(4);
        group.Ack(1);
        group.Ack(2);
        group.Ack(4);
        await WaitForAsync(channel, first: 3, last: 4);

        var late = await client.SubscribeAsync(channel);
        Assert.Equal(Range(3, 4), SequencesOf(await late.TakeAndAckAsync(2)));
        group.Ack(3);
        await WaitForAsync(channel, first: 5, last: 4);
    }

    [Fact]
    public async Task C18_Messages_stay_for_a_durable_that_is_offline_and_while_there_is_no_subscription()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("work.x");
        var offline = await client.SubscribeAsync(channel, static request => request.DurableName = "d");
        Assert.Equal("", await offline.CloseAsync());
        var plain = await client.SubscribeAsync(channel);
        await client.PublishAsync(channel, 1, 3);
        await plain.TakeAndAckAsync(3);
        Assert.True(await plain.IsQuietAsync());
        Assert.Equal("", await plain.CloseAsync());

        var back = await client.SubscribeAsync(channel, static request => request.DurableName = "d");
        Assert.Equal(Range(1, 3), SequencesOf(await back.TakeAsync(3)));
        back.Ack(1);
        await WaitForAsync(channel, first: 2, last: 3);
        Assert.Equal("", await back.UnsubscribeAsync());
        await client.PublishAsync(channel, "4");
        Assert.Equal(Range(2, 4), SequencesOf(await (await client.SubscribeAsync(channel)).TakeAsync(3)));
    }

    private async Task WaitForAsync(string channel, int first, int last)
    {
        JsonElement page = await StreamingPage.WaitAsync(
            await server.GetAsync(), $"channelsz?channel={channel}", page => page.GetProperty("msgs").GetInt32() == last + 1 - first);
        Assert.Equal((first, last), (page.GetProperty("first_seq").GetInt32(), page.GetProperty("last_seq").GetInt32()));
    }
}
