using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>A server that has routes to a standby group or a partition, and the same cluster id, without being part of them.</summary>
[Trait("Stage", "extended")]
public sealed class FurtherServerTests : IDisposable
{
    private const string Group = "ft_group: pair";
    private const string Leaves = "Other servers have the cluster id of this one";

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = [FreePort.Find(), FreePort.Find(), FreePort.Find()];

    [Fact]
    public async Task It_leaves_its_clients_to_a_group_also_while_that_is_away_and_until_that_is_dissolved()
    {
        await using var alone = await ServerProcess.StartAsync(Launch(1, "own", dials: 0));
        await using var connection = await NatsConnection.ConnectAsync(alone.Port);
        var early = await StanClient.ConnectAsync(connection);
        await early.PublishAsync("pair", "early");

        await using var active = await ServerProcess.StartAsync(Launch(0, "shared", Group));
        await using var direct = await MeetAsync(connection, active);
        var subscription = await (await StanClient.ConnectAsync(direct)).SubscribeAsync("pair");
        await (await StanClient.ConnectAsync(connection)).PublishAsync("pair", "once");
        Assert.Equal("once", (await subscription.TakeAndAckAsync(1))[0].Data.ToStringUtf8());
        await active.KillAsync();
        await Eventually.HoldsAsync(() => IsUnservedSoonAsync(connection));
        await alone.WaitForLogAsync("At its next start this server leaves all channels to group pair");

        await alone.KillAsync();
        await using var first = await alone.StartAgainAsync();
        await using var second = await NatsConnection.ConnectAsync(first.Port);
        Assert.True(await IsUnservedAsync(second));
        await first.WaitForLogAsync("has stored 1 messages in channels that it leaves to others, such as pair");

        await first.KillAsync();
        await using var dissolved = await ServerProcess.StartAsync(Launch(0, "shared"));
        await using var last = await alone.StartAgainAsync();
        await using var third = await NatsConnection.ConnectAsync(last.Port);
        var kept = await (await StanClient.ConnectAsync(third)).SubscribeAsync("pair");
        Assert.Equal("early", (await kept.NextAsync()).Data.ToStringUtf8());
    }

    [Fact]
    public async Task It_leaves_its_clients_to_a_first_standby_unless_that_waits_for_its_own_store()
    {
        await using var holder = await ServerProcess.StartAsync(WithStreams(Launch(0, "shared")));
        await using var standby = ServerProcess.Begin(WithStreams(Launch(1, "shared", Group, dials: 0)));
        await standby.WaitForLogAsync("Standby of group pair");
        await using var direct = await NatsConnection.ConnectAsync(holder.Port);
        await using var waiting = await MeetAsync(direct, standby);
        var client = await StanClient.ConnectAsync(direct);
        var subscription = await client.SubscribeAsync("pair");
        await client.PublishAsync("pair", "served");
        Assert.Equal("served", (await subscription.TakeAndAckAsync(1))[0].Data.ToStringUtf8());

        await using var further = await ServerProcess.StartAsync(Launch(2, "own", dials: 1));
        await using var connection = await NatsConnection.ConnectAsync(further.Port);
        Assert.True(await IsUnservedAsync(connection));
    }

    [Fact]
    public async Task It_leaves_the_channels_of_a_partition_to_that_and_serves_the_others()
    {
        await using var partition = await ServerProcess.StartAsync(Launch(0, "red", "partitioning: true, store_limits { channels { \"red.>\": { } } }"));
        await using var further = await ServerProcess.StartAsync(Launch(1, "own", dials: 0));
        await using var connection = await NatsConnection.ConnectAsync(further.Port);
        await using var direct = await MeetAsync(connection, partition);
        var client = await StanClient.ConnectAsync(connection);
        var subscription = await client.SubscribeAsync("red.a");
        await client.PublishAsync("red.a", 1, 2);
        Assert.Equal([1UL, 2UL], (await subscription.TakeAndAckAsync(2)).Select(static message => message.Sequence));

        // A close is answered after all publishes that the server has taken.
        await partition.KillAsync();
        var unserved = client.SendAsync(client.NewMessage("red.a", "lost"u8));
        await client.PublishAsync("blue", "served");
        await client.CloseAsync();
        Assert.False(unserved.IsCompleted);
        Assert.Contains(Leaves, further.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Servers_of_a_group_that_share_no_store_both_say_so()
    {
        await using var one = await ServerProcess.StartAsync(Launch(0, "one", Group));
        await using var other = await ServerProcess.StartAsync(Launch(1, "other", Group, dials: 0));
        await one.WaitForLogAsync("A server with another store answers the same streaming clients");
        await other.WaitForLogAsync("A server with another store answers the same streaming clients");
    }

    public void Dispose() => _directory.Dispose();

    private static ServerLaunch WithStreams(ServerLaunch launch) => launch with { Flags = [.. launch.Flags, "-js"] };

    /// <summary>Connects to a server, and waits until another has heard of all its interest.</summary>
    private static async Task<NatsConnection> MeetAsync(NatsConnection from, ServerProcess server)
    {
        var to = await NatsConnection.ConnectAsync(server.Port);
        to.Subscribe("echo", message => to.Publish(message.ReplyTo, []));
        await Eventually.HoldsAsync(async () => !(await from.RequestAsync("echo", [])).IsNoResponders);
        return to;
    }

    /// <summary>A request that still goes into the dead route gets no answer at all.</summary>
    private static async Task<bool> IsUnservedSoonAsync(NatsConnection connection)
    {
        try
        {
            return (await connection.RequestAsync(StanClient.Discover, [], Timeouts.Silence)).IsNoResponders
                && (await connection.RequestAsync("_STAN.pub.test-cluster.pair", [], Timeouts.Silence)).IsNoResponders;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private static async Task<bool> IsUnservedAsync(NatsConnection connection) =>
        (await connection.RequestAsync(StanClient.Discover, [])).IsNoResponders
        && (await connection.RequestAsync("_STAN.pub.test-cluster.pair", [])).IsNoResponders;

    private ServerLaunch Launch(int number, string store, string streaming = "", int? dials = null)
    {
        var (file, routes) = (_directory.File($"{number}.conf"), dials is { } other ? $"routes: [ \"nats://127.0.0.1:{_ports[other]}\" ]" : "");
        File.WriteAllText(file, $"cluster {{ name: pair, listen: \"127.0.0.1:{_ports[number]}\"\n{routes} }}\nstreaming {{ {streaming} }}");
        return new ServerLaunch { Directory = _directory.File(store), Flags = ["-c", file] };
    }
}
