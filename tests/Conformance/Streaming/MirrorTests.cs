using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>
/// Copies of the channels of a running server, to which clients then move. The other server is one of this build, and once more the nats-streaming-server
/// that BAYOU_STAN_SERVER names.
/// </summary>
[Trait("Stage", "extended")]
public sealed class MirrorTests : IAsyncLifetime
{
    private const string Channel = "orders.new";
    private const string Refusal = "channel is a copy of another server's and takes no messages before the mirror is finished";

    private readonly TemporaryDirectory _directory = new();
    private readonly List<IAsyncDisposable> _owned = [];
    private ServerProcess _source = null!;
    private StanClient _there = null!;

    public static TheoryData<string> Sources => ["bayou", "nats-streaming-server"];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var one in Enumerable.Reverse(_owned))
        {
            await one.DisposeAsync();
        }

        _directory.Dispose();
    }

    [Theory]
    [MemberData(nameof(Sources))]
    public async Task J3_Messages_keep_their_sequences_and_times_over_a_restart_and_clients_publish_there_alone(string source)
    {
        await StartSourceAsync(source, "-mm", "100");
        await _there.PublishAsync(Channel, 1, 120);
        var copy = await StartCopyAsync();
        await WaitForLagAsync(copy, 120);

        var here = await ConnectAsync(copy);
        var wanted = await _there.SubscribeAsync(Channel);
        var found = await here.SubscribeAsync(Channel);
        Assert.Equal(Range(21, 120), (await CompareAsync(wanted, found, 100)));
        Assert.Equal(Refusal, (await here.TryPublishAsync(Channel, "x"u8)).Error);
        await _there.PublishAsync(Channel, "121");
        Assert.Equal([121ul], await CompareAsync(wanted, found, 1));

        await copy.KillAsync();
        await _there.PublishAsync(Channel, 122, 130);
        copy = Own(await copy.StartAgainAsync());
        await WaitForLagAsync(copy, 130);
        here = await ConnectAsync(copy);
        found = await here.SubscribeAsync(Channel, static request => (request.StartPosition, request.StartSequence) = (StartPosition.SequenceStart, 122));
        Assert.Equal(Range(122, 130), await CompareAsync(wanted, found, 9));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task J3_Streams_of_another_Bayou_do_not_keep_the_copy_from_being_finished()
    {
        await StartSourceAsync("bayou", "-js");
        await using var connection = await NatsConnection.ConnectAsync(_source.Port);
        await connection.AskJetStreamAsync("STREAM.CREATE.ORDERS", """{"name":"ORDERS"}""");
        await connection.RequestAsync("ORDERS", "x"u8);
        await _there.PublishAsync(Channel, "1");
        await _there.CloseAsync();
        var copy = await StartCopyAsync();
        await WaitForLagAsync(copy, 1);
        (var exitCode, var text) = await AdministerAsync(copy, "finish");
        Assert.True(exitCode == 0, text);
    }

    [Theory]
    [MemberData(nameof(Sources))]
    [Trait("Stage", "long")]
    public async Task J3_What_the_source_dropped_while_the_mirror_was_stopped_is_left_out(string source)
    {
        await StartSourceAsync(source, "-mm", "5");
        await _there.PublishAsync(Channel, 1, 3);
        var copy = await StartCopyAsync();
        await WaitForLagAsync(copy, 3);
        await copy.StopAsync();
        await _there.PublishAsync(Channel, 4, 20);
        copy = Own(await copy.StartAgainAsync());
        await WaitForLagAsync(copy, 20);
        var found = await (await ConnectAsync(copy)).SubscribeAsync(Channel);
        Assert.Equal([1ul, 2, 3, 16, 17, 18, 19, 20], (await found.TakeAsync(8)).Select(static message => message.Sequence));
    }

    [Theory]
    [MemberData(nameof(Sources))]
    [Trait("Stage", "long")]
    public async Task J3_Clients_go_over_with_their_durables_and_exactly_what_is_pending(string source)
    {
        await StartSourceAsync(source);
        await _there.PublishAsync(Channel, 1, 6);
        var worker = await ConnectAsync(_source, "worker");
        var durable = await worker.SubscribeAsync(Channel, static request => (request.DurableName, request.MaxInFlight) = ("done", 4));
        var group = await worker.SubscribeAsync(Channel, static request => (request.DurableName, request.QGroup, request.MaxInFlight) = ("jobs", "all", 5));
        await durable.TakeAsync(4);
        await group.TakeAsync(5);
        durable.Ack(2);
        durable.Ack(3);
        group.Ack(1);
        Assert.Equal([5ul, 6], (await durable.TakeAsync(2)).Select(static message => message.Sequence));
        await group.TakeAsync(1);

        var copy = await StartCopyAsync();
        await WaitForLagAsync(copy, 6);
        (var exitCode, var text) = await AdministerAsync(copy, "finish");
        Assert.Equal((1, true), (exitCode, text.Contains("worker", StringComparison.Ordinal)));
        await worker.CloseAsync();
        await _there.CloseAsync();
        (exitCode, text) = await AdministerAsync(copy, "finish");
        Assert.True(exitCode == 0, text + copy.Log);
        await _source.KillAsync();

        worker = await ConnectAsync(copy, "worker");
        await worker.PublishAsync(Channel, "7");
        durable = await worker.SubscribeAsync(Channel, static request => request.DurableName = "done");
        group = await worker.SubscribeAsync(Channel, static request => (request.DurableName, request.QGroup) = ("jobs", "all"));
        Assert.Equal([(1ul, true), (4, true), (5, true), (6, true), (7, false)], Flags(await durable.TakeAsync(5)));
        Assert.Equal([(2ul, true), (3, true), (4, true), (5, true), (6, true), (7, false)], Flags(await group.TakeAsync(6)));
        (exitCode, text) = await AdministerAsync(copy, "finish");
        Assert.Equal((0, "No channel is a copy.\n"), (exitCode, text));
    }

    private static IEnumerable<ulong> Range(int first, int last) => Enumerable.Range(first, last - first + 1).Select(static number => (ulong)number);

    private static IEnumerable<(ulong, bool)> Flags(IEnumerable<MsgProto> messages) =>
        messages.Select(static message => (message.Sequence, message.Redelivered));

    /// <summary>Compares the next messages of two subscriptions, which must be the same.</summary>
    private static async Task<IEnumerable<ulong>> CompareAsync(StanSubscription wanted, StanSubscription found, int count)
    {
        var messages = await found.TakeAndAckAsync(count);
        Assert.Equal((await wanted.TakeAndAckAsync(count)).Select(Content), messages.Select(Content));
        return messages.Select(static message => message.Sequence);

        static (ulong, long, string) Content(MsgProto message) => (message.Sequence, message.Timestamp, message.Data.ToStringUtf8());
    }

    private static Task<(int ExitCode, string Output)> AdministerAsync(ServerProcess server, string action) =>
        Programs.TryAsync([ServerProgram.Path, "mirror", action, "--server", server.Monitoring.ToString()]);

    /// <summary>Waits until the copy has a message.</summary>
    private static async Task WaitForLagAsync(ServerProcess copy, ulong last)
    {
        using var http = new HttpClient { BaseAddress = copy.Monitoring };
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            var page = JsonElement.Parse(await http.GetStringAsync("/bayou/mirror", timeout.Token));
            if (page.GetProperty("channels").EnumerateArray().Any(channel => channel.GetProperty("last_seq").GetUInt64() == last))
            {
                return;
            }

            await Task.Delay(100, timeout.Token);
        }
    }

    private async Task StartSourceAsync(string source, params string[] flags)
    {
        var program = source == "bayou" ? ServerProgram.Path : Environment.GetEnvironmentVariable("BAYOU_STAN_SERVER");
        Assert.SkipWhen(string.IsNullOrEmpty(program), "BAYOU_STAN_SERVER names no nats-streaming-server: nothing is copied from one here.");
        _source =
            Own(await ServerProcess.StartAsync(
                new ServerLaunch { Program = program, Directory = _directory.File("source"), Flags = ["-store", "file", .. flags] }));
        _there = await ConnectAsync(_source);
    }

    private async Task<ServerProcess> StartCopyAsync()
    {
        var configuration = _directory.File("copy.conf");
        await File.WriteAllTextAsync(configuration, $$"""
            bayou { mirror { servers: [ "nats://127.0.0.1:{{_source.Port}}" ], channels: [ "orders.>" ], monitoring: "{{_source.Monitoring}}" } }
            """);
        return Own(await ServerProcess.StartAsync(new ServerLaunch { Directory = _directory.File("copy"), Flags = ["-c", configuration] }));
    }

    private async Task<StanClient> ConnectAsync(ServerProcess server, string? id = null) =>
        await StanClient.ConnectAsync(Own(await NatsConnection.ConnectAsync(server.Port)), id);

    private T Own<T>(T one)
        where T : IAsyncDisposable
    {
        _owned.Add(one);
        return one;
    }
}
