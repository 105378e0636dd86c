using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>Acknowledged publishes are on disk: between the write of a message and its pub ack the kernel has confirmed a sync.</summary>
[Trait("Features", "S1")]
public sealed class PubAckDurabilityTests
{
    private const string Calls = "pwrite64,pwritev,fdatasync,sendto,sendmsg,writev";

    /// <summary>Other entries of the log, such as how far it is committed, wait for the next message.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Stage", "extended")]
    public async Task Message_that_is_published_alone_costs_one_sync_which_its_pub_ack_follows(bool hasPortableDisk)
    {
        const int Count = 100;
        var guids = new List<string>();
        var calls = await TraceAsync(async client =>
        {
            for (var i = 0; i < Count; i++)
            {
                guids.Add(await PublishAsync(client));
            }
        }, hasPortableDisk);
        guids.ForEach(guid => RequireSyncBetween(calls, guid));
        var first = AckOf(calls, guids[0]).Began;
        var last = AckOf(calls, guids[^1]).Began;
        var syncs = calls.Count(call => call.Name == "fdatasync" && call.IsJournal && call.Began > first && call.Began < last);

        // A pause of the machine between two publishes may add one, since the journal is closed when nothing comes for a while.
        Assert.InRange(syncs, Count - 1, Count + (Count / 2));
    }

    [Fact]
    public async Task Each_pub_ack_of_concurrent_publishes_follows_the_sync_of_its_record()
    {
        var guids = new List<string>();
        var calls = await TraceAsync(async client =>
        {
            for (var burst = 0; burst < 10; burst++)
            {
                guids.AddRange(await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => PublishAsync(client))));
            }
        });
        guids.ForEach(guid => RequireSyncBetween(calls, guid));
    }

    private static async Task<List<SystemCall>> TraceAsync(Func<StanClient, Task> publish, bool hasPortableDisk = false)
    {
        using var directory = new TemporaryDirectory();
        var trace = directory.File("trace");
        await using (var server = await ServerProcess.StartAsync(Strace.Trace(directory.File("data"), trace, Calls) with { HasPortableDisk = hasPortableDisk }))
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port);
            await publish(await StanClient.ConnectAsync(connection));
            await server.KillAsync();
        }

        return SystemCallTrace.Read(trace);
    }

    // The journal cuts its content into sectors; of three copies of the guid at most one lies across a cut.
    private static async Task<string> PublishAsync(StanClient client)
    {
        var message = client.NewMessage("durable", []);
        message.Data = Google.Protobuf.ByteString.CopyFrom(Encoding.UTF8.GetBytes($"{message.Guid} {message.Guid}"));
        var ack = await client.SendAsync(message).WaitAsync(Timeouts.Long);
        Assert.Equal("", ack.Error);
        return message.Guid;
    }

    private static void RequireSyncBetween(List<SystemCall> calls, string guid)
    {
        var write = calls.Find(call => call.Name.StartsWith("pwrite", StringComparison.Ordinal) && call.IsJournal && call.Mentions(guid))
            ?? throw new InvalidOperationException($"{guid} was never written to the journal.");
        var sync = calls.Find(call => call.Name == "fdatasync" && call.IsJournal && call.Began > write.Ended && call.Result == 0)
            ?? throw new InvalidOperationException($"The write of {guid} was never synced.");
        var ack = AckOf(calls, guid);
        Assert.True(sync.Ended < ack.Began, $"{guid}: written at line {write.Ended}, acknowledged at {ack.Began}, synced at {sync.Ended}.");
    }

    private static SystemCall AckOf(List<SystemCall> calls, string guid) => calls.Find(call => call.IsSend && call.Mentions(guid))
        ?? throw new InvalidOperationException($"The ack of {guid} is not in the trace.");
}
