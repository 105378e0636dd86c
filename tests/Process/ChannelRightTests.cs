using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

[Trait("Stage", "extended")]
public sealed class ChannelRightTests
{
    [Fact]
    public async Task Subscriptions_get_nothing_more_of_a_channel_that_a_reload_denies_to_their_user()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("rights.conf");
        await ConfigureAsync("other-cluster.>");
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        var (named, all) = (await client.SubscribeAsync("salary.eu"), await client.SubscribeAsync(">"));
        await client.PublishAsync("salary.eu", "before");
        await Task.WhenAll(named.TakeAndAckAsync(1), all.TakeAndAckAsync(1));

        await ReloadAsync("test-cluster.salary.>");
        await client.PublishAsync("salary.eu", "denied");
        await client.PublishAsync("news", "open");

        Assert.Equal("news", (await all.TakeAndAckAsync(1))[0].Subject);
        Assert.Null(await named.NextOrNullAsync(Timeouts.Silence));

        await ReloadAsync("other-cluster.>");
        Assert.Equal("denied", (await named.NextAsync()).Data.ToStringUtf8());

        async Task ReloadAsync(string denied)
        {
            await ConfigureAsync(denied);
            var reloaded = server.WaitForNewLogAsync("Reloaded server configuration");
            server.Reload();
            await reloaded;
        }

        Task ConfigureAsync(string denied) => File.WriteAllTextAsync(file, $$"""
            no_auth_user: shop
            authorization { users: [ { user: shop, password: s, permissions { publish { deny: "_STAN.sub.{{denied}}" } } } ] }
            bayou { wildcard_subscriptions: true }
            """, TestContext.Current.CancellationToken);
    }
}
