using System.Net;
using Bayou.Gateway;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>The moment of a reload that adds <c>forward</c>, from which an outbox that exists stores again.</summary>
public sealed class AddedForwardTests : IAsyncDisposable
{
    private static readonly ForwardOptions Forward = new() { Subjects = ["sales"] };

    private readonly int _port = FreePort.Find();
    private readonly List<WebApplication> _servers = [];
    private readonly TaskCompletionSource<bool> _passes = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            await server.StopAsync();
            await server.DisposeAsync();
        }
    }

    [Fact]
    public async Task Connection_ThatFinishesItsLoginMeanwhile_CarriesNoMessage()
    {
        var leaf = await StartLeafAsync();
        var accounts = leaf.GetRequiredService<AccountTable>();
        leaf.GetRequiredService<LeafRegistry>().Closed += hub =>
            _passes.TrySetResult(hub.Router.CreateDispatcher().TryForward(hub, new PublishedMessage { Subject = "sales"u8 }, isForApi: true));

        // The account arrives between the login and the registration of its first connection.
        accounts.Arrivals.Greet(account =>
        {
            if (account == accounts.Global)
            {
                AddForward(leaf);
            }

            return static () => { };
        });
        Assert.Null(leaf.GetRequiredService<CurrentSettings>().Options.Leaves.Remotes[0].Forward);
        await StartHubAsync();

        Assert.False(await _passes.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task MessageOfTheHub_ThatIsBeingReadMeanwhile_IsNotStored()
    {
        var centre = new InternalPublishers((await StartHubAsync()).GetRequiredService<AccountTable>().Global.Router);
        var leaf = await StartLeafAsync();
        var global = leaf.GetRequiredService<AccountTable>().Global;
        global.Router.Subscribe("sales"u8, new LateOutbox(leaf, new(leaf.GetRequiredService<CurrentSettings>(), global.Name), _passes));
        await Eventually.HoldsAsync(() => Task.FromResult(centre.Reaches("sales")));

        centre.Send("sales"u8, replyTo: [], payload: []);

        Assert.False(await _passes.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken));
    }

    private static void AddForward(IServiceProvider leaf)
    {
        var (reload, options) = (leaf.GetRequiredService<GatewayReload>(), leaf.GetRequiredService<CurrentSettings>().Options);
        reload.Apply(reload.Prepare(options with { Leaves = options.Leaves with { Remotes = [options.Leaves.Remotes[0] with { Forward = Forward }] } }));
    }

    private Task<IServiceProvider> StartHubAsync() => StartAsync(new() { IsUsed = true, Host = IPAddress.Loopback, Port = _port });

    private Task<IServiceProvider> StartLeafAsync() =>
        StartAsync(new() { IsUsed = true, Remotes = [new LeafRemote { Urls = [new LeafUrl("nats-leaf", new RouteUrl("127.0.0.1", _port))] }] });

    private async Task<IServiceProvider> StartAsync(LeafOptions leaves)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddGateway(new GatewayOptions { Host = IPAddress.Loopback, Port = 0, MonitoringPort = 0, Leaves = leaves });
        _servers.Add(builder.Build());
        await _servers[^1].StartAsync(TestContext.Current.CancellationToken);
        return _servers[^1].Services;
    }

    /// <summary>Decides on a message just after the reload.</summary>
    private sealed class LateOutbox(IServiceProvider leaf, OutboxRetirement retirement, TaskCompletionSource<bool> stores) : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message)
        {
            AddForward(leaf);
            stores.SetResult(!retirement.Excludes(new StreamConfig { Name = Forward.Stream, Subjects = ["sales"] }, message));
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush.
        }
    }
}
