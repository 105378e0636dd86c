using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>Administration of channels, and its effect on clients. Every test has a channel of its own.</summary>
[Trait("Features", "C14")]
[Trait("Stage", "extended")]
public sealed class ChannelAdministrationTests(RunningServer server) : IClassFixture<RunningServer>, IAsyncLifetime
{
    private readonly string _channel = "orders." + UniqueName.Next("new");
    private NatsConnection _nats = null!;
    private StanClient _client = null!;

    public async ValueTask InitializeAsync() => await ConnectAsync();

    public async ValueTask DisposeAsync() => await _nats.DisposeAsync();

    [Fact]
    [Trait("Stage", "long")]
    public async Task C14_Purge_lets_replays_begin_after_it_and_holds_after_a_crash()
    {
        await _client.PublishAsync(_channel, 1, 10);
        Assert.Contains("7 messages", await RunAsync($"channel purge {_channel} --keep 3 --dry-run"), StringComparison.Ordinal);
        Assert.Equal((1, 10), await ExtentAsync());
        Assert.Contains("begins with 8", await RunAsync($"channel purge {_channel} --keep 3"), StringComparison.Ordinal);
        Assert.Equal((8, 10), await ExtentAsync());
        await AssertReplayIsAsync(8ul, 9ul, 10ul);
        Assert.Contains("no such messages", await RunAsync($"channel purge {_channel} --before 8"), StringComparison.Ordinal);

        var purged = JsonElement.Parse(await RunAsync($"channel purge {_channel} --json"));
        Assert.Equal((3, 11, true),
            (purged.GetProperty("effect").GetProperty("messages").GetInt32(), purged.GetProperty("effect").GetProperty("first_seq")
                .GetInt32(), purged.GetProperty("changed").GetBoolean()));
        var again = JsonElement.Parse(await RunAsync($"channel purge {_channel} --json"));
        Assert.False(again.GetProperty("changed").GetBoolean());

        await _nats.DisposeAsync();
        await server.KillAndRestartAsync();
        await ConnectAsync();
        Assert.Equal((11, 10), await ExtentAsync());
        await _client.PublishAsync(_channel, "eleven");
        await AssertReplayIsAsync(11ul);
    }

    [Fact]
    public async Task C14_Purged_messages_are_skipped_by_a_durable_that_had_them_pending()
    {
        var durable = await _client.SubscribeAsync(_channel, static request => request.DurableName = "work");
        await _client.PublishAsync(_channel, 1, 5);
        await durable.TakeAsync(5);
        Assert.Empty(await durable.CloseAsync());
        await _client.PublishAsync(_channel, 6, 8);
        await RunAsync($"channel purge {_channel} --before 8");
        var shown = Assert.Single(await SubscriptionsAsync("--durable"));
        Assert.Equal((1, 0), (Number(shown, "lag"), Number(shown, "pending")));

        durable = await _client.SubscribeAsync(_channel, static request => request.DurableName = "work");
        Assert.Equal(8ul, (await durable.NextAsync()).Sequence);
        Assert.True(await durable.IsQuietAsync());
    }

    [Fact]
    public async Task C14_Deleted_message_is_not_delivered_and_stays_deleted_after_a_crash()
    {
        var durable = await _client.SubscribeAsync(_channel, static request => request.DurableName = "work");
        await _client.PublishAsync(_channel, 1, 4);
        await durable.TakeAsync(4);
        Assert.Empty(await durable.CloseAsync());
        Assert.Contains("Message 2", await RunAsync($"channel delete-message {_channel} 2 --dry-run"), StringComparison.Ordinal);
        await RunAsync($"channel delete-message {_channel} 2");
        Assert.Contains("no message 2", await RunAsync($"channel delete-message {_channel} 2"), StringComparison.Ordinal);
        Assert.Contains("no message 5", await RunAsync($"channel delete-message {_channel} 5"), StringComparison.Ordinal);
        durable = await _client.SubscribeAsync(_channel, static request => request.DurableName = "work");
        Assert.Equal([1ul, 3, 4], (await durable.TakeAndAckAsync(3)).Select(static message => message.Sequence));
        await AssertReplayIsAsync(1, 3, 4);

        await _nats.DisposeAsync();
        await server.KillAndRestartAsync();
        await ConnectAsync();
        await AssertReplayIsAsync(1, 3, 4);
    }

    [Fact]
    public async Task Moved_durable_goes_on_elsewhere_while_its_client_receives_and_after_a_crash()
    {
        var durable = await _client.SubscribeAsync(_channel, static request => (request.DurableName, request.QGroup) = ("work", "workers"));
        await _client.PublishAsync(_channel, 1, 6);
        await durable.TakeAndAckAsync(6);
        var preview = await RunAsync($"channel move-durable {_channel} work --to 4 --dry-run");
        Assert.Contains("3 messages again, 0 messages skipped", preview, StringComparison.Ordinal);
        Assert.True(await durable.IsQuietAsync());
        await RunAsync($"channel move-durable {_channel} work --to 4");
        Assert.Equal([4ul, 5, 6], (await durable.TakeAndAckAsync(3)).Select(static message => message.Sequence));

        Assert.Empty(await durable.CloseAsync());
        await _client.PublishAsync(_channel, 7, 9);
        Assert.Contains("0 messages again, 2 messages skipped", await RunAsync($"channel move-durable {_channel} work --to newest"), StringComparison.Ordinal);
        await _nats.DisposeAsync();
        await server.KillAndRestartAsync();
        await ConnectAsync();
        Assert.Contains("already", await RunAsync($"channel move-durable {_channel} work --to newest"), StringComparison.Ordinal);
        durable = await _client.SubscribeAsync(_channel, static request => (request.DurableName, request.QGroup) = ("work", "workers"));
        Assert.Equal(9ul, (await durable.NextAsync()).Sequence);
    }

    /// <summary>The purge takes more than one entry of the log, while clients publish.</summary>
    [Fact]
    public async Task C14_A_long_purge_takes_what_was_there_and_nothing_that_comes_meanwhile()
    {
        const int Count = 25_000;
        await PublishManyAsync(Count);
        var publishing = _client.PublishAsync(_channel, 1, 50);
        var purged = JsonElement.Parse(await RunAsync($"channel purge {_channel} --json"));
        await publishing;
        var first = purged.GetProperty("effect").GetProperty("first_seq").GetUInt64();
        Assert.InRange(first, Count + 1ul, Count + 51ul);
        Assert.Equal(((int)first, Count + 50), await ExtentAsync());
        if (first <= Count + 50ul)
        {
            Assert.Equal(first, (await (await _client.SubscribeAsync(_channel)).NextAsync()).Sequence);
        }
    }

    [Fact]
    public async Task C14_Deleted_channel_is_gone_with_its_durables_and_is_recreated_empty_when_it_is_used()
    {
        await (await _client.SubscribeAsync(_channel, static request => request.DurableName = "work")).CloseAsync();
        await _client.PublishAsync(_channel, 1, 3);
        Assert.Contains("3 messages and 1 durable", await RunAsync($"channel delete {_channel} --dry-run"), StringComparison.Ordinal);
        Assert.Contains(_channel, await NamesAsync());
        await RunAsync($"channel delete {_channel}");
        Assert.DoesNotContain(_channel, await NamesAsync());
        Assert.Contains("no channel", await RunAsync($"channel delete {_channel}"), StringComparison.Ordinal);
        Assert.Contains("There is no channel", await RunAsync($"channel purge {_channel}", exitCode: 1), StringComparison.Ordinal);

        var successor = await _client.SubscribeAsync(_channel, static request => request.DurableName = "work");
        await _client.PublishAsync(_channel, "x");
        Assert.Equal(1ul, (await successor.NextAsync()).Sequence);
        Assert.True(await successor.IsQuietAsync());
    }

    [Fact]
    public async Task C14_Channel_in_use_is_deleted_by_force_only_and_its_subscribers_can_subscribe_again()
    {
        var subscription = await _client.SubscribeAsync(_channel);
        await _client.PublishAsync(_channel, "x");
        await subscription.NextAsync();
        var refusal = await RunAsync($"channel delete {_channel}", exitCode: 1);
        Assert.Contains($"in use by {_client.Id}", refusal, StringComparison.Ordinal);
        Assert.Contains("Allowed: --force", refusal, StringComparison.Ordinal);
        Assert.Contains("in use", await RunAsync($"channel delete {_channel} --dry-run", exitCode: 1), StringComparison.Ordinal);
        await _client.PublishAsync(_channel, "y");
        Assert.Equal(2ul, (await subscription.NextAsync()).Sequence);

        Assert.Contains("not told", await RunAsync($"channel delete {_channel} --force"), StringComparison.Ordinal);
        await _client.PublishAsync(_channel, "z");
        var successor = await _client.SubscribeAsync(_channel);
        Assert.Equal(1ul, (await successor.NextAsync()).Sequence);
        Assert.True(await subscription.IsQuietAsync());
        Assert.NotEmpty(await subscription.UnsubscribeAsync());
        await _client.CloseAsync();
    }

    [Fact]
    public async Task C14_Deleted_durable_has_lost_its_position()
    {
        await LeaveDurableBehindAsync(_client, "work");
        var other = await StanClient.ConnectAsync(_nats);
        await LeaveDurableBehindAsync(other, "work");
        var refusal = await RunAsync($"channel delete-durable {_channel} work", exitCode: 1);
        Assert.Contains($"client_id {other.Id}", refusal, StringComparison.Ordinal);
        await RunAsync($"channel delete-durable {_channel} work --client {_client.Id} --dry-run");
        Assert.Equal(2, (await SubscriptionsAsync("--durable")).Count);
        await RunAsync($"channel delete-durable {_channel} work --client {_client.Id}");
        Assert.Contains("no durable", await RunAsync($"channel delete-durable {_channel} work --client {_client.Id}"), StringComparison.Ordinal);

        var anew = await _client.SubscribeAsync(_channel, static request => request.DurableName = "work");
        Assert.Equal(1ul, (await anew.NextAsync()).Sequence);
        var resumed = await other.SubscribeAsync(_channel, static request => request.DurableName = "work");
        Assert.True(await resumed.IsQuietAsync());

        Assert.Contains("in use", await RunAsync($"channel delete-durable {_channel} work --client {other.Id}", exitCode: 1), StringComparison.Ordinal);
        await RunAsync($"channel delete-durable {_channel} work --client {other.Id} --force");
        await _client.PublishAsync(_channel, "more");
        Assert.True(await resumed.IsQuietAsync());
    }

    [Fact]
    public async Task C14_Deleted_durable_group_is_told_from_a_durable_of_that_name()
    {
        await LeaveDurableBehindAsync(_client, "work");
        await LeaveDurableBehindAsync(_client, "work", group: "workers");
        await RunAsync($"channel delete-durable {_channel} work --queue-group workers");
        var left = Assert.Single(await SubscriptionsAsync("--durable"));
        Assert.False(left.TryGetProperty("queue_group", out _));
        var anew = await _client.SubscribeAsync(_channel, static request => (request.DurableName, request.QGroup) = ("work", "workers"));
        Assert.Equal(1ul, (await anew.NextAsync()).Sequence);
    }

    [Fact]
    public async Task C14_Lag_and_pending_are_those_of_the_monitoring_pages()
    {
        var slow = await _client.SubscribeAsync(_channel, static request => (request.DurableName, request.MaxInFlight) = ("slow", 3));
        var member = await _client.SubscribeAsync(_channel, static request => request.QGroup = "workers");
        await _client.PublishAsync(_channel, 1, 10);
        await slow.TakeAsync(3);
        foreach (var message in await member.TakeAsync(10))
        {
            member.Ack(message.Sequence);
        }

        await WaitAsync(async () => (await SubscriptionsAsync("--state active")).All(static one => Number(one, "pending") == 0));

        JsonElement[] shown = [.. await SubscriptionsAsync("")];
        Assert.Equal(
            ["slow/- stalled sent 3 lag 7 pending 3", "-/workers active sent 10 lag 0 pending 0"],
            shown.Select(
                static one =>
                    $"{Text(one, "durable_name")}/{Text(one, "queue_group")} {Text(one, "state")} sent {Number(one, "last_sent")} lag {Number(one, "lag")} "
                        + $"pending {Number(one, "pending")}"));
        var page = await (await server.GetAsync()).GetPageAsync($"/streaming/channelsz?channel={_channel}&subs=1");
        Assert.Equal(
            page.GetProperty("subscriptions").EnumerateArray()
                .Select(static one => (Text(one, "client_id"), Text(one, "inbox"), Number(one, "last_sent"), Number(one, "pending_count"))),
            shown.Select(static one => one.GetProperty("members")[0])
                .Select(static one => (Text(one, "client_id"), Text(one, "inbox"), Number(one, "last_sent"), Number(one, "pending"))));

        var table = await RunAsync("channel list orders.*");
        Assert.Matches($@"(?m)^{_channel} +10 +\d+ +1 +10 +2 +0 +7 +3$", table);
        Assert.Contains("0 of 0 channels", await RunAsync("channel list invoices.>"), StringComparison.Ordinal);
        Assert.Contains("slow", await RunAsync($"channel subscriptions --client {_client.Id} --state stalled"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task C14_Created_channel_is_there_for_clients_within_the_limits()
    {
        await RunAsync($"channel create {_channel} --dry-run");
        Assert.DoesNotContain(_channel, await NamesAsync());
        await RunAsync($"channel create {_channel}");
        Assert.Contains("already", await RunAsync($"channel create {_channel}"), StringComparison.Ordinal);
        Assert.Contains(_channel, await NamesAsync());
        Assert.Contains("different cases", await RunAsync($"channel create {_channel.ToUpperInvariant()}", exitCode: 1), StringComparison.Ordinal);
        Assert.Contains("Allowed", await RunAsync("channel create orders..new", exitCode: 1), StringComparison.Ordinal);
        await _client.PublishAsync(_channel, "x");
        await AssertReplayIsAsync(1ul);
    }

    private async Task ConnectAsync()
    {
        _nats = await NatsConnection.ConnectAsync((await server.GetAsync()).Port);
        _client = await StanClient.ConnectAsync(_nats);
    }

    /// <summary>Leaves an offline durable that has received every message.</summary>
    private async Task LeaveDurableBehindAsync(StanClient client, string name, string group = "")
    {
        await client.PublishAsync(_channel, "x");
        var durable = await client.SubscribeAsync(_channel, request => (request.DurableName, request.QGroup) = (name, group));
        for (ulong sequence = 0, last = await LastAsync(client); sequence < last; durable.Ack(sequence))
        {
            sequence = (await durable.NextAsync()).Sequence;
        }

        Assert.Empty(await durable.CloseAsync());
    }

    private async Task<ulong> LastAsync(StanClient client)
    {
        var last = await client.SubscribeAsync(_channel, static request => request.StartPosition = StartPosition.LastReceived);
        var sequence = (await last.NextAsync()).Sequence;
        await last.UnsubscribeAsync();
        return sequence;
    }

    private async Task PublishManyAsync(int count)
    {
        Task<PubAck>[] acks = [.. Enumerable.Range(0, count).Select(_ => _client.SendAsync(_client.NewMessage(_channel, "x"u8)))];
        Assert.All(await Task.WhenAll(acks).WaitAsync(Timeouts.Long), static ack => Assert.Empty(ack.Error));
    }

    private async Task AssertReplayIsAsync(params ulong[] sequences)
    {
        var replay = await _client.SubscribeAsync(_channel);
        Assert.Equal(sequences, (await replay.TakeAsync(sequences.Length)).Select(static message => message.Sequence));
        Assert.True(await replay.IsQuietAsync());
        Assert.Empty(await replay.UnsubscribeAsync());
    }

    private async Task<(int First, int Last)> ExtentAsync()
    {
        var page = await (await server.GetAsync()).GetPageAsync($"/streaming/channelsz?channel={_channel}");
        return (Number(page, "first_seq"), Number(page, "last_seq"));
    }

    private async Task<IEnumerable<string>> NamesAsync()
    {
        var page = await (await server.GetAsync()).GetPageAsync("/streaming/channelsz");
        return page.TryGetProperty("names", out var names) ? [.. names.EnumerateArray().Select(static name => name.GetString()!)] : [];
    }

    private async Task<IReadOnlyList<JsonElement>> SubscriptionsAsync(string options) =>
        [.. JsonElement.Parse(await RunAsync($"channel subscriptions {_channel} --json {options}".TrimEnd())).GetProperty("subscriptions").EnumerateArray()];

    private static async Task WaitAsync(Func<Task<bool>> isTrue)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (!await isTrue())
        {
            await Task.Delay(100, timeout.Token);
        }
    }

    private async Task<string> RunAsync(string command, int exitCode = 0) => await (await server.GetAsync()).AdministerAsync(command, exitCode);

    private static int Number(JsonElement owner, string name) => owner.GetProperty(name).GetInt32();

    private static string Text(JsonElement owner, string name) => owner.TryGetProperty(name, out var value) ? value.GetString()! : "-";
}
