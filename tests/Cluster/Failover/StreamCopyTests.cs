using System.Text;
using System.Text.Json;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>Mirrors, sources and republishing while leaders change.</summary>
[Collection(ThreeNodes.Collection)]
public sealed class StreamCopyTests(ThreeNodes nodes)
{
    private readonly string _origin = UniqueName.Next("origin");
    private readonly string _copy = UniqueName.Next("copy");

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Mirror_answers_direct_gets_while_the_server_of_its_origin_is_down_and_after_the_origin_is_deleted()
    {
        var cluster = await nodes.GetAsync();
        await using var first = await ServerCluster.ConnectAsync(cluster.Nodes);
        var origin = await AskAsync(first, "CREATE." + _origin, new { name = _origin, allow_direct = true });
        await AskAsync(first, "CREATE." + _copy, new { name = _copy, num_replicas = 3, mirror = new { name = _origin } });
        await first.RequestAsync(_origin, "value"u8);
        await UntilAsync(first, lastSequence: 1);

        await cluster[origin.GetProperty("cluster").GetProperty("leader").GetString()!].KillAsync();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Running);
        await UntilAsync(connection, lastSequence: 1);
        await ExpectMirrorAsync();

        await cluster.RestoreAsync();
        await AskAsync(connection, "DELETE." + _origin);
        await ExpectMirrorAsync();
        await AskAsync(connection, "DELETE." + _copy);

        async Task ExpectMirrorAsync()
        {
            var answer = await connection.RequestAsync($"$JS.API.DIRECT.GET.{_origin}.{_origin}", []);
            Assert.Contains($"Nats-Stream: {_copy}", answer.Headers, StringComparison.Ordinal);
            Assert.Equal("value", answer.Text);
        }
    }

    [Fact]
    public async Task Each_message_is_republished_once_through_edits_and_new_leaders()
    {
        const int Rounds = 6, Burst = 100;
        await using var connection = await ServerCluster.ConnectAsync((await nodes.GetAsync()).Nodes);
        var (heard, acks) = (connection.Subscribe(_copy), connection.Subscribe(UniqueName.Inbox()));
        await AskAsync(connection, "CREATE." + _origin, SettingsOf(round: 0));
        var numbers = new List<int>();
        for (var round = 1; round <= Rounds; round++)
        {
            var isEdit = round % 2 == 0;
            var change = isEdit ? AskAsync(connection, "UPDATE." + _origin, SettingsOf(round)) : AskAsync(connection, "LEADER.STEPDOWN." + _origin);
            var count = 0;
            do
            {
                for (var i = 0; i < Burst; i++)
                {
                    connection.Publish(_origin, Encoding.ASCII.GetBytes($"{numbers.Count + count++}"), acks.Subject);
                }

                for (var i = 0; i < Burst; i++)
                {
                    Assert.DoesNotContain("error", (await acks.NextAsync()).Text, StringComparison.Ordinal);
                }
            }
            while (!change.IsCompleted);

            await change;
            var news = new List<int>();
            while (news.Count < count)
            {
                news.Add(JsonElement.Parse((await heard.NextAsync()).Payload).GetInt32());
            }

            // The messages of two leaders reach a subscriber by different routes.
            numbers.AddRange(isEdit ? news : news.Order());
        }

        Assert.Equal(Enumerable.Range(0, numbers.Count), numbers);
        await AskAsync(connection, "DELETE." + _origin);
        Assert.Null(heard.TakeOrNull());

        object SettingsOf(int round) => new { name = _origin, num_replicas = 3, max_msgs = 1 + round, republish = new { src = _origin, dest = _copy } };
    }

    [Fact]
    public async Task Source_sets_large_messages_aside_and_drops_ids_that_an_earlier_leader_has_seen()
    {
        await using var connection = await ServerCluster.ConnectAsync((await nodes.GetAsync()).Nodes);
        var (other, advisories) = (UniqueName.Next("origin"), connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.MSG_SET_ASIDE.{_copy}"));
        var sources = new[] { new { name = _origin }, new { name = other } };
        await AskAsync(connection, "CREATE." + _copy, new { name = _copy, num_replicas = 3, max_msg_size = 50, duplicate_window = 120_000_000_000, sources });
        await AskAsync(connection, "CREATE." + _origin, new { name = _origin, num_replicas = 3 });
        await AskAsync(connection, "CREATE." + other, new { name = other });
        await connection.RequestAsync(_origin, new byte[51]);
        connection.Send(Operations.PublishWithHeaders(_origin, "NATS/1.0\r\nNats-Msg-Id: 1\r\n\r\n", "first"u8));
        Assert.Equal(1, JsonElement.Parse((await advisories.NextAsync()).Payload).GetProperty("stream_seq").GetInt32());
        await UntilAsync(connection, lastSequence: 1);

        await AskAsync(connection, "LEADER.STEPDOWN." + _copy);
        connection.Send(Operations.PublishWithHeaders(other, "NATS/1.0\r\nNats-Msg-Id: 1\r\n\r\n", "again"u8));
        await connection.RequestAsync(other, "last"u8);
        await UntilAsync(connection, lastSequence: 2);
        var second = await AskAsync(connection, "MSG.GET." + _copy, new { seq = 2 });
        Assert.Equal("last"u8, second.GetProperty("message").GetProperty("data").GetBytesFromBase64());
        foreach (var name in (string[])[_copy, _origin, other])
        {
            await AskAsync(connection, "DELETE." + name);
        }
    }

    private static async Task<JsonElement> AskAsync(NatsConnection connection, string subject, object? request = null)
    {
        using var answer = await StreamApi.AskAsync(connection, "STREAM." + subject, request);
        return answer.RootElement.Clone();
    }

    private async Task UntilAsync(NatsConnection connection, int lastSequence)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await AskAsync(connection, "INFO." + _copy)).GetProperty("state").GetProperty("last_seq").GetInt32() < lastSequence)
        {
            await Task.Delay(20, timeout.Token);
        }
    }
}
