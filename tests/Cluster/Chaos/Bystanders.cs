using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Chaos;

/// <summary>A core NATS client on each node. These clients never reconnect, so they reveal a server that closes its connections or restarts.</summary>
internal sealed class Bystanders : IAsyncDisposable
{
    private readonly List<(string Node, NatsConnection Connection)> _clients = [];

    public async Task JoinAsync(ChaosCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            _clients.Add((node.Name, await NatsConnection.ConnectAsync([node.Endpoint])));
        }
    }

    /// <summary>Nodes that have closed the connection.</summary>
    public IEnumerable<string> Dropped => _clients.Where(static client => client.Connection.Closed.IsCompleted).Select(static client => client.Node);

    public async ValueTask DisposeAsync()
    {
        foreach (var (_, connection) in _clients)
        {
            await connection.DisposeAsync();
        }
    }
}
