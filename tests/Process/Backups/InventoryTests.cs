using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.ProcessTests.Backups;

/// <summary>Everything that a server has comes back.</summary>
[Trait("Stage", "extended")]
public sealed class InventoryTests
{
    private const string Configuration = """
        jetstream: enabled
        authorization { users: [ { user: main, password: main } ] }
        accounts { EAST { jetstream: enabled, users: [ { user: east, password: east } ] } }
        """;

    private static readonly string[] Users = ["main", "east"];

    [Fact]
    [Trait("Stage", "long")]
    public async Task Restored_server_has_one_of_each_thing_as_it_was()
    {
        using var directory = new TemporaryDirectory();
        var (configuration, file) = (directory.File("server.conf"), directory.File("backup"));
        await File.WriteAllTextAsync(configuration, Configuration, TestContext.Current.CancellationToken);
        string before;
        await using (var server = await StartAsync(directory, "lost"))
        {
            await ForEachUserAsync(server, static inventory => inventory.MakeAsync());
            before = await DescribeAsync(server);
            Assert.Contains("Saved.", await server.AdministerAsync($"backup {file}"), StringComparison.Ordinal);
        }

        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", file, "-dir", directory.File("restored"), "-c", configuration]);
        await using var restored = await StartAsync(directory, "restored");
        Assert.Equal(before, await DescribeAsync(restored));
        await ForEachUserAsync(restored, static inventory => inventory.GoOnAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Stage", "long")]
    public async Task Second_generation_has_one_of_each_thing_as_it_was(bool isRunning)
    {
        using var directory = new TemporaryDirectory();
        var (configuration, place) = (directory.File("server.conf"), directory.File("backups"));
        await File.WriteAllTextAsync(configuration, Configuration, TestContext.Current.CancellationToken);
        string before;
        await using (var server = await StartAsync(directory, "lost"))
        {
            await ForEachUserAsync(server, inventory => inventory.MakeAsync(hasPending: !isRunning));
            before = await DescribeAsync(server);
            await server.AdministerAsync($"backup --to {place}");
            await server.AdministerAsync($"backup --to {place} --keep 1");
        }

        if (!isRunning)
        {
            await Programs.RunAsync([ServerProgram.Path, "restore", "--from", place, "-dir", directory.File("restored"), "-c", configuration]);
        }

        await using var restored = await StartAsync(directory, "restored");
        if (isRunning)
        {
            await restored.AdministerAsync($"restore --from {place} --account EAST");
            await restored.AdministerAsync($"restore --from {place} --skip-existing");
        }

        Assert.Equal(before, await DescribeAsync(restored));
        await ForEachUserAsync(restored, static inventory => inventory.GoOnAsync());
    }

    [Fact]
    public async Task Restored_durable_by_wildcard_gets_the_channels_that_were_created_while_it_was_away()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        await File.WriteAllTextAsync(directory.File("server.conf"), "bayou { wildcard_subscriptions: true }", TestContext.Current.CancellationToken);
        await using (var server = await StartAsync(directory, "lost"))
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port);
            var client = await StanClient.ConnectAsync(connection, "client");
            await (await SubscribeAsync(client)).CloseAsync();
            await client.PublishAsync("shop.late", "missed");
            await server.AdministerAsync($"backup {file}");
        }

        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", file, "-dir", directory.File("restored")]);
        await using var restored = await StartAsync(directory, "restored");
        await using var again = await NatsConnection.ConnectAsync(restored.Port);
        var reader = await StanClient.ConnectAsync(again, "client");
        var subscription = await SubscribeAsync(reader);
        await reader.PublishAsync("shop.late", "new");
        Assert.Equal("missed", (await subscription.NextAsync()).Data.ToStringUtf8());

        static Task<StanSubscription> SubscribeAsync(StanClient client) =>
            client.SubscribeAsync("shop.*", static request => (request.DurableName, request.StartPosition) = ("all", StartPosition.NewOnly));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Streams_come_back_to_another_server_as_they_were()
    {
        using var directory = new TemporaryDirectory();
        var configuration = directory.File("server.conf");
        await File.WriteAllTextAsync(configuration, Configuration, TestContext.Current.CancellationToken);
        await using var old = await StartAsync(directory, "old");
        await using var other = await StartAsync(directory, "other");
        foreach (var user in Users)
        {
            await using var source = await NatsConnection.ConnectAsync(old.Port, user: user);
            await using var target = await NatsConnection.ConnectAsync(other.Port, user: user);
            var inventory = new Inventory(source, user);
            await inventory.MakeAsync(hasPending: false);
            var restored = new Inventory(target, user);
            await restored.RestoreStreamsAsync(await inventory.SaveStreamsAsync());
            Assert.Equal(await inventory.DescribeAsync(), await restored.DescribeAsync());
            await restored.GoOnAsync();
        }

        Assert.Equal(await DescribeDurablesAsync(old), await DescribeDurablesAsync(other));
    }

    [Fact]
    public async Task Stream_is_restored_only_where_its_messages_have_room()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory.File("server.conf"), """
            jetstream { max_file: 1000000 }
            accounts {
              WIDE { jetstream: enabled, users: [ { user: wide, password: wide } ] }
              OPEN { jetstream: enabled, users: [ { user: open, password: open } ] }
              NARROW { jetstream { max_file: 300000 }, users: [ { user: narrow, password: narrow } ] }
              EXACT { jetstream { max_file: 400031 }, users: [ { user: exact, password: exact } ] }
            }
            """, TestContext.Current.CancellationToken);
        await using var server = await StartAsync(directory, "data");
        await using var wide = await NatsConnection.ConnectAsync(server.Port, user: "wide");
        await wide.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await wide.RequestAsync("S", new byte[400_000]);
        var saved = await new Inventory(wide, "wide").SaveStreamsAsync();

        Assert.Contains("10002", (await Assert.ThrowsAnyAsync<Exception>(() => RestoreAsync("narrow"))).Message, StringComparison.Ordinal);
        await RestoreAsync("exact");
        Assert.Contains("10047", (await Assert.ThrowsAnyAsync<Exception>(() => RestoreAsync("open"))).Message, StringComparison.Ordinal);

        async Task RestoreAsync(string user)
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port, user: user);
            await new Inventory(connection, user).RestoreStreamsAsync(saved, copies: []);
        }
    }

    [Fact]
    public async Task Stream_whose_consumers_do_not_fit_the_account_is_not_restored()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory.File("server.conf"), """
            jetstream: enabled
            accounts {
              WIDE { jetstream: enabled, users: [ { user: wide, password: wide } ] }
              NARROW { jetstream { max_consumers: 1 }, users: [ { user: narrow, password: narrow } ] }
            }
            """, TestContext.Current.CancellationToken);
        await using var server = await StartAsync(directory, "data");
        await using var wide = await NatsConnection.ConnectAsync(server.Port, user: "wide");
        await using var narrow = await NatsConnection.ConnectAsync(server.Port, user: "narrow");
        await wide.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await wide.AskJetStreamAsync("CONSUMER.CREATE.S.one", """{"stream_name":"S","config":{"durable_name":"one"}}""");
        await wide.AskJetStreamAsync("CONSUMER.CREATE.S.two", """{"stream_name":"S","config":{"durable_name":"two"}}""");
        var saved = await new Inventory(wide, "wide").SaveStreamsAsync();
        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => new Inventory(narrow, "narrow").RestoreStreamsAsync(saved));
        Assert.Contains("maximum consumers", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await narrow.AskJetStreamAsync("STREAM.NAMES")).GetProperty("total").GetInt32());
    }

    private static Task<ServerProcess> StartAsync(TemporaryDirectory directory, string name) =>
        ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File(name), Flags = ["-c", directory.File("server.conf")] });

    private static async Task<string> DescribeDurablesAsync(ServerProcess server) =>
        Inventory.Lasting((await server.GetPageAsync("/bayou/subscriptions")).GetProperty("subscriptions"));

    private static async Task<string> DescribeAsync(ServerProcess server)
    {
        var parts = new List<string>();
        await ForEachUserAsync(server, async inventory => parts.Add(await inventory.DescribeAsync()));
        parts.Add(await DescribeDurablesAsync(server));
        return string.Join('\n', parts);
    }

    private static async Task ForEachUserAsync(ServerProcess server, Func<Inventory, Task> act)
    {
        foreach (var user in Users)
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port, user: user);
            await act(new Inventory(connection, user));
        }
    }
}
