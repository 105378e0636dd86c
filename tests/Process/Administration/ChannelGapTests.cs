using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>A channel of which an operator has deleted single messages. Once it is a stream too, it notes such gaps in another way.</summary>
[Trait("Stage", "extended")]
public sealed class ChannelGapTests
{
    /// <summary>A new stream takes publishes while it is still being read, and each applies its limits.</summary>
    [Fact]
    public async Task A_deleted_message_pushes_no_other_out_of_a_new_limit_under_traffic()
    {
        const int Count = 30_000;
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats, "writer");
        await client.PublishAsync("orders", 1, Count);
        await client.PublishAsync("orders", new string('x', 1_000_000));
        await server.AdministerAsync($"channel delete-message orders {Count + 1}");
        var info = await nats.AskJetStreamAsync("STREAM.INFO.orders");
        var config = JsonObject.Create(info.GetProperty("config"))!;
        (config["max_bytes"], config["metadata"]!["bayou.capture"]) = (info.GetProperty("state").GetProperty("bytes").GetInt64() - 100_000, "on");

        var updating = nats.AskJetStreamAsync("STREAM.UPDATE.orders", config.ToJsonString());
        for (var sent = 0; !updating.IsCompleted && sent < 10_000; sent++)
        {
            await client.PublishAsync("orders", "x");
        }

        await updating;
        Assert.Equal(1, (await nats.AskJetStreamAsync("STREAM.INFO.orders")).GetProperty("state").GetProperty("first_seq").GetInt32());
    }

    [Theory, InlineData(0), InlineData(2), InlineData(4), InlineData(null)]
    public async Task Deleted_messages_are_neither_counted_nor_kept_nor_the_newest(int? deletedBeforeStream)
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-js"] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats, "reader");
        await (await client.SubscribeAsync("orders", static request => request.DurableName = "work")).CloseAsync();
        await client.PublishAsync("orders", 1, 9);
        List<string> commands = [.. ((int[])[8, 2, 9, 6]).Select(static sequence => $"channel delete-message orders {sequence}")];
        if (deletedBeforeStream is { } place)
        {
            // A limit that holds exactly the messages that are left.
            var limit = $" --max-msgs {9 - place}";
            commands.Insert(place, """stream edit orders --set metadata={"bayou.capture":"on"} --set deny_purge=false""" + limit);
        }

        foreach (var command in commands)
        {
            await server.AdministerAsync(command);
        }

        Assert.Equal(5, JsonElement.Parse(await server.AdministerAsync("channel list --json")).GetProperty("channels")[0].GetProperty("messages").GetInt32());
        Assert.Equal(5, (await nats.AskJetStreamAsync("STREAM.INFO.orders")).GetProperty("state").GetProperty("messages").GetInt32());
        Assert.Equal(deletedBeforeStream > 0, (await server.GetPageAsync("/bayou/cluster")).GetProperty("level").GetInt32() == 5);
        await ExpectAsync("channel delete orders --dry-run", "with 5 messages");
        await ExpectAsync("channel move-durable orders work --to newest", "goes on with message 7");
        Assert.Equal("457", await ShowAsync(3));
        Assert.Equal((7, 3), (await GetAsync("""{"last_by_subj":"orders"}"""), await GetAsync("""{"seq":2,"next_by_subj":"orders"}""")));
        Assert.Equal((5, 1), (await CountPendingAsync("all"), await CountPendingAsync("last")));
        Assert.Contains("messages: 5,", await server.AdministerAsync($"backup {directory.File("all.backup")}"), StringComparison.Ordinal);

        await ExpectAsync("channel purge orders --keep 5", "no such messages");
        await ExpectAsync("channel purge orders --keep 4", "1 message of");
        Assert.Equal("3457", await ShowAsync(10));
        await server.AdministerAsync($"{(deletedBeforeStream is null ? "channel" : "stream")} purge orders --keep 2");
        Assert.Equal("57", await ShowAsync(10));

        await server.AdministerAsync("channel delete-message orders 7");
        await server.AdministerAsync("channel delete-message orders 5");
        Assert.Equal((0, "Channel orders is empty.\n"), await Programs.TryAsync(Show(10)));
        Assert.Null(await GetAsync("""{"last_by_subj":"orders"}"""));
        await server.AdministerAsync("channel purge orders");
        Assert.Null(await GetAsync("""{"last_by_subj":"orders"}"""));

        async Task<int?> GetAsync(string query) =>
            JsonElement.Parse((await nats.RequestAsync("$JS.API.STREAM.MSG.GET.orders", Encoding.UTF8.GetBytes(query))).Payload)
                .TryGetProperty("message", out var message) ? message.GetProperty("seq").GetInt32() : null;

        async Task<int> CountPendingAsync(string policy) => (await nats.AskJetStreamAsync($"CONSUMER.CREATE.orders.{policy}", $$$"""
            {"stream_name":"orders","config":{"durable_name":"{{{policy}}}","deliver_policy":"{{{policy}}}","filter_subject":"orders"}}
            """)).GetProperty("num_pending").GetInt32();

        async Task ExpectAsync(string command, string text) => Assert.Contains(text, await server.AdministerAsync(command), StringComparison.Ordinal);

        string[] Show(int last) => [ServerProgram.Path, "channel", "show", "orders", "--last", $"{last}", "-s", $"127.0.0.1:{server.Port}"];

        // Each payload is its sequence.
        async Task<string> ShowAsync(int last) =>
            string.Concat((await Programs.RunAsync(Show(last))).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line[^1]));
    }
}
