using Bayou.Checker;
using NATS.Client.Core;
using NATS.Client.JetStream;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>Base of workloads on NATS.Net. One client changes something, and another one, at another server, must see that at once.</summary>
internal abstract class LibraryWorkload(string name) : Workload(name)
{
    /// <summary>A request that was lost takes longer than a client may have to wait, so that it is noticed.</summary>
    private static readonly TimeSpan RequestTimeout = Calm.AnswerLimit + TimeSpan.FromSeconds(1);

    private readonly List<NatsConnection> _connections = [];

    protected NatsJSContext Writer { get; private set; } = null!;

    protected NatsJSContext Reader { get; private set; } = null!;

    public override async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections)
        {
            await connection.DisposeAsync();
        }

        await base.DisposeAsync();
    }

    protected override async Task OpenAsync() => (Writer, Reader) = (await ConnectAsync(0), await ConnectAsync(1));

    /// <summary>Repeats a call until it succeeds. The call must be safe to repeat: it may have taken effect although its reply was lost.</summary>
    protected Task<T> AgainAsync<T>(string what, string details, Func<CancellationToken, ValueTask<T>> call) =>
        Surroundings.RepeatAsync(what, details, async () =>
        {
            using var deadline = new CancellationTokenSource(2 * RequestTimeout);
            try
            {
                return (await call(deadline.Token), (string?)null);
            }
            catch (Exception exception) when (exception is NatsException or OperationCanceledException)
            {
                return (default(T), $"{exception.GetType().Name}: {exception.Message}");
            }
        });

    /// <summary>Compares what a reader sees with what was written before it looked.</summary>
    protected void Require(string what, object? expected, object? found)
    {
        if (!Equals(expected, found))
        {
            Surroundings.Find(Anomaly.StaleRead, $"{what} is {found ?? "nothing"} and was to be {expected ?? "nothing"}");
        }
    }

    private async Task<NatsJSContext> ConnectAsync(int first)
    {
        var connection = new NatsConnection(new NatsOpts
        {
            Url = string.Join(',', Surroundings.Servers(first)),
            NoRandomize = true,
            ReconnectWaitMin = TimeSpan.FromMilliseconds(100),
            ReconnectWaitMax = TimeSpan.FromMilliseconds(500),
            RequestTimeout = RequestTimeout,
        });
        _connections.Add(connection);
        await connection.ConnectAsync();
        return new NatsJSContext(connection, new NatsJSOpts(connection.Opts, requestTimeout: RequestTimeout));
    }
}
