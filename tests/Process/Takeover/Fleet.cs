using Bayou.TestKit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Several sites, and the servers that run on them, which all end with the test.</summary>
internal sealed class Fleet(int count) : IAsyncDisposable
{
    private readonly int[] _routePorts = [.. Enumerable.Range(0, count).Select(static _ => FreePort.Find())];
    private readonly List<ServerProcess> _started = [];

    public Site[] Sites { get; } = [.. Enumerable.Range(0, count).Select(static _ => new Site())];

    public static string UrlsOf(IEnumerable<int> ports) => string.Join(", ", ports.Select(static port => $"\"nats://127.0.0.1:{port}\""));

    /// <summary>The settings that make a site a member of a cluster.</summary>
    public string Member(int place, string cluster, Range members) => $$"""
        server_name: n{{place}}
        cluster { name: {{cluster}}, listen: "127.0.0.1:{{_routePorts[place]}}", routes: [ {{UrlsOf(_routePorts[members])}} ] }
        """;

    public async Task<ServerProcess> KeepAsync(Task<ServerProcess> starting)
    {
        var server = await starting;
        lock (_started)
        {
            _started.Add(server);
        }

        return server;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _started)
        {
            await server.DisposeAsync();
        }

        Array.ForEach(Sites, static site => site.Dispose());
    }
}
