using Bayou.Checker;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>
/// Clients of one kind. In each round they make something new, use it while servers come and go, compare it with what they were told, and delete it.
/// </summary>
internal abstract class Workload(string name) : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private StreamClient[] _clients = [];
    private Task _running = Task.CompletedTask;

    /// <summary>Names what it tests, for the report.</summary>
    public string Name => name;

    protected Surroundings Surroundings { get; private set; } = null!;

    public static Workload[] OneOfEach() =>
    [
        new ReaderWorkload(), new QueueWorkload(), new OrderedWorkload(), new KeyWorkload(), new ObjectWorkload(), new SnapshotWorkload(), new BackupWorkload(),
        new TimerWorkload(), new KeyOrderWorkload(), new QuickStreamWorkload(),
    ];

    /// <summary>Connects to all servers, which must be there, and begins.</summary>
    public async Task StartAsync(Surroundings surroundings, Random random)
    {
        Surroundings = surroundings;
        _clients = await Task.WhenAll(Enumerable.Range(0, surroundings.Cluster.Nodes.Count).Select(server =>
            StreamClient.ConnectAsync(surroundings, surroundings.Cluster.Servers(server))));
        await OpenAsync();
        _running = Task.Run(() => RepeatAsync(random));
    }

    /// <summary>Ends with the round that is under way. All servers are up by then.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _running;
        if (Surroundings.Tally.CountOf(Name) == 0)
        {
            Surroundings.Find(Anomaly.Unavailable, "not a single round was finished");
        }
    }

    public virtual async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }

        _stopping.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Prepares what all rounds share, while all servers are there.</summary>
    protected virtual Task OpenAsync() => Task.CompletedTask;

    protected abstract Task RoundAsync(Random random);

    /// <summary>Compares what could not be compared during the run.</summary>
    protected virtual Task FinishAsync() => Task.CompletedTask;

    /// <summary>Waits for some time, or for the end of the run.</summary>
    protected Task RestAsync(TimeSpan time) => Task.WhenAny(Task.Delay(time, _stopping.Token));

    /// <summary>A client at any server.</summary>
    protected StreamClient AnyClient(Random random) => _clients[random.Next(_clients.Length)];

    private async Task RepeatAsync(Random random)
    {
        while (!_stopping.IsCancellationRequested)
        {
            await TryAsync(async () =>
            {
                await RoundAsync(random);
                Surroundings.Tally.Add(Name);
            });
            await RestAsync(Surroundings.Rest);
        }

        await TryAsync(FinishAsync);
    }

    private async Task TryAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (TimeoutException exception)
        {
            Surroundings.Find(Anomaly.Unavailable, exception.Message);
        }
    }
}
