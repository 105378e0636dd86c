using Bayou.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NATS.Client.Core;

namespace Bayou.Testing;

/// <summary>
/// A server for tests: in this process, in memory, on a port of its own. Any number of them may run side by side, and none knows of another.
/// </summary>
public sealed class BayouTestServer : IAsyncDisposable
{
    private readonly IHost _host;
    private readonly BayouServer _server;

    private BayouTestServer(IHost host) => (_host, _server) = (host, host.Services.GetRequiredService<BayouServer>());

    /// <summary>Where clients connect that take a URL, in this process or another, such as <c>nats://127.0.0.1:39217</c>.</summary>
    public Uri Url => _server.Url;

    /// <summary>How a client of this process connects without a socket: <c>new NatsConnection(server.ClientOptions)</c>.</summary>
    public NatsOpts ClientOptions => _server.ClientOptions;

    /// <summary>Starts one; completes when clients are served.</summary>
    /// <param name="arguments">What the server's command line would say besides, such as <c>"-cid", "orders"</c> for the cluster id.</param>
    /// <exception cref="ArgumentException">The arguments make no sense; the message says what is wrong.</exception>
    public static async Task<BayouTestServer> StartAsync(params string[] arguments)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.AddBayou(["-a", "127.0.0.1", "-p", "-1", "-st", "memory", .. arguments]);
        var host = builder.Build();
        try
        {
            await host.StartAsync();
            return new BayouTestServer(host);
        }
        catch
        {
            await DisposeAsync(host);
            throw;
        }
    }

    /// <summary>Stops it; what it held is gone.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await _host.StopAsync();
        }
        finally
        {
            await DisposeAsync(_host);
        }
    }

    private static ValueTask DisposeAsync(IHost host) => ((IAsyncDisposable)host).DisposeAsync();
}
