using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>A region without JetStream beside one that has it, where one of the two is a nats-server.</summary>
[Trait("Stage", "extended")]
public sealed class BorrowingTests : Sites
{
    private const string Accounts = """
        accounts {
          A { jetstream: enabled, users: [ { user: a, password: a } ] }
          B { jetstream: enabled, users: [ { user: b, password: b } ] }
        }

        """;

    [Theory, InlineData("nn", 'B'), InlineData("B", 'n')]
    public async Task A_region_without_JetStream_uses_that_of_the_other_kind_of_server(string kinds, char kind)
    {
        var (homes, edge) = (Add(kinds, "home"), Add(kind, "edge"));
        await Task.WhenAll([
            .. homes.Select(home => home.StartAsync(
                home.JetStream(domain: null) + (home.IsBayou ? "" : home.Cluster(home.Name, [home])) + home.Region(homes) + Accounts)),
            edge.StartAsync(edge.Region(homes) + Accounts)]);
        var (client, stranger) = (await edge.ConnectAsync("a"), await edge.ConnectAsync("b"));

        await Site.AskAsync(client, "$JS.API.STREAM.CREATE.KV_JOBS", """{"name":"KV_JOBS","subjects":["$KV.JOBS.>"],"placement":{"cluster":"home0"}}""");
        await Site.AskAsync(
            client, "$JS.API.CONSUMER.DURABLE.CREATE.KV_JOBS.c", """{"stream_name":"KV_JOBS","config":{"durable_name":"c","ack_policy":"explicit"}}""");
        var (inbox, atHome) = (client.Subscribe(UniqueName.Inbox()), await homes[0].ConnectAsync("a"));
        await Task.WhenAll(Site.SettleAsync(client, atHome), Site.SettleAsync(atHome, client));
        await client.RequestAsync("$KV.JOBS.key", "value"u8);
        client.Publish("$JS.API.CONSUMER.MSG.NEXT.KV_JOBS.c", "1"u8, inbox.Subject);
        var delivery = await inbox.NextAsync();
        Assert.Equal("value", delivery.Text);
        Assert.False((await client.RequestAsync(delivery.ReplyTo, "+ACK"u8)).IsNoResponders);

        client.Publish("$JS.API.CONSUMER.INFO.KV_JOBS.c", [], inbox.Subject);
        Assert.Contains("\"num_ack_pending\":0", (await inbox.NextAsync()).Text, StringComparison.Ordinal);
        Assert.Null(await inbox.NextOrNullAsync(Timeouts.Silence));
        Assert.Equal(0, (await Site.AskAsync(stranger, "$JS.API.STREAM.NAMES")).GetProperty("total").GetInt32());
    }
}
