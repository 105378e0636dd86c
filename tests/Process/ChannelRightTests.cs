using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.ProcessTests;

[Trait("Stage", "extended")]
public sealed class ChannelRightTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Session_at_a_standby_ends_when_its_user_loses_a_channel_and_others_go_on(bool isWildcard)
    {
        using var directory = new TemporaryDirectory();
        var (file, routes) = (directory.File("rights.conf"), $"nats://127.0.0.1:{FreePort.Find()}");
        await ConfigureAsync("other-cluster.>");
        await using var active = await ServerProcess.StartAsync(Launch("-cluster", routes));
        await using var standby = ServerProcess.Begin(Launch("-cluster", $"nats://127.0.0.1:{FreePort.Find()}", "-routes", routes));
        await standby.WaitForLogAsync("Standby of group pair");
        await using var connection = await NatsConnection.ConnectAsync(standby.Port);
        await Eventually.HoldsAsync(async () => !(await connection.RequestAsync(StanClient.Discover, [])).IsNoResponders);
        var (clerk, reader) = (await StanClient.ConnectAsync(connection), await StanClient.ConnectAsync(connection));
        var (salaries, news) = (await clerk.SubscribeAsync(isWildcard ? ">" : "salary.eu"), await reader.SubscribeAsync("news"));
        await reader.PublishAsync("salary.eu", "before");
        await salaries.TakeAndAckAsync(1);
        var late = await StanClient.ConnectAsync(connection);

        await ConfigureAsync("test-cluster.salary.>");
        active.Reload();
        await active.WaitForLogAsync($"[Client:{clerk.Id}] Closed, since user shop may no longer subscribe");

        // The standby still has the former rights, as any server has for a request that is on its way during the reload.
        await late.SubscribeAsync(isWildcard ? ">" : "salary.eu");
        await reader.PublishAsync("salary.eu", "denied");
        await reader.PublishAsync("news", "open");

        await news.TakeAndAckAsync(1);
        Assert.Null(await salaries.NextOrNullAsync(Timeouts.Silence));
        Assert.NotEmpty((await clerk.PingAsync()).Payload);
        await active.WaitForLogAsync($"[Client:{late.Id}] Closed, since user shop may no longer subscribe");

        ServerLaunch Launch(params string[] flags) =>
            new() { Directory = directory.File("data"), Flags = ["-c", file, "-ft_group", "pair", "-cluster_name", "pair", .. flags] };

        Task ConfigureAsync(string denied) => File.WriteAllTextAsync(file, $$"""
            no_auth_user: shop
            authorization { users: [ { user: shop, password: s, permissions { publish { deny: "_STAN.sub.{{denied}}" } } } ] }
            bayou { wildcard_subscriptions: true }
            """, TestContext.Current.CancellationToken);
    }

    /// <summary>One user loses all channels, one is of an importing account, and one has left the channel in time.</summary>
    [Fact]
    public async Task Sessions_end_by_the_channels_that_they_have_now_whichever_rule_takes_those_away()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("rights.conf");
        await ConfigureAsync("other-cluster");
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });
        await using var first = await NatsConnection.ConnectAsync(server.Port, user: "careful");
        await using var second = await NatsConnection.ConnectAsync(server.Port, user: "publisher");
        await using var third = await NatsConnection.ConnectAsync(server.Port, user: "importer");
        var careful = await StanClient.ConnectAsync(first, "a-careful");
        Assert.Empty(await (await careful.SubscribeAsync("orders", static request => request.DurableName = "d")).CloseAsync());
        var news = await careful.SubscribeAsync("news");
        await (await StanClient.ConnectAsync(second, "publisher")).SubscribeAsync("orders");
        await (await StanClient.ConnectAsync(third, "importer")).SubscribeAsync("orders");

        await ConfigureAsync("test-cluster");
        server.Reload();

        await server.WaitForLogAsync("user publisher may no longer subscribe to orders");
        await server.WaitForLogAsync("user importer may no longer subscribe to orders");
        await careful.PublishAsync("news", "open");
        await news.TakeAndAckAsync(1);

        Task ConfigureAsync(string cluster) => File.WriteAllTextAsync(file, $$"""
            ORDERS { publish { deny: "_STAN.sub.{{cluster}}.orders" } }
            accounts {
              STAN {
                users: [
                  { user: careful, password: careful, permissions: $ORDERS }
                  { user: publisher, password: publisher, permissions { publish { deny: "_STAN.sub.{{cluster}}" } } }
                ]
                exports: [ { service: "_STAN.>" } ]
              }
              APP {
                users: [ { user: importer, password: importer, permissions: $ORDERS } ]
                imports: [ { service: { account: STAN, subject: "_STAN.>" } } ]
              }
            }
            """, TestContext.Current.CancellationToken);
    }

    /// <summary>Each user may log in as a leaf, unless the configuration says otherwise.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Leaf_has_the_channels_of_the_user_that_it_logs_in_as(bool isAtStandby)
    {
        using var directory = new TemporaryDirectory();
        var (file, routes, leaves) = (directory.File("rights.conf"), $"nats://127.0.0.1:{FreePort.Find()}", FreePort.Find());
        await File.WriteAllTextAsync(file, """
            authorization {
              users: [ { user: boss, password: boss }, { user: shop, password: shop, permissions { publish { deny: "_STAN.sub.test-cluster.secret" } } } ]
            }
            """, TestContext.Current.CancellationToken);
        await using var active = await ServerProcess.StartAsync(await LaunchAsync("active", !isAtStandby, "-cluster", routes));
        await using var standby = isAtStandby
            ? ServerProcess.Begin(await LaunchAsync("standby", takesLeaves: true, "-cluster", $"nats://127.0.0.1:{FreePort.Find()}", "-routes", routes))
            : null;
        await File.WriteAllTextAsync(directory.File("leaf.conf"), $$"""
            leafnodes { remotes: [ { url: "nats://shop:shop@127.0.0.1:{{leaves}}" } ] }
            streaming { cluster_id: shop }
            """, TestContext.Current.CancellationToken);
        await using var leaf = await ServerProcess.StartAsync(new() { Directory = directory.File("leaf"), Flags = ["-c", directory.File("leaf.conf")] });
        await using var atHub = await NatsConnection.ConnectAsync(active.Port, user: "boss");
        await using var atLeaf = await NatsConnection.ConnectAsync(leaf.Port);
        await Eventually.HoldsAsync(async () => !(await atLeaf.RequestAsync(StanClient.Discover, [])).IsNoResponders);
        var (boss, guest) = (await StanClient.ConnectAsync(atHub), await StanClient.ConnectAsync(atLeaf));

        var secrets = atLeaf.Subscribe(UniqueName.Inbox());
        var request = new SubscriptionRequest { ClientId = guest.Id, Subject = "secret", Inbox = secrets.Subject, MaxInFlight = 9, AckWaitInSecs = 30 };
        atLeaf.Publish(guest.Subjects.SubRequests, request.ToByteArray(), UniqueName.Inbox());
        var news = await guest.SubscribeAsync("news");

        await boss.PublishAsync("secret", "denied");
        await boss.PublishAsync("news", "open");
        await news.TakeAndAckAsync(1);
        Assert.Null(await secrets.NextOrNullAsync(Timeouts.Silence));

        // A client may reconnect to the leaf, and go on with the session that it has opened at the hub.
        var moved = await atLeaf.RequestAsync($"{boss.Subjects.PubPrefix}.news", boss.NewMessage("news", "moved"u8).ToByteArray());
        Assert.Empty(PubAck.Parser.ParseFrom(moved.Payload).Error);

        async Task<ServerLaunch> LaunchAsync(string name, bool takesLeaves, params string[] flags)
        {
            var own = directory.File(name + ".conf");
            await File.WriteAllTextAsync(
                own, "include rights.conf\n" + (takesLeaves ? $"leafnodes {{ listen: 127.0.0.1:{leaves} }}" : ""), TestContext.Current.CancellationToken);
            return new() { Directory = directory.File("data"), Flags = ["-c", own, "-ft_group", "pair", "-cluster_name", "pair", .. flags] };
        }
    }

    [Fact]
    public async Task Session_ends_when_its_user_may_only_answer_from_now_on()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("rights.conf");
        await ConfigureAsync("");
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });
        await using var connection = await NatsConnection.ConnectAsync(server.Port, user: "shop");
        await (await StanClient.ConnectAsync(connection)).SubscribeAsync("orders");

        await ConfigureAsync(", permissions { allow_responses: true }");
        server.Reload();

        await server.WaitForLogAsync("user shop may no longer subscribe to orders");

        Task ConfigureAsync(string rules) => File.WriteAllTextAsync(
            file, $$"""authorization { users: [ { user: shop, password: shop{{rules}} } ] }""", TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Beside_an_auth_callout_subscriptions_stay_and_get_nothing_more_of_a_denied_channel()
    {
        using var directory = new TemporaryDirectory();
        using var issuer = new TestUserKey(NATS.NKeys.PrefixByte.Account);
        var file = directory.File("rights.conf");
        await ConfigureAsync("other-cluster.>");
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });
        await using var connection = await NatsConnection.ConnectAsync(server.Port, user: "shop");
        var client = await StanClient.ConnectAsync(connection);
        var (named, all) = (await client.SubscribeAsync("salary.eu"), await client.SubscribeAsync(">"));
        var queued = connection.Subscribe("_INBOX.queued", queue: "workers");
        var request = new SubscriptionRequest { ClientId = client.Id, Subject = "salary.eu", Inbox = "_INBOX.queued", MaxInFlight = 9, AckWaitInSecs = 900 };
        await connection.RequestAsync(client.Subjects.SubRequests, request.ToByteArray());
        await client.PublishAsync("salary.eu", "before");
        await Task.WhenAll(named.TakeAndAckAsync(1), all.TakeAndAckAsync(1), queued.NextAsync());

        await ReloadAsync("test-cluster.salary.>");
        await client.PublishAsync("salary.eu", "denied");
        await client.PublishAsync("news", "open");

        Assert.Equal("news", (await all.TakeAndAckAsync(1))[0].Subject);
        Assert.Null(await named.NextOrNullAsync(Timeouts.Silence));
        Assert.Null(await queued.NextOrNullAsync(Timeouts.Silence));

        await ReloadAsync("test-cluster");
        await client.PublishAsync("news", "closed");
        Assert.True(await all.IsQuietAsync());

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
            authorization {
              users: [ { user: shop, password: shop, permissions { publish { deny: "_STAN.sub.{{denied}}" } } } ]
              auth_callout { issuer: {{issuer.Public}}, auth_users: [ shop ] }
            }
            bayou { wildcard_subscriptions: true }
            """, TestContext.Current.CancellationToken);
    }
}
