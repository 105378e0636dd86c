using System.Net.Http.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>Dead letters and order by key, together with backups, limits and push consumers.</summary>
public sealed class DeadLetterTests(DeadLetterTests.Server server) : IClassFixture<DeadLetterTests.Server>
{
    private readonly string _name = UniqueName.Next("S");

    private string Letters => $"{_name}_DEAD";

    [Fact]
    public async Task Work_queue_and_its_letters_are_restored_after_a_letter_was_sent_again()
    {
        await using var client = await BeginAsync("\"retention\":\"workqueue\",");
        await FailAsync(client, "a", "b");
        await client.ExpectAsync(_name, "");
        Assert.Contains("Sent 2 dead letters", await ResendAsync(), StringComparison.Ordinal);
        await client.Connection.RequestAsync((await client.PullAsync(_name)).ReplyTo, "+ACK"u8);
        await client.ExpectAsync(_name, "b");

        foreach (var stream in (string[])[_name, Letters])
        {
            await (await client.SaveAsync(stream))();
        }

        await client.ExpectAsync(_name, "b");
    }

    [Fact]
    public async Task Letter_stays_behind_a_newer_message_of_its_subject_but_not_behind_the_copy_of_another()
    {
        await using var client = await BeginAsync();
        await FailAsync(client, "a", "a", "b");
        await client.Connection.AskJetStreamAsync($"STREAM.PURGE.{_name}");
        await client.PublishAsync($"{_name}.b", "newer");

        Assert.Matches("Dead letter 3 stays.* The 2 before it are done", await ResendAsync());

        await client.ExpectAsync(_name, "newer a a");
        await client.ExpectAsync(Letters, "a a b");
        for (var left = 3; left > 0; left--)
        {
            await client.Connection.RequestAsync((await client.PullAsync(_name)).ReplyTo, "+ACK"u8);
        }

        await client.ExpectAsync(Letters, "b");
    }

    /// <summary>Checkpoints keep the ids of the other letters only from that level on.</summary>
    [Fact]
    public async Task Letter_that_is_sent_again_raises_the_format_level_although_it_cannot_be_deleted()
    {
        await using var untouched = new Server();
        var own = new DeadLetterTests(untouched);
        await using var client = await own.BeginAsync(letterSettings: "\"deny_delete\":true,");
        await own.FailAsync(client, "a");
        var raised = (await untouched.GetAsync()).WaitForNewLogAsync("format level 5");

        Assert.Contains("Sent ", await own.ResendAsync(1), StringComparison.Ordinal);

        await raised;
    }

    [Theory]
    [InlineData("wait", "a")]
    [InlineData("continue", "")]
    public async Task Job_whose_key_waits_gets_its_letter_in_a_new_stream_when_the_old_one_is_deleted(string choice, string jobs)
    {
        await using var client = await BeginAsync("\"retention\":\"workqueue\",");
        await OrderAsync(client, Letters, "wait");
        await ParkAsync(client);
        await client.Connection.AskJetStreamAsync($"STREAM.DELETE.{Letters}");
        await client.CreateAsync($"{Letters}2");

        await OrderAsync(client, $"{Letters}2", choice);

        await client.ExpectAsync($"{Letters}2", "a");
        await client.ExpectAsync(_name, jobs);
    }

    [Fact]
    public async Task Metadata_that_an_update_left_out_can_be_put_back_while_a_key_waits()
    {
        await using var client = await BeginAsync("\"retention\":\"workqueue\",");
        await OrderAsync(client, Letters, "wait");
        await ParkAsync(client);
        await client.PutConsumerAsync(_name, "");

        await OrderAsync(client, Letters, "wait");

        Assert.Contains("Sent 1 dead letter", await ResendAsync(), StringComparison.Ordinal);
        await client.Connection.RequestAsync((await client.PullAsync(_name)).ReplyTo, "+ACK"u8);
        await client.ExpectAsync(Letters, "");
    }

    [Fact]
    public async Task Refusal_is_announced_and_the_job_stays_until_its_letter_has_room()
    {
        await using var client = await BeginAsync("\"retention\":\"workqueue\",", "\"max_msgs\":1,\"discard\":\"new\",");
        var advisories = client.Connection.Subscribe($"$JS.EVENT.ADVISORY.CONSUMER.DEAD_LETTER_REFUSED.{_name}.c");
        await FailAsync(client, "a");
        await client.PublishAsync($"{_name}.b", "b");
        await client.Connection.RequestAsync((await client.PullAsync(_name)).ReplyTo, "+TERM"u8);

        Assert.Contains("maximum messages exceeded", (await advisories.NextAsync()).Text, StringComparison.Ordinal);
        await client.ExpectAsync(_name, "b");
        await client.Connection.AskJetStreamAsync($"STREAM.PURGE.{Letters}");
        await client.ExpectAsync(Letters, "b");
        await client.ExpectAsync(_name, "");
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Id_of_a_letter_and_the_same_id_of_a_publisher_are_no_duplicates()
    {
        await using var client = await BeginAsync();
        await FailAsync(client, "a");
        var id = (await client.ReadAsync(Letters))[0].Headers.Split("\r\n").Single(static line => line.StartsWith("Nats-Msg-Id", StringComparison.Ordinal));
        Assert.EndsWith(".1", id, StringComparison.Ordinal);
        await client.PublishAsync($"{Letters}.own", "own", $"NATS/1.0\r\n{id}\r\n\r\n");

        await FailAsync(client, "b");

        await client.ExpectAsync(Letters, "a own b");
    }

    [Fact]
    public async Task Members_of_a_queue_group_are_pushed_one_message_of_each_key_at_a_time()
    {
        await using var client = await StreamClient.ConnectAsync(await server.GetAsync());
        await client.CreateAsync(_name);
        foreach (var text in (string[])["a1", "a2", "b1", "b2", "c1"])
        {
            await client.PublishAsync($"{_name}.{text[0]}", text);
        }

        var inbox = UniqueName.Inbox();
        NatsSubscription[] members = [client.Connection.Subscribe(inbox, queue: "q"), client.Connection.Subscribe(inbox, queue: "q")];
        await client.PutConsumerAsync(_name, $$""" "deliver_subject":"{{inbox}}","deliver_group":"q","metadata":{"bayou.order_by":"subject"}, """);

        var first = await TakeAsync(3);
        Assert.Equal(["a1", "b1", "c1"], first.Select(static message => message.Text));
        await client.Connection.RequestAsync(first[1].ReplyTo, "+ACK"u8);
        Assert.Equal("b2", Assert.Single(await TakeAsync(1)).Text);
        await client.Connection.RequestAsync(first[0].ReplyTo, "-NAK"u8);
        Assert.Equal("a1", Assert.Single(await TakeAsync(1)).Text);

        async Task<List<NatsMessage>> TakeAsync(int count)
        {
            List<NatsMessage> taken = [];
            await UntilAsync(
                () =>
                {
                    taken.AddRange(members.Select(static member => member.TakeOrNull()).OfType<NatsMessage>());
                    return Task.FromResult(taken.Count);
                },
                found => found >= count);
            return [.. taken.OrderBy(static message => message.Text, StringComparer.Ordinal)];
        }
    }

    [Fact]
    public async Task Message_that_is_given_up_without_a_letter_is_pending_in_the_list_as_little_as_in_the_info()
    {
        var running = await server.GetAsync();
        await using var client = await StreamClient.ConnectAsync(running);
        await client.CreateAsync(_name);
        await client.PutConsumerAsync(_name, "\"max_deliver\":1,");
        await client.PublishAsync($"{_name}.a", "a");
        await client.Connection.RequestAsync((await client.PullAsync(_name)).ReplyTo, "-NAK"u8);
        Assert.Equal(0, (await client.Connection.AskJetStreamAsync($"CONSUMER.INFO.{_name}.c")).GetProperty("num_ack_pending").GetInt32());

        // The list may come from a count that was taken between the delivery and the nak.
        await UntilAsync(
            () => running.GetPageAsync($"/bayou/consumers?stream={_name}"),
            static page => page.GetProperty("consumers").EnumerateArray().Any(static row =>
                (row.GetProperty("last_sent").GetInt32(), row.GetProperty("pending").GetInt32(), row.GetProperty("state").GetString()) == (1, 0, "current")));
    }

    private async Task<StreamClient> BeginAsync(string settings = "", string letterSettings = "")
    {
        var client = await StreamClient.ConnectAsync(await server.GetAsync());
        await client.CreateAsync(_name, settings);
        await client.CreateAsync(Letters, letterSettings);
        await client.PutConsumerAsync(_name, $$""" "metadata":{"bayou.dead_letters":"{{Letters}}"}, """);
        return client;
    }

    /// <summary>Publishes a message for each key, terminates it, and waits for its letter.</summary>
    private async Task FailAsync(StreamClient client, params string[] keys)
    {
        foreach (var key in keys)
        {
            var before = await CountAsync(client, Letters);
            await client.PublishAsync($"{_name}.{key}", key);
            await client.Connection.RequestAsync((await client.PullAsync(_name)).ReplyTo, "+TERM"u8);
            await UntilAsync(() => CountAsync(client, Letters), count => count > before);
        }
    }

    private async Task OrderAsync(StreamClient client, string letters, string choice) => await client.PutConsumerAsync(
        _name, $$""" "metadata":{"bayou.order_by":"subject","bayou.dead_letters":"{{letters}}","bayou.on_dead_letter":"{{choice}}"}, """);

    /// <summary>Gives a job up, and waits until its consumer knows of the letter.</summary>
    private async Task ParkAsync(StreamClient client)
    {
        await FailAsync(client, "a");
        await UntilAsync(
            () => client.Connection.AskJetStreamAsync($"CONSUMER.INFO.{_name}.c"),
            static info => info.GetProperty("dead_letters").GetProperty("num_unstored").GetInt32() == 0);
    }

    private async Task<string> ResendAsync(params ulong[] sequences)
    {
        using var http = new HttpClient { BaseAddress = (await server.GetAsync()).Monitoring };
        using var answer = await http.PostAsJsonAsync("/bayou/dead_letters/resend", new { stream = _name, consumer = "c", all = sequences is [], sequences });
        return await answer.Content.ReadAsStringAsync();
    }

    public sealed class Server : RunningServer
    {
        protected override string Configuration => "jetstream {}";
    }
}
