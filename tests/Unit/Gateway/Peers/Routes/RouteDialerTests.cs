using System.Net;
using System.Net.Sockets;
using Bayou.Gateway;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Records.Network;
using Bayou.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Bayou.Unit.Gateway.Peers.Routes;

/// <summary>Servers that know each other by one name, such as those behind a headless service of Kubernetes.</summary>
public sealed class RouteDialerTests
{
    private static readonly IPAddress Own = IPAddress.Parse("127.0.0.1");
    private static readonly IPAddress Other = IPAddress.Parse("127.0.0.2");

    private readonly int _port = FreePort.Find();

    [Fact]
    public async Task NameThatLedToThisServerItself_LeadsToTheOthers()
    {
        await using var other = await StartAsync(Other, lookup: null);
        var lookups = new Queue<IPAddress[]>([[Own]]);
        await using var server = await StartAsync(Own, (_, _) => Task.FromResult(lookups.TryDequeue(out var first) ? first : [Own, Other]));
        await MeetAsync(server, 1);
    }

    /// <summary>With one route each, four servers could end as two pairs.</summary>
    [Fact]
    public async Task NameOfManyServers_LeadsToAllOfThem()
    {
        var third = IPAddress.Parse("127.0.0.3");
        await using var one = await StartAsync(Other, lookup: null);
        await using var two = await StartAsync(third, lookup: null);
        await using var server = await StartAsync(Own, (_, _) => Task.FromResult<IPAddress[]>([Other, third]));
        await MeetAsync(server, 2);
    }

    [Fact]
    public async Task ServersThatWereHeardOf_AreDialedInABoundedNumber()
    {
        var lookups = 0;
        await using var server = await StartAsync(Own, async (host, cancellation) =>
        {
            if (host != "everybody")
            {
                Interlocked.Increment(ref lookups);
            }

            await Task.Delay(Timeout.Infinite, cancellation);
            return [];
        });
        var dialer = server.Services.GetRequiredService<RouteDialer>();
        using var stopping = new CancellationTokenSource();
        for (var i = 0; i < 2000; i++)
        {
            dialer.DialHeardOf(new RouteUrl($"server-{i}", _port), stopping.Token);
        }

        await stopping.CancelAsync();
        await server.StopAsync(TestContext.Current.CancellationToken);
        await dialer.WhenDoneAsync();
        Assert.InRange(lookups, 1, 256);
    }

    [Fact]
    public async Task ServerHeardOfWithoutAPassword_IsNeverSentOne_AndIsLeftOnceThatIsRequired()
    {
        var cancellation = TestContext.Current.CancellationToken;
        await using var server = await StartAsync(Own, lookup: null);
        var (mesh, dialer) = (server.Services.GetRequiredService<RouteMesh>(), server.Services.GetRequiredService<RouteDialer>());
        using var stranger = new TcpListener(Own, 0);
        using var stopping = new CancellationTokenSource(Timeouts.Long);
        stranger.Start();
        mesh.Follow(mesh.Options with { ConnectRetries = 100 });
        dialer.DialHeardOf(new RouteUrl(Own.ToString(), ((IPEndPoint)stranger.LocalEndpoint).Port), stopping.Token);
        using (await stranger.AcceptTcpClientAsync(stopping.Token))
        {
            mesh.Follow(mesh.Options with { User = "u", Password = "secret", OtherPassword = "" });
        }

        using var again = await stranger.AcceptTcpClientAsync(stopping.Token);
        using var lines = new StreamReader(again.GetStream());
        Assert.DoesNotContain("secret", await lines.ReadLineAsync(stopping.Token), StringComparison.Ordinal);

        mesh.Follow(mesh.Options with { OtherPassword = null });
        dialer.DialConfigured(cancellation);
        Assert.True(dialer.WhenDoneAsync().IsCompleted);
        await lines.ReadToEndAsync(stopping.Token);
    }

    private static async Task MeetAsync(WebApplication server, int count)
    {
        var mesh = server.Services.GetRequiredService<RouteMesh>();
        var met = new TaskCompletionSource();
        mesh.Grown += Look;
        Look();
        await met.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);

        void Look()
        {
            if (mesh.Routes.Length == count)
            {
                met.TrySetResult();
            }
        }
    }

    private async Task<WebApplication> StartAsync(IPAddress address, Func<string, CancellationToken, Task<IPAddress[]>>? lookup)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        if (lookup is not null)
        {
            builder.Services.AddSingleton<INetwork>(new NamedNetwork(lookup));
        }

        builder.Services.AddGateway(new GatewayOptions
        {
            Host = IPAddress.Loopback,
            Port = 0,
            Cluster = new ClusterOptions
            {
                Name = "east",
                Host = address,
                Port = _port,
                Routes = lookup is null ? [] : [new RouteUrl("everybody", _port)],
            },
        });
        var server = builder.Build();
        await server.StartAsync(TestContext.Current.CancellationToken);
        return server;
    }
}
