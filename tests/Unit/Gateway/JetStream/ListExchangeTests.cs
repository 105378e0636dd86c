using System.Net;
using System.Reflection;
using Bayou.Gateway;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Interfaces.Streams;
using Bayou.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Two regions in this process, whose metadata are faked.</summary>
public sealed class ListExchangeTests
{
    [Fact]
    public async Task ListThatIsOnlyInMemory_OutlastsAServerOfItsHomeThatLagsBehind()
    {
        await using var west = await StartAsync("west", []);
        var url = new RouteUrl("127.0.0.1", west.Services.GetRequiredService<GatewayEndpoints>().SuperCluster!.Port);
        await using var east = await StartAsync("east", [new() { Name = "west", Urls = [url] }]);

        // The server in the west is never offered the stream that its cluster has.
        Join(west);
        var (exchange, stored) = Join(east);
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (stored.Entries is [])
        {
            await Task.Delay(20, timeout.Token);
            await exchange.CompareAsync("west", isExact: true);
        }

        await exchange.CompareAsync("west", isExact: false);

        Assert.Equal("far", Assert.Single(stored.Entries).Key);
        await Task.WhenAll(east.StopAsync(timeout.Token), west.StopAsync(timeout.Token));
    }

    private static async Task<WebApplication> StartAsync(string name, RemoteClusterOptions[] others)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddGateway(new GatewayOptions
        {
            Host = IPAddress.Loopback,
            Port = 0,
            JetStream = new() { IsEnabled = true },
            SuperCluster = new() { Name = name, Host = IPAddress.Loopback, Port = 0, Clusters = others },
        });
        var server = builder.Build();
        await server.StartAsync();
        return server;
    }

    private static (ListExchange Exchange, StoredLists Stored) Join(WebApplication server)
    {
        var (mesh, grains, time) = (server.Services.GetRequiredService<SuperClusterMesh>(), DispatchProxy.Create<IGrainFactory, Rows>(), TimeProvider.System);
        var calls = new HomeCalls(mesh, static () => true, server.Services.GetRequiredService<CurrentSettings>(), time);
        var stored = new StoredLists(grains, time);
        return (new ListExchange(mesh.Name, calls, stored, grains, time, NullLogger.Instance), stored);
    }

    /// <summary>Stands for the grain factory and the directory of a cluster that has one stream, and cannot store lists.</summary>
    public class Rows : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod?.Name switch
        {
            nameof(IDirectoryGrain.ReadAsync) => Task.FromResult<DirectoryRow[]>([]),
            nameof(IDirectoryGrain.PutAsync) => Task.FromException<bool>(new InvalidOperationException("A server is down.")),
            nameof(IDirectoryGrain.ListOwnAsync) =>
                Task.FromResult<StreamSettings[]>([SettingsCodec.ToSettings(new StreamConfig { Name = "far", Subjects = ["far"] }, "far", created: 1)]),
            _ => Create<IDirectoryGrain, Rows>(),
        };
    }
}
