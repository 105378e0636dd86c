using System.Text;
using System.Text.Json;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Administration;

/// <summary>The commands for streams, consumers and clients, on another server of a cluster than that of the client, and in an account.</summary>
public sealed class LateOrdersTests
{
    private const string Settings =
        """
        accounts { APP { jetstream: enabled, users: [ { user: app, password: app } ] } }
        bayou { channels { "jobs" { max_deliveries: 1, dead_letters: failed } } }

        """;

    [Fact]
    [Trait("Stage", "long")]
    public async Task Commands_find_why_orders_are_late_and_send_the_message_again()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, static node => node with { HasNatsFile = true, More = Settings });
        await using var worker = await NatsConnection.ConnectAsync(cluster["a"].Endpoint.Port, user: "app");
        var bayou = cluster["b"].Process;
        await bayou.AdministerAsync("stream add APP/ORDERS --subjects orders.> --replicas 3 --max-age 1d");
        await bayou.AdministerAsync("stream add APP/DEAD --subjects $JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.>");
        await bayou.AdministerAsync("consumer add APP/ORDERS billing --max-pending 1 --wait 1h");
        await worker.RequestAsync("orders.new", "price: none"u8);
        await worker.RequestAsync("orders.new", "price: 2"u8);
        var failing = await PullAsync(worker);

        await bayou.WaitForPageAsync("/bayou/consumers?search=bill", static page => page.GetProperty("consumers").EnumerateArray()
            .Any(static row => (row.GetProperty("lag").GetInt32(), row.GetProperty("pending").GetInt32()) == (1, 1)));
        Assert.Matches("APP/ORDERS +billing +.*behind", await bayou.AdministerAsync("consumer list"));
        var shown = await bayou.AdministerAsync("consumer show APP/ORDERS billing");
        Assert.Contains("because max_ack_pending is 1", shown, StringComparison.Ordinal);
        Assert.Contains("price: none", shown, StringComparison.Ordinal);
        Assert.Matches(" app +APP ", shown);
        Assert.DoesNotContain("price: 2", await bayou.AdministerAsync("stream messages APP/ORDERS --text NONE"), StringComparison.Ordinal);

        worker.Publish(failing.ReplyTo, "+TERM"u8);
        await worker.RequestAsync((await PullAsync(worker)).ReplyTo, "+ACK"u8);
        await bayou.WaitForPageAsync("/bayou/messages?stream=APP/DEAD", static page => page.GetProperty("count").GetInt32() == 1);
        Assert.Contains("to orders.new in stream", await bayou.AdministerAsync("stream resend APP/DEAD 1"), StringComparison.Ordinal);
        Assert.Equal("price: none", Encoding.UTF8.GetString((await PullAsync(worker)).Payload));

        await ChangeAsync(bayou, worker);
        var client = JsonElement.Parse(await bayou.AdministerAsync("client list app --json")).GetProperty("clients")[0];
        await bayou.AdministerAsync($"client close {client.GetProperty("server_id")}:{client.GetProperty("cid")}");
        await worker.Closed.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Dead_letter_of_a_channel_goes_back_to_it()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory.File("server.conf"), Settings.Split('\n')[1], TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", directory.File("server.conf")] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats, "worker");
        var failed = await client.SubscribeAsync("failed");
        await client.SubscribeAsync("jobs", static request => request.AckWaitInSecs = 1);
        await client.PublishAsync("jobs", "hard");
        await failed.TakeAsync(1);

        Assert.Contains("1 message to channel jobs", await server.AdministerAsync("channel resend failed 1"), StringComparison.Ordinal);
        var messages = (await server.GetPageAsync("/bayou/messages?channel=jobs")).GetProperty("messages").EnumerateArray();
        Assert.Equal(["hard", "hard"], messages.Select(static message => message.GetProperty("text").GetString()));
    }

    private static async Task ChangeAsync(ServerProcess bayou, NatsConnection nats)
    {
        Assert.Contains("max_age from 24h0m0s to 2h0m0s", await bayou.AdministerAsync("stream edit APP/ORDERS --max-age 2h"), StringComparison.Ordinal);
        Assert.Matches("subjects +orders.>", await bayou.AdministerAsync("stream show APP/ORDERS"));
        await bayou.AdministerAsync("consumer pause APP/ORDERS billing 1h");
        Assert.True((await nats.AskJetStreamAsync("CONSUMER.INFO.ORDERS.billing")).GetProperty("paused").GetBoolean());
        await bayou.AdministerAsync("consumer delete APP/ORDERS billing");
        await bayou.AdministerAsync("stream purge APP/ORDERS --dry-run");
        await bayou.AdministerAsync("stream purge APP/ORDERS --keep 1");
        var state = (await nats.AskJetStreamAsync("STREAM.INFO.ORDERS")).GetProperty("state");
        Assert.Equal((1, 0), (state.GetProperty("messages").GetInt32(), state.GetProperty("consumer_count").GetInt32()));
        await bayou.AdministerAsync("stream delete APP/ORDERS");
        await bayou.AdministerAsync("stream show APP/ORDERS", exitCode: 1);
    }

    private static async Task<NatsMessage> PullAsync(NatsConnection worker)
    {
        var (inbox, message) = (UniqueName.Next("inbox"), new TaskCompletionSource<NatsMessage>(TaskCreationOptions.RunContinuationsAsynchronously));
        worker.Subscribe(inbox, one => message.TrySetResult(one));
        worker.Publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.billing", "1"u8, inbox);
        return await message.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }
}
