using System.Diagnostics;
using System.Globalization;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;

namespace Bayou.ClusterTests.Administration;

/// <summary>Publishes 1, 2, 3 and so on with NATS.Net to a stream of three replicas, each until it is acknowledged, and notes the longest wait.</summary>
internal sealed class CountingWriter : IAsyncDisposable
{
    public const string Stream = "COUNT";

    private readonly NatsConnection _nats;
    private readonly NatsJSContext _jetStream;
    private readonly CancellationTokenSource _stopping = new();
    private Task _writing = Task.CompletedTask;
    private int _acknowledged;
    private TimeSpan _longest;

    private CountingWriter(ServerCluster cluster)
    {
        _nats = Connect(cluster.Nodes);
        _jetStream = new NatsJSContext(_nats);
    }

    public int Acknowledged => Volatile.Read(ref _acknowledged);

    public static async Task<CountingWriter> StartAsync(ServerCluster cluster)
    {
        var writer = new CountingWriter(cluster);
        await writer._jetStream.CreateStreamAsync(new StreamConfig(Stream, [Stream]) { NumReplicas = 3 });
        writer._writing = Task.Run(writer.WriteAsync);
        await writer.ProgressAsync();
        return writer;
    }

    /// <summary>Reads the stream through one server. It must begin with the numbers up to <paramref name="count"/>, each once.</summary>
    public static async Task RequireAsync(ClusterNode node, int count)
    {
        await using var nats = Connect([node]);
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        var consumer = await new NatsJSContext(nats).CreateOrderedConsumerAsync(Stream, cancellationToken: timeout.Token);
        var read = await consumer.ConsumeAsync<string>(cancellationToken: timeout.Token).Take(count).Select(static one => one.Data).ToListAsync(timeout.Token);
        Assert.Equal(Enumerable.Range(1, count).Select(static number => number.ToString(CultureInfo.InvariantCulture)), read);
    }

    /// <summary>Completes when twenty more messages are acknowledged.</summary>
    public async Task ProgressAsync()
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        for (var wanted = Acknowledged + 20; Acknowledged < wanted;)
        {
            await Task.Delay(20, timeout.Token);
        }
    }

    /// <summary>Stops, and checks through each server that nothing is lost and no publish has waited for long.</summary>
    public async Task FinishAsync(ServerCluster cluster)
    {
        await ProgressAsync();
        await _stopping.CancelAsync();
        await _writing;
        foreach (var node in cluster.Running)
        {
            await RequireAsync(node, Acknowledged);
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{Acknowledged} messages, longest wait {_longest.TotalSeconds:0.00} s");
        Assert.True(_longest < TimeSpan.FromSeconds(5), $"A publish waited for {_longest}.\n{cluster.Logs}");
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _writing;
        await _nats.DisposeAsync();
        _stopping.Dispose();
    }

    private static NatsConnection Connect(IEnumerable<ClusterNode> nodes) => new(new NatsOpts
    {
        Url = string.Join(',', nodes.Select(static node => node.Endpoint)),
        ReconnectWaitMin = TimeSpan.FromMilliseconds(100),
        ReconnectWaitMax = TimeSpan.FromMilliseconds(200),
    });

    private async Task WriteAsync()
    {
        var waiting = Stopwatch.StartNew();
        while (!_stopping.IsCancellationRequested)
        {
            var number = (Acknowledged + 1).ToString(CultureInfo.InvariantCulture);
            using var attempt = new CancellationTokenSource(TimeSpan.FromSeconds(1));
            try
            {
                var ack = await _jetStream.PublishAsync(Stream, number, opts: new NatsJSPubOpts { MsgId = number }, cancellationToken: attempt.Token);
                if (ack.Error is null)
                {
                    _longest = waiting.Elapsed > _longest ? waiting.Elapsed : _longest;
                    Interlocked.Increment(ref _acknowledged);
                    waiting.Restart();
                }
            }
            catch (Exception exception) when (exception is NatsException or OperationCanceledException)
            {
                // The same number goes out again, under the same id.
            }

            await Task.Delay(5, CancellationToken.None);
        }
    }
}
