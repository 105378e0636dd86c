using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>Worlds erase under all faults, but have no real tables.</summary>
[Trait("Stage", "long")]
public sealed class ErasureTests
{
    [Fact]
    public async Task Erasure_that_a_stop_has_interrupted_is_done_after_the_next_start()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.Path, Flags = ["-js", "-store", "sql", "-sql_source", database.ConnectionString] });
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await nats.RequestAsync("S", "public"u8);
        await nats.RequestAsync("S", "secret"u8);

        // The erasure stands at its row, with a checkpoint behind it.
        await database.ExecuteAsync("""
            CREATE SEQUENCE public.tries;
            CREATE FUNCTION public.refuse() RETURNS trigger LANGUAGE plpgsql AS $$
                BEGIN PERFORM nextval('public.tries'); RAISE EXCEPTION USING ERRCODE = 'disk_full'; END $$;
            CREATE TRIGGER refuse BEFORE UPDATE ON bayou_store.MessageBatch FOR EACH ROW EXECUTE FUNCTION public.refuse()
            """);
        await nats.AskJetStreamAsync("STREAM.MSG.DELETE.S", """{"seq":2}""");
        await Eventually.HoldsAsync(async () => await AskAsync("SELECT is_called::int FROM public.tries") == "1");
        Assert.Equal(0, await server.StopAsync());
        await database.ExecuteAsync("DROP TRIGGER refuse ON bayou_store.MessageBatch");
        Assert.Equal("1", await CountAsync("secret"));

        await using var again = await server.StartAgainAsync();
        await Eventually.HoldsAsync(async () => await CountAsync("secret") == "0");
        Assert.Equal("1", await CountAsync("public"));

        Task<string> CountAsync(string payload) => AskAsync($"SELECT count(*) FROM bayou_store.MessageBatch WHERE position('{payload}'::bytea IN Data) > 0");

        async Task<string> AskAsync(string query) => (await database.ExecuteAsync(query)).Trim();
    }
}
