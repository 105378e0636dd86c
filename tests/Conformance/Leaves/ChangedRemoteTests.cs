using System.Net;
using Bayou.Gateway;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>A hub and its leaf in this process, where a test can look at the moment of a reload.</summary>
public sealed class ChangedRemoteTests
{
    /// <summary>An outbox that exists stores from this moment on, so the hub would get a message twice. That holds for a publish under way too.</summary>
    [Fact]
    public async Task Nothing_goes_to_the_hub_directly_once_a_reload_has_added_forward()
    {
        var port = FreePort.Find();
        var remote = new LeafRemote { Urls = [new LeafUrl("nats-leaf", new RouteUrl("127.0.0.1", port))] };
        await using var hub = await GatewayServer.StartAsync(new() { Leaves = new() { IsUsed = true, Host = IPAddress.Loopback, Port = port } });
        await using var leaf = await GatewayServer.StartAsync(new() { Leaves = new() { IsUsed = true, Remotes = [remote] } });
        await using var centre = await NatsConnection.ConnectAsync(hub.Port);
        centre.Subscribe("sales");
        var router = leaf.Services.GetRequiredService<AccountTable>().Global.Router;
        var till = new InternalPublishers(router);
        await Eventually.HoldsAsync(() => Task.FromResult(till.Reaches("sales")));
        var (reload, options) = (leaf.Services.GetRequiredService<GatewayReload>(), leaf.Services.GetRequiredService<CurrentSettings>().Options);
        var forwarding = options with { Leaves = options.Leaves with { Remotes = [remote with { Forward = new() { Subjects = ["sales"] } }] } };

        // The reload meets a publish that has found its receivers, at the place of an outbox. The connection is busy reading, so it cannot end meanwhile.
        var counted = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var outbox = router.Subscribe("sales"u8, new Actor(() => reload.Apply(reload.Prepare(forwarding))));
        router.Subscribe("sell"u8, new Actor(() => counted.SetResult(till.Send("sales"u8, replyTo: [], payload: []))));
        await using var clerk = await NatsConnection.ConnectAsync(leaf.Port);
        clerk.Subscribe("sell");
        await Site.SettleAsync(centre, clerk);
        centre.Publish("sell", []);

        Assert.Equal(1, await counted.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken));
        router.Unsubscribe(outbox);
        Assert.False(till.Reaches("sales"));
    }

    private sealed class Actor(Action act) : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message) => act();

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush.
        }
    }
}
