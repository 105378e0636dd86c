using System.Diagnostics;
using System.Globalization;
using Bayou.ProcessTests.Takeover;
using Bayou.ProcessTests.Tracing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Killing;

/// <summary>Streams that ask for speed, and are acknowledged before they are synced.</summary>
public sealed class QuickStreamTests
{
    private const int Count = 400;

    private static readonly string[] Quick = ["MEMORY", "ASYNC"];

    [Fact]
    public async Task They_share_syncs_outlive_a_kill_and_use_no_sequence_twice_after_the_machine_has_stopped()
    {
        using var site = new Site();
        await using (var server = await site.StartBayouAsync())
        {
            await using var client = await ConnectAndCreateAsync(site);
            Assert.InRange(await CountSyncsAsync(server, client, "FILE"), Count, long.MaxValue);
            Assert.InRange(await CountSyncsAsync(server, client, "MEMORY"), 0, Count / 2);
            Assert.InRange(await CountSyncsAsync(server, client, "ASYNC"), 0, Count / 2);
            await server.KillAsync();
        }

        await using (var server = await site.StartBayouAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            foreach (var stream in Quick)
            {
                Assert.Equal(Count, (await client.StateOfAsync(stream)).Number("messages"));
                Assert.Equal(Count + 1, (await client.StoreAsync($"{stream}.a", "seen")).Number("seq"));
            }

            await server.KillAsync();
        }

        // What a power cut leaves at worst: files from before the machine's start, without their content.
        foreach (var file in Directory.GetFiles(site.Store, "unsynced-*", SearchOption.AllDirectories))
        {
            File.Delete(file);
            await File.WriteAllBytesAsync(file[..^34] + Guid.NewGuid().ToString("N") + file[^2..], [], TestContext.Current.CancellationToken);
        }

        await using var last = await site.StartBayouAsync();
        await using var later = await NatsConnection.ConnectAsync(site.Port);
        Assert.Equal(Count + 1, (await later.StoreAsync("FILE.a", "new")).Number("seq"));
        foreach (var stream in Quick)
        {
            // As an ordered consumer does that has seen the last message.
            var start = string.Create(CultureInfo.InvariantCulture, $",\"deliver_policy\":\"by_start_sequence\",\"opt_start_seq\":{Count + 2}");
            await later.CreateConsumerAsync(stream, "ahead", start);
            Assert.InRange((await later.StoreAsync($"{stream}.a", "new")).Number("seq"), Count + 50_001, Count + 50_002);
            var inbox = later.Subscribe(UniqueName.Inbox());
            later.Publish($"$JS.API.CONSUMER.MSG.NEXT.{stream}.ahead", [], inbox.Subject);
            Assert.Equal("new", (await inbox.NextAsync()).Text);
            Assert.InRange((await later.StateOfAsync(stream)).Number("messages"), Count + 1, Count + 2);
        }
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task With_sync_interval_always_each_publish_waits_for_its_sync()
    {
        using var site = new Site("sync_interval: always");
        await using var server = await site.StartBayouAsync();
        await using var client = await ConnectAndCreateAsync(site);
        Assert.InRange(await CountSyncsAsync(server, client, "MEMORY"), Count, long.MaxValue);
        Assert.InRange(await CountSyncsAsync(server, client, "ASYNC"), Count, long.MaxValue);
    }

    [Fact]
    public async Task Messages_expire_and_publishes_go_on_while_no_sync_ends()
    {
        using var site = new Site();
        await using var server = await site.StartBayouAsync();
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        await client.CreateStreamAsync(
            "MEMORY", ""","storage":"memory","max_msgs_per_subject":1,"allow_msg_ttl":true,"subject_delete_marker_ttl":3600000000000""");
        await client.StoreAsync("MEMORY.first", "opens the files");

        using var tracer = await Strace.HoldSyncsAsync(server.ProcessId);
        try
        {
            await client.StoreAsync("MEMORY.a", "brief", "Nats-TTL: 1s");
            for (var begun = Stopwatch.GetTimestamp(); (await client.StateOfAsync("MEMORY")).Number("last_seq") < 3;)
            {
                // A request for the state removes what is due, and must not wait for a sync either.
                Assert.True(Stopwatch.GetElapsedTime(begun) < Timeouts.Long, "The message has left no marker.");
            }

            Assert.Equal(4, (await client.StoreAsync("MEMORY.b", "behind the marker")).Number("seq"));
        }
        finally
        {
            tracer.Kill();
        }
    }

    private static async Task<NatsConnection> ConnectAndCreateAsync(Site site)
    {
        var client = await NatsConnection.ConnectAsync(site.Port);
        await client.CreateStreamAsync("FILE", ""","metadata":{"storage":"memory","persist_mode":"async"}""");
        await client.CreateStreamAsync("MEMORY", ""","storage":"memory" """);
        await client.CreateStreamAsync("ASYNC", ""","persist_mode":"async" """);
        return client;
    }

    /// <summary>Publishes one message after the other, and returns the number of syncs meanwhile.</summary>
    private static async Task<double> CountSyncsAsync(ServerProcess server, NatsConnection client, string stream)
    {
        const string Syncs = "bayou_storage_journal_syncs_total";
        var before = await server.ReadMetricAsync(Syncs);
        for (var i = 1; i <= Count; i++)
        {
            Assert.Equal(i, (await client.StoreAsync($"{stream}.a", "value")).Number("seq"));
        }

        return await server.ReadMetricAsync(Syncs) - before;
    }
}
