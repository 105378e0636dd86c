using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Backups;

/// <summary>
/// Clients whose messages move between streams: jobs that all become dead letters, orders that a source takes from a work queue, values of a bucket, and
/// readings for two MQTT sessions. Each payload is a number that is sent once, so a message in doubt is never repeated.
/// </summary>
internal sealed class BackupLoad(NatsConnection nats, IReadOnlyList<int> mqttPorts)
{
    public const int KeyCount = 10;

    /// <summary>The device that never returns, and the one that acknowledges all the time.</summary>
    public const string AwayDevice = "away";

    public const string BusyDevice = "busy";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>The payloads that were acknowledged, in order.</summary>
    public ConcurrentQueue<string> Jobs { get; } = new();

    public ConcurrentQueue<string> Orders { get; } = new();

    public ConcurrentQueue<string> Values { get; } = new();

    public ConcurrentQueue<string> Readings { get; } = new();

    /// <summary>The readings that the busy device has received. A backup need not have them.</summary>
    public ConcurrentQueue<string> Received { get; } = new();

    public static string KeyOf(int value) => $"$KV.state.{value % KeyCount}";

    public async Task SetUpAsync(CancellationToken cancellation)
    {
        await CreateAsync("DEAD", """ "subjects":["dead"] """);
        await CreateAsync("JOBS", """ "retention":"workqueue" """);
        await CreateAsync("ORDERS", """ "retention":"workqueue" """);
        await CreateAsync("ALL", """ "sources":[{"name":"ORDERS"}] """);
        await CreateAsync("KV_state", """ "subjects":["$KV.state.>"],"max_msgs_per_subject":1 """);
        await nats.AskJetStreamAsync(
            "CONSUMER.CREATE.JOBS.worker",
            """{"stream_name":"JOBS","config":{"durable_name":"worker","ack_policy":"explicit","metadata":{"bayou.dead_letters":"DEAD"}}}""");
        foreach (var id in (string[])[AwayDevice, BusyDevice])
        {
            using var device = new MqttDevice(static _ => { });
            await device.ConnectAsync(mqttPorts[0], id, cancellation);
            await device.SubscribeAsync(cancellation);
        }

        Task CreateAsync(string name, string settings) =>
            nats.AskJetStreamAsync($"STREAM.CREATE.{name}", $$"""{"name":"{{name}}","num_replicas":3,{{settings}}}""");
    }

    public Task RunAsync(CancellationToken end) => Task.WhenAll(
        PublishAsync(static _ => "JOBS", Jobs, end), PublishAsync(static _ => "ORDERS", Orders, end), PublishAsync(KeyOf, Values, end), GiveUpJobsAsync(end),
        MeasureAsync(end));

    private static async Task<bool> PauseAsync(CancellationToken end)
    {
        await Task.Delay(Pause, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !end.IsCancellationRequested;
    }

    private async Task PublishAsync(Func<int, string> subjectOf, ConcurrentQueue<string> acknowledged, CancellationToken end)
    {
        for (var number = 1; await PauseAsync(end); number++)
        {
            if (await TryRequestAsync(subjectOf(number), $"{number}") is { IsNoResponders: false } answer
                && !JsonElement.Parse(answer.Payload).TryGetProperty("error", out _))
            {
                acknowledged.Enqueue($"{number}");
            }
        }
    }

    private async Task GiveUpJobsAsync(CancellationToken end)
    {
        var inbox = $"_INBOX.{UniqueName.Next("worker")}";
        nats.Subscribe(inbox, job =>
        {
            if (job.ReplyTo.Length > 0)
            {
                nats.Publish(job.ReplyTo, "+TERM"u8);
            }
        });
        while (await PauseAsync(end))
        {
            nats.Publish("$JS.API.CONSUMER.MSG.NEXT.JOBS.worker", """{"batch":10,"no_wait":true}"""u8, inbox);
        }
    }

    /// <summary>The busy device publishes the readings, and goes on at the next server when its connection fails.</summary>
    private async Task MeasureAsync(CancellationToken end)
    {
        for (var (turn, number) = (0, 0); await PauseAsync(end); turn++)
        {
            using var device = new MqttDevice(Received.Enqueue);
            using var limit = new CancellationTokenSource(Patience);
            try
            {
                await device.ConnectAsync(mqttPorts[turn % mqttPorts.Count], BusyDevice, limit.Token);
                while (await PauseAsync(end))
                {
                    limit.CancelAfter(Patience);
                    await device.PublishAsync($"{++number}", limit.Token);
                    Readings.Enqueue($"{number}");
                }
            }
            catch (Exception exception) when (exception is IOException or SocketException or OperationCanceledException)
            {
                // The server was killed, or waits for a new leader.
            }
        }
    }

    private async Task<NatsMessage?> TryRequestAsync(string subject, string payload)
    {
        try
        {
            return await nats.RequestAsync(subject, Encoding.UTF8.GetBytes(payload), Patience);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
