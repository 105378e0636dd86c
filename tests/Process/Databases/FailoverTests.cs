using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>Failover of PostgreSQL to a standby that lacks the last commits: messages that the store had confirmed are gone from the database.</summary>
public sealed class FailoverTests(ITestOutputHelper output)
{
    private const string Channel = "orders";

    [Theory]
    [InlineData(false, Traits = new[] { "Stage", "long" })]
    [InlineData(true, Traits = new[] { "Stage", "long" })]
    public async Task Restore_of_a_dump_under_a_running_server_loses_nothing(bool hasReconnected)
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database));
        await PublishAsync(server, 1, 5);
        await database.DumpAsync();
        if (hasReconnected)
        {
            await database.ExecuteAsync("SELECT pg_terminate_backend(Backend) FROM bayou_store.Owner");
        }

        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync(Channel, 6, 10);
        await database.RestoreAsync();
        await client.PublishAsync(Channel, 11, 15);
        await server.KillAsync();
        await using var next = await server.StartAgainAsync();
        await RequireAsync(next, Channel, Numbers(15));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Restore_without_a_transaction_is_waited_for_by_the_server_and_its_standby()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database, "-ft_group", "pair"));
        await using var standby = ServerProcess.Begin(Launch(directory, database, "-ft_group", "pair"));
        await standby.WaitForLogAsync("Standby of group pair");
        await PublishAsync(server, 1, 5);
        await database.DumpAsync();
        await PublishAsync(server, 6, 10);

        await database.RestoreSlowlyAsync();

        await server.WaitForLogAsync("nothing is missing");
        await PublishAsync(server, 11, 15);
        await server.KillAsync();
        await standby.WaitForLogAsync("Streaming Server is ready");
        await RequireAsync(standby, Channel, Numbers(15));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Standby_that_takes_over_after_a_restore_does_not_reuse_the_lost_sequences()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database, "-ft_group", "pair"));
        await using var standby = ServerProcess.Begin(Launch(directory, database, "-ft_group", "pair"));
        await standby.WaitForLogAsync("Standby of group pair");
        await PublishAsync(server, 1, 5);
        await database.DumpAsync();
        await PublishAsync(server, 6, 10);

        var restore = database.RestoreSlowlyAsync();
        await standby.WaitForLogAsync("missing or incomplete");
        await server.KillAsync();
        await restore;

        await standby.WaitForLogAsync("Streaming Server is ready");
        await PublishAsync(standby, 11, 11);
        await RequireAsync(standby, Channel, [.. Numbers(5), (10_006, "11")]);
    }

    /// <summary>A restore in one transaction shows no missing tables, only an owner's row that has gone back.</summary>
    [Theory]
    [InlineData(false, Traits = new[] { "Stage", "long" })]
    [InlineData(true, Traits = new[] { "Stage", "long" })]
    public async Task Standby_notices_a_restore_in_one_transaction(bool isOfEarlierStart)
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var first = await ServerProcess.StartAsync(Launch(directory, database, "-ft_group", "pair"));
        await PublishAsync(first, 1, 5);
        await (isOfEarlierStart ? first.StopAsync() : Task.CompletedTask);
        await database.DumpAsync();
        await using var second = isOfEarlierStart ? await first.StartAgainAsync() : null;
        var active = second ?? first;
        await PublishAsync(active, 6, 10);
        await using var standby = ServerProcess.Begin(Launch(directory, database, "-ft_group", "pair"));
        await standby.WaitForLogAsync("Standby of group pair");

        // The database holds the standby's questions until the restore is complete, and the active server is gone by then.
        var restore = database.RestoreAsync(TimeSpan.FromSeconds(2));
        await Eventually.HoldsAsync(async () => await database.CountSessionsAsync("wait_event = 'PgSleep'") > 0);
        await active.KillAsync();
        await restore;

        await standby.WaitForLogAsync("Streaming Server is ready");
        await PublishAsync(standby, 11, 11);
        await RequireAsync(standby, Channel, [.. Numbers(5), (10_006, "11")]);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Restore_from_before_the_start_leaves_out_all_sequences_that_the_server_has_given()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var first = await ServerProcess.StartAsync(Launch(directory, database));
        await PublishAsync(first, 1, 5);
        await database.DumpAsync();
        await first.StopAsync();
        await using var server = await first.StartAgainAsync();
        await using (var connection = await NatsConnection.ConnectAsync(server.Port))
        {
            // More than a start takes for lost if it knows nothing.
            var client = await StanClient.ConnectAsync(connection);
            await Task.WhenAll(Enumerable.Range(0, 12_000).Select(_ => client.PublishAsync(Channel, "lost")));
        }

        await database.RestoreAsync();

        await server.WaitForLogAsync("Streaming Server is ready", after: "starts anew on what is there");
        await PublishAsync(server, 6, 6);
        await RequireAsync(server, Channel, [.. Numbers(5), (12_006, "6")]);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Server_that_lives_through_it_writes_again_what_is_missing()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database));
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync(Channel, 1, 20);
        await database.CopyAsync();
        await client.PublishAsync(Channel, 21, 40);
        await client.PublishAsync("later", 1, 5);

        await database.FailOverAsync();
        output.WriteLine(await server.WaitForLogAsync("nothing is missing"));
        await client.PublishAsync(Channel, 41, 50);
        await server.KillAsync();
        await using var next = await server.StartAgainAsync();
        await RequireAsync(next, Channel, Numbers(50));
        await RequireAsync(next, "later", Numbers(5));
        Assert.DoesNotContain("missing", next.Log, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Witness.None, 10_000, Traits = new[] { "Stage", "long" })]
    [InlineData(Witness.StartedSince, 10_000, Traits = new[] { "Stage", "long" })]
    [InlineData(Witness.WroteMuch, 70, Traits = new[] { "Stage", "long" })]
    public async Task Sequences_that_clients_may_have_seen_are_given_to_no_other_message(Witness witness, int left)
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        var server = await ServerProcess.StartAsync(Launch(directory, database));
        try
        {
            await PublishAsync(server, 1, 20);
            await database.CopyAsync();
            if (witness == Witness.StartedSince)
            {
                await server.KillAsync();
                await server.DisposeAsync();
                server = await server.StartAgainAsync();
            }

            // More than a server keeps.
            await PublishAsync(server, 21, 90, witness == Witness.WroteMuch ? 1_000_000 : 0);
            if (witness == Witness.None)
            {
                await server.KillAsync();
                await server.DisposeAsync();
                await database.FailOverAsync();
                server = await server.StartAgainAsync();
            }
            else
            {
                await database.FailOverAsync();
                await server.WaitForLogAsync("Streaming Server is ready", after: "starts anew on what is there");
            }

            output.WriteLine(await server.WaitForLogAsync($"{Channel} (21 to {20 + left})"));
            await PublishAsync(server, 1, 1);
            await RequireAsync(server, Channel, [.. Numbers(20), ((ulong)left + 21, "1")]);

            // The loss is settled: the next start logs nothing, and leaves out no message.
            await server.KillAsync();
            await server.DisposeAsync();
            server = await server.StartAgainAsync();
            await PublishAsync(server, 2, 2);
            await RequireAsync(server, Channel, [.. Numbers(20), ((ulong)left + 21, "1"), ((ulong)left + 22, "2")]);
            Assert.DoesNotContain("missing", server.Log, StringComparison.Ordinal);
        }
        finally
        {
            output.WriteLine(server.Log);
            await server.DisposeAsync();
        }
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Streams_keep_their_messages_when_sequences_are_left_out_whatever_their_limits()
    {
        string[] limits =
        [
            "\"max_msgs\":5", "\"max_msgs_per_subject\":2", "\"max_msgs_per_subject\":2,\"max_bytes\":100000", "\"max_msgs\":5,\"discard\":\"new\"",
        ];
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        var launch = Launch(directory, database);
        await using var server = await ServerProcess.StartAsync(launch with { Flags = [.. launch.Flags, "-js"] });
        await using var before = await NatsConnection.ConnectAsync(server.Port);
        foreach (var (number, limit) in limits.Index())
        {
            await before.AskJetStreamAsync($"STREAM.CREATE.s{number}", $$"""{"name":"s{{number}}","metadata":{"bayou.stan":"on"},{{limit}}}""");
            await before.RequestAsync($"s{number}", "kept"u8.ToArray());
        }

        await database.CopyAsync();
        await server.KillAsync();
        await database.FailOverAsync();
        await using var next = await server.StartAgainAsync();
        await using var after = await NatsConnection.ConnectAsync(next.Port);
        var client = await StanClient.ConnectAsync(after);
        var names = limits.Select(static (_, number) => $"s{number}").ToList();
        var states = await Task.WhenAll(names.Select(async name => (await after.AskJetStreamAsync($"STREAM.INFO.{name}")).GetProperty("state")));
        Assert.All(states, static state => Assert.Equal(
            "1: 1 to 10001", $"{state.GetProperty("messages")}: {state.GetProperty("first_seq")} to {state.GetProperty("last_seq")}"));
        foreach (var name in names)
        {
            var last = await client.SubscribeAsync(name, static request => request.StartPosition = StartPosition.LastReceived);
            await client.PublishAsync(name, "new");
            Assert.Equal([1UL, 10_002UL], (await last.TakeAndAckAsync(2)).Select(static message => message.Sequence));
        }
    }

    /// <summary>The database has no channel afterwards, so no count of lost messages tells of the loss.</summary>
    [Theory]
    [InlineData(Witness.None, Traits = new[] { "Stage", "long" })]
    [InlineData(Witness.WroteMuch, Traits = new[] { "Stage", "long" })]
    public async Task Client_whose_subscription_is_lost_has_its_ping_refused(Witness witness)
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var first = await ServerProcess.StartAsync(Launch(directory, database));
        await using var before = await NatsConnection.ConnectAsync(first.Port);
        var old = await StanClient.ConnectAsync(before);
        await database.CopyAsync();
        await old.SubscribeAsync("later");
        await (witness == Witness.None ? first.KillAsync() : PublishAsync(first, 1, 70, size: 1_000_000));
        await database.FailOverAsync();
        await using var second = witness == Witness.None ? await first.StartAgainAsync() : null;
        if (second is null)
        {
            await first.WaitForLogAsync("Streaming Server is ready", after: "starts anew on what is there");
        }

        await using var after = await NatsConnection.ConnectAsync(first.Port);
        await RequireEndedAsync(after, old);

        // The loss is settled: the next start ends no session.
        var client = await StanClient.ConnectAsync(after, old.Id);
        await (second ?? first).KillAsync();
        await using var third = await first.StartAgainAsync();
        await using var last = await NatsConnection.ConnectAsync(third.Port);
        Assert.Equal("", (await (await StanClient.ConnectAsync(last)).SendAsync(client.NewMessage(Channel, "x"u8))).Error);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Durables_and_clients_without_pings_go_on_when_sessions_are_ended()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database));
        await using var before = await NatsConnection.ConnectAsync(server.Port);
        var (silent, _) = await StanClient.TryConnectAsync(before, "silent", static request => (request.Protocol, request.ConnId) = (0, ByteString.Empty));
        var old = await StanClient.ConnectAsync(before);
        await old.SubscribeAsync(Channel, static request => request.DurableName = "d");
        await old.PublishAsync(Channel, "owed");
        await database.CopyAsync();
        await server.KillAsync();
        await database.FailOverAsync();

        await using var next = await server.StartAgainAsync();
        await using var after = await NatsConnection.ConnectAsync(next.Port);
        await RequireEndedAsync(after, old);
        var client = await StanClient.ConnectAsync(after, old.Id);
        var durable = await client.SubscribeAsync(Channel, static request => (request.DurableName, request.StartPosition) = ("d", StartPosition.NewOnly));
        Assert.Equal("", (await client.SendAsync(silent.NewMessage(Channel, "new"u8))).Error);
        Assert.Equal(["owed", "new"], (await durable.TakeAndAckAsync(2)).Select(static message => message.Data.ToStringUtf8()));
    }

    /// <summary>Knowledge of the server about the lost messages.</summary>
    public enum Witness
    {
        /// <summary>None: the server was not running.</summary>
        None,

        /// <summary>The server has started since, and the database does not know of that start.</summary>
        StartedSince,

        /// <summary>The server knows where each channel ended, but not all of its messages.</summary>
        WroteMuch,
    }

    private static (ulong Sequence, string Text)[] Numbers(int last) => [.. Enumerable.Range(1, last).Select(static number => ((ulong)number, $"{number}"))];

    /// <summary>A publish goes first, since unanswered heartbeats would end the session too while the pings are repeated.</summary>
    private static async Task RequireEndedAsync(NatsConnection connection, StanClient client)
    {
        var ack = await (await StanClient.ConnectAsync(connection)).SendAsync(client.NewMessage(Channel, "x"u8));
        Assert.Equal("stan: invalid publish request", ack.Error);
        var ping = new Ping { ConnId = client.ConnId }.ToByteArray();
        await Eventually.HoldsAsync(async () => (await connection.RequestAsync(client.Subjects.PingRequests, ping)).Payload.Length > 0);
    }

    private static async Task PublishAsync(ServerProcess server, int first, int last, int size = 0)
    {
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        for (var number = first; number <= last; number++)
        {
            await client.PublishAsync(Channel, $"{number}".PadRight(size));
        }

        await client.CloseAsync();
    }

    /// <summary>Checks that the channel has these messages, and no others.</summary>
    private static async Task RequireAsync(ServerProcess server, string channel, params (ulong Sequence, string Text)[] expected)
    {
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        var subscription = await client.SubscribeAsync(channel);
        var messages = await subscription.TakeAndAckAsync(expected.Length);
        Assert.Equal(expected, messages.Select(static message => (message.Sequence, message.Data.ToStringUtf8())));
        Assert.True(await subscription.IsQuietAsync());
    }

    private static ServerLaunch Launch(TemporaryDirectory directory, PostgresServer database, params string[] flags) => new()
    {
        Directory = directory.Path,
        Flags = ["-store", "sql", "-sql_source", database.ConnectionString, .. flags],
    };

    private static Task<PostgresServer> StartDatabaseAsync()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        return PostgresServer.StartAsync();
    }
}
