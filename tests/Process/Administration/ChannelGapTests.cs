using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.ProcessTests.Tracing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>A channel of which an operator has deleted single messages. Once it is a stream too, it notes such gaps in another way.</summary>
[Trait("Stage", "extended")]
public sealed class ChannelGapTests : ChannelTests
{
    private const string Capture = """--set metadata={"bayou.capture":"on"}""";

    /// <summary>A new stream takes publishes while it is still being read, and each applies its limits.</summary>
    [Fact]
    public async Task A_deleted_message_pushes_no_other_out_of_a_new_limit_under_traffic()
    {
        const int Count = 30_000;
        var client = await StanClient.ConnectAsync(Nats, "writer");
        await client.PublishAsync("orders", 1, Count);
        await client.PublishAsync("orders", new string('x', 1_000_000));
        await Server.AdministerAsync($"channel delete-message orders {Count + 1}");
        var info = await Nats.AskJetStreamAsync("STREAM.INFO.orders");
        var config = JsonObject.Create(info.GetProperty("config"))!;
        (config["max_bytes"], config["metadata"]!["bayou.capture"]) = (info.GetProperty("state").GetProperty("bytes").GetInt64() - 100_000, "on");

        var updating = Nats.AskJetStreamAsync("STREAM.UPDATE.orders", config.ToJsonString());
        for (var sent = 0; !updating.IsCompleted && sent < 10_000; sent++)
        {
            await client.PublishAsync("orders", "x");
        }

        await updating;
        Assert.Equal(1, (await Nats.AskJetStreamAsync("STREAM.INFO.orders")).GetProperty("state").GetProperty("first_seq").GetInt32());
    }

    [Fact]
    public async Task Deletions_that_meet_the_change_to_a_stream_all_leave_its_limits()
    {
        const int Count = 300, Operators = 8;
        var client = await StanClient.ConnectAsync(Nats, "writer");
        foreach (var channel in Enumerable.Range(0, 40).Select(static round => $"c{round}"))
        {
            await client.PublishAsync(channel, 1, Count);
            await DeleteAsync(channel, Count);
            var (next, capturing) = (Count, CaptureAsync(channel));
            await Task.WhenAll(Enumerable.Range(0, Operators).Select(async _ =>
            {
                while (!capturing.IsCompleted && Volatile.Read(ref next) > 2 * Operators)
                {
                    await DeleteAsync(channel, Interlocked.Decrement(ref next));
                }
            }));
            await capturing;
            Assert.Equal(Count + 1 - next, (await Nats.AskJetStreamAsync($"STREAM.INFO.{channel}")).GetProperty("state").GetProperty("num_deleted").GetInt32());
        }
    }

    [Fact]
    public async Task Figures_and_warnings_leave_deleted_messages_out()
    {
        var client = await StanClient.ConnectAsync(Nats, "reader");
        await (await client.SubscribeAsync("orders", static request => request.DurableName = "work")).CloseAsync();
        await client.PublishAsync("orders", 1, 6);
        await DeleteAsync("orders", 3);

        var listed = JsonElement.Parse(await Server.AdministerAsync("channel subscriptions --json"));
        Assert.Equal(5, listed.GetProperty("subscriptions")[0].GetProperty("lag").GetInt32());
        Assert.Contains("up to", await Server.AdministerAsync($"stream edit orders {Capture} --max-bytes 100 --dry-run"), StringComparison.Ordinal);
        var answer = await CaptureAsync("orders", retention: "interest");
        Assert.Equal(1, answer.GetProperty("state").GetProperty("num_deleted").GetInt32());
    }

    [Fact]
    public async Task The_answer_to_the_change_counts_deleted_messages_on_a_slow_disk_too()
    {
        await (await StanClient.ConnectAsync(Nats, "writer")).PublishAsync("orders", 1, 3);
        await DeleteAsync("orders", 2);
        using var tracer = await Strace.DelaySyncsAsync(Server.ProcessId, milliseconds: 50);
        try
        {
            Assert.Equal(1, (await CaptureAsync("orders")).GetProperty("state").GetProperty("num_deleted").GetInt32());
        }
        finally
        {
            tracer.Kill();
        }
    }

    [Fact]
    public async Task The_limit_on_gaps_refuses_only_a_further_gap_of_a_channel()
    {
        const int Gaps = 10_000;
        await (await StanClient.ConnectAsync(Nats, "writer")).PublishAsync("orders", 1, (2 * Gaps) + 9);
        await Parallel.ForAsync(1, Gaps + 1, async (gap, _) => await DeleteAsync("orders", 2 * gap));

        await Server.AdministerAsync($"channel delete-message orders {(2 * Gaps) + 5}", exitCode: 1);
        await DeleteAsync("orders", (2 * Gaps) + 1);
        await CaptureAsync("orders");
        await DeleteAsync("orders", (2 * Gaps) + 5);
    }

    [Fact]
    public async Task Commands_for_channels_remove_nothing_that_a_stream_protects()
    {
        await (await StanClient.ConnectAsync(Nats, "writer")).PublishAsync("orders", 1, 3);
        await CaptureAsync("orders");
        await DeleteAsync("orders", 2);
        await Server.AdministerAsync("stream edit orders --set sealed=true");
        await Nats.AskJetStreamAsync("STREAM.CREATE.AUDIT", """{"name":"AUDIT","deny_delete":true,"deny_purge":true}""");
        await Nats.RequestAsync("AUDIT", []);

        foreach (var (command, reason) in ((string, string)[])[
            ("purge orders", "is sealed"), ("delete-message orders 1", "is sealed"),
            ("purge *AUDIT", "has deny_purge"), ("delete-message *AUDIT 1", "has deny_delete")])
        {
            Assert.Contains(reason, await Server.AdministerAsync($"channel {command}", exitCode: 1), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_stream_that_began_as_a_channel_still_counts_as_such_after_a_restore()
    {
        await (await StanClient.ConnectAsync(Nats, "writer")).PublishAsync("orders", 1, 2);
        var created = (await CaptureAsync("orders")).GetProperty("created").GetString();

        await (await Streams.SaveAsync("orders"))();
        await DeleteAsync("orders", 1);
        Assert.Equal(created, (await Nats.AskJetStreamAsync("STREAM.INFO.orders")).GetProperty("created").GetString());
    }

    [Theory, InlineData(0), InlineData(2), InlineData(4), InlineData(null)]
    public async Task Deleted_messages_are_neither_counted_nor_kept_nor_the_newest(int? deletedBeforeStream)
    {
        var client = await StanClient.ConnectAsync(Nats, "reader");
        await (await client.SubscribeAsync("orders", static request => request.DurableName = "work")).CloseAsync();
        await client.PublishAsync("orders", 1, 9);
        List<string> commands = [.. ((int[])[8, 2, 9, 6]).Select(static sequence => $"channel delete-message orders {sequence}")];
        if (deletedBeforeStream is { } place)
        {
            // A limit that holds exactly the messages that are left.
            var limit = $" --max-msgs {9 - place}";
            commands.Insert(place, $"stream edit orders {Capture} --set deny_purge=false{limit}");
        }

        foreach (var command in commands)
        {
            await Server.AdministerAsync(command);
        }

        Assert.Equal(5, JsonElement.Parse(await Server.AdministerAsync("channel list --json")).GetProperty("channels")[0].GetProperty("messages").GetInt32());
        Assert.Equal(5, (await Nats.AskJetStreamAsync("STREAM.INFO.orders")).GetProperty("state").GetProperty("messages").GetInt32());
        Assert.Equal(deletedBeforeStream > 0, (await Server.GetPageAsync("/bayou/cluster")).GetProperty("level").GetInt32() == 5);
        await ExpectAsync("channel delete orders --dry-run", "with 5 messages");
        await ExpectAsync("channel move-durable orders work --to newest", "goes on with message 7");
        Assert.Equal("457", await ShowAsync(3));
        Assert.Equal((7, 3), (await GetAsync("""{"last_by_subj":"orders"}"""), await GetAsync("""{"seq":2,"next_by_subj":"orders"}""")));
        Assert.Equal((5, 1), (await CountPendingAsync("all"), await CountPendingAsync("last")));
        Assert.Contains("messages: 5,", await Server.AdministerAsync($"backup {Folder.File("all.backup")}"), StringComparison.Ordinal);

        await ExpectAsync("channel purge orders --keep 5", "no such messages");
        await ExpectAsync("channel purge orders --keep 4", "1 message of");
        Assert.Equal("3457", await ShowAsync(10));
        await Server.AdministerAsync($"{(deletedBeforeStream is null ? "channel" : "stream")} purge orders --keep 2");
        Assert.Equal("57", await ShowAsync(10));

        await Server.AdministerAsync("channel delete-message orders 7");
        await Server.AdministerAsync("channel delete-message orders 5");
        Assert.Equal((0, "Channel orders is empty.\n"), await Programs.TryAsync(Show(10)));
        Assert.Null(await GetAsync("""{"last_by_subj":"orders"}"""));
        await Server.AdministerAsync("channel purge orders");
        Assert.Null(await GetAsync("""{"last_by_subj":"orders"}"""));

        async Task<int?> GetAsync(string query) =>
            JsonElement.Parse((await Nats.RequestAsync("$JS.API.STREAM.MSG.GET.orders", Encoding.UTF8.GetBytes(query))).Payload)
                .TryGetProperty("message", out var message) ? message.GetProperty("seq").GetInt32() : null;

        async Task<int> CountPendingAsync(string policy) => (await Nats.AskJetStreamAsync($"CONSUMER.CREATE.orders.{policy}", $$$"""
            {"stream_name":"orders","config":{"durable_name":"{{{policy}}}","deliver_policy":"{{{policy}}}","filter_subject":"orders"}}
            """)).GetProperty("num_pending").GetInt32();

        async Task ExpectAsync(string command, string text) => Assert.Contains(text, await Server.AdministerAsync(command), StringComparison.Ordinal);

        string[] Show(int last) => [ServerProgram.Path, "channel", "show", "orders", "--last", $"{last}", "-s", $"127.0.0.1:{Server.Port}"];

        // Each payload is its sequence.
        async Task<string> ShowAsync(int last) =>
            string.Concat((await Programs.RunAsync(Show(last))).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line[^1]));
    }
}
