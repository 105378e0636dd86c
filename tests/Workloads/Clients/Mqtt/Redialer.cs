using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>Connects a client to any process of a site whenever it has no connection, more slowly after each one that has failed at once.</summary>
/// <param name="client">The client.</param>
/// <param name="site">Its site.</param>
/// <param name="random">Draws servers and pauses.</param>
/// <param name="hello">Makes each CONNECT.</param>
public sealed class Redialer(MqttClient client, Site site, Random random, Func<MqttHello> hello)
{
    private const double LongestPauseSeconds = 4;

    private TimeSpan? _absence;
    private bool _isStopped;

    /// <summary>All connections so far, accepted or not.</summary>
    public List<MqttConnection> Connections { get; } = [];

    private World World => client.World;

    public void Start() => World.Detach(client.Name, DialAsync());

    /// <summary>Ends the connection, if there is one, and comes back after a time or when the storm is over.</summary>
    public void Leave(Ending ending, TimeSpan absence)
    {
        if (client.Connection is { } connection)
        {
            _absence = absence;
            connection.End(ending);
        }
    }

    public void Stop()
    {
        _isStopped = true;
        Connections.LastOrDefault()?.End(client.Connection is null ? Ending.Crash : Ending.Goodbye);
    }

    /// <summary>Waits for a connection, and throws if that is overdue.</summary>
    public async Task RequireConnectedAsync(string symptom)
    {
        if (!await World.EventuallyAsync(() => Task.FromResult(client.Connection is not null)))
        {
            throw new StuckException(symptom, $"{this}");
        }
    }

    public override string ToString() =>
        $"{client.Name} last got {string.Join(", ", Connections.TakeLast(3).Select(static one => $"0x{one.Reason:X2} ({one.Ending}) at {one.Server}"))}";

    private async Task DialAsync()
    {
        for (var pause = 0.1; !_isStopped && !World.Ended.IsCancellationRequested;)
        {
            if (await client.DialAsync(random.Pick(site.Processes), hello) is { } connection)
            {
                Connections.Add(connection);
                if (_isStopped)
                {
                    connection.End(Ending.Crash);
                }

                await connection.Ended;
                pause = _absence is not null || World.Now - connection.AcceptedAt > TimeSpan.FromSeconds(1) ? 0.1 : pause;
            }

            var longest = LongestPauseSeconds * (World.IsStorming ? World.Slowness : 1);
            pause = Math.Min(longest, pause * 1.6);
            await World.WaitAsync(_absence ?? random.Seconds(pause / 3, pause), World.IsStorming ? World.StormEnded : World.Ended);
            _absence = null;
        }
    }
}
