using System.Text.Json;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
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

    [Theory]
    [InlineData("")]
    [InlineData("workers")]
    public async Task C18_New_channel_keeps_its_messages_for_a_wildcard_durable_that_has_not_joined_it(string group)
    {
        var (client, family) = (await NewClientAsync(), NewChannel("work.x"));
        Assert.Equal("", await (await SubscribeNewAsync(client, family + ".*", group)).CloseAsync());
        await WorkOffAsync(client, family + ".a");
        await AssertKeptAsync(client, family + ".a");

        await (await SubscribeNewAsync(client, family + ".*", group)).TakeAndAckAsync(2);
        await WaitForAsync(family + ".a", first: 3, last: 2);
    }

    [Fact]
    public async Task C18_Operator_gives_a_wildcard_durable_up_on_one_channel_or_on_all_that_it_has_not_joined()
    {
        var (client, family, process) = (await NewClientAsync(), NewChannel("work.x"), await server.GetAsync());
        var wildcard = await SubscribeNewAsync(client, family + ".*");
        await client.PublishAsync(family + ".joined", 1, 2);
        await wildcard.TakeAsync(2);
        Assert.Equal("", await wildcard.CloseAsync());
        await (await client.SubscribeAsync(family + ".joined")).TakeAndAckAsync(2);
        await WorkOffAsync(client, family + ".a");
        await WorkOffAsync(client, family + ".b");
        foreach (var channel in (string[])[family + ".joined", family + ".a"])
        {
            await process.AdministerAsync($"channel delete-durable {channel} d");
            await WaitForAsync(channel, first: 3, last: 2);
        }

        await process.AdministerAsync($"channel delete-durable {family}.* d --dry-run");
        await AssertKeptAsync(client, family + ".b");
        await process.AdministerAsync($"channel delete-durable {family}.* d");
        await WaitForAsync(family + ".b", first: 3, last: 2);
    }

    [Theory]
    [InlineData("")]
    [InlineData("workers")]
    public async Task C18_Wildcard_durable_that_is_in_use_is_given_up_only_with_force(string group)
    {
        var (client, family, process) = (await NewClientAsync(), NewChannel("work.x"), await server.GetAsync());
        await SubscribeNewAsync(client, family + ".*", group);

        var refusal = await process.AdministerAsync($"channel delete-durable {family}.* d", exitCode: 1);

        Assert.Contains($"is in use by {client.Id}", refusal, StringComparison.Ordinal);
        await process.AdministerAsync($"channel delete-durable {family}.* d --force");
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("workers", 4)]
    public async Task C18_Wildcard_subscription_that_is_refused_leaves_nothing_behind_and_removes_nothing(string group, int members)
    {
        var (client, family) = (await NewClientAsync(), NewChannel("work.x"));
        await client.PublishAsync(family + ".a", 1, 2);
        await client.SubscribeAsync(family + ".full");
        List<StanClient> workers = [client, .. await Task.WhenAll(Enumerable.Range(1, members - 1).Select(_ => NewClientAsync()))];
        var answers = await Task.WhenAll(workers.Select(worker => worker.TrySubscribeAsync(family + ".*", request => AskForNew(request, group))));
        Assert.All(answers, static answer => Assert.NotEmpty(answer.Response.Error));
        await AssertKeptAsync(client, family + ".a");

        var byName = await client.SubscribeAsync(family + ".a", request => (request.DurableName, request.QGroup) = ("d", group));
        Assert.Equal(Range(1, 2), SequencesOf(await byName.TakeAsync(2)));
        await WorkOffAsync(client, family + ".later");
        await WaitForAsync(family + ".later", first: 3, last: 2);
    }

    [Fact]
    public async Task C18_Wildcard_durable_whose_return_is_refused_keeps_its_positions()
    {
        var (client, family) = (await NewClientAsync(), NewChannel("work.x"));
        await client.PublishAsync(family + ".a", "1");
        Assert.Equal("", await (await SubscribeNewAsync(client, family + ".*")).CloseAsync());
        await client.PublishAsync(family + ".a", "2");
        var blocker = await client.SubscribeAsync(family + ".full");
        Assert.NotEmpty((await client.TrySubscribeAsync(family + ".*", static request => AskForNew(request, ""))).Response.Error);
        Assert.Equal("", await blocker.UnsubscribeAsync());
        Assert.Equal(2ul, (await (await SubscribeNewAsync(client, family + ".*")).NextAsync()).Sequence);
    }

    private static void AskForNew(SubscriptionRequest request, string group) =>
        (request.DurableName, request.QGroup, request.StartPosition) = ("d", group, StartPosition.NewOnly);

    private static Task<StanSubscription> SubscribeNewAsync(StanClient client, string pattern, string group = "") =>
        client.SubscribeAsync(pattern, request => AskForNew(request, group));

    private static async Task WorkOffAsync(StanClient client, string channel)
    {
        await client.PublishAsync(channel, 1, 2);
        await (await client.SubscribeAsync(channel)).TakeAndAckAsync(2);
    }

    /// <summary>Nothing tells that a trim was left out, so other work queues, whose messages were acknowledged later, serve as the clock.</summary>
    private async Task AssertKeptAsync(StanClient client, string channel)
    {
        foreach (var other in (string[])[NewChannel("work.x"), NewChannel("work.x")])
        {
            await WorkOffAsync(client, other);
            await WaitForAsync(other, first: 3, last: 2);
        }

        await WaitForAsync(channel, first: 1, last: 2);
    }

    private async Task WaitForAsync(string channel, int first, int last)
    {
        JsonElement page = await StreamingPage.WaitAsync(
            await server.GetAsync(), $"channelsz?channel={channel}", page => page.GetProperty("msgs").GetInt32() == last + 1 - first);
        Assert.Equal((first, last), (page.GetProperty("first_seq").GetInt32(), page.GetProperty("last_seq").GetInt32()));
    }
}
