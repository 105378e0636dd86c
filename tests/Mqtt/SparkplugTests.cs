using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A certificate has the payload of its birth, so a <c>deny</c> of the birth must cover it.</summary>
[Trait("Stage", "extended")]
public sealed class SparkplugTests
{
    private const string Certificates = "$sparkplug/certificates/spBv1.0";

    [Fact]
    public async Task A_user_neither_gets_nor_forges_the_certificate_of_a_denied_birth()
    {
        await using var server = new MqttServer
        {
            More = """
                no_auth_user: node
                authorization {
                  timeout: 60
                  users: [
                    { user: node }
                    { user: guest, password: g, permissions { publish { deny: "spBv1//0.secret.>" }, subscribe { deny: "*.secret.>" } } }
                  ]
                }
                """,
        };
        using var node = await ConnectAsync(await server.GetPortAsync());
        using var guest = await ConnectAsync(server.Port, new Hello(5) { Login = ("guest", "g") });
        await using var program = await server.ConnectNatsAsync("guest:g@");
        await using var all = await NatsTests.SubscribeAsync(program, "$sparkplug.>");
        await node.PublishAsync("spBv1.0/secret/NBIRTH/edge", "retained");
        Assert.Equal(0x87, await guest.SubscribeAsync($"{Certificates}/secret/NBIRTH/edge"));
        Assert.Equal(0, await guest.SubscribeAsync($"{Certificates}/#"));
        await node.PublishAsync("spBv1.0/secret/DBIRTH/edge/pump", "live");
        await node.PublishAsync("spBv1.0/open/NBIRTH/edge", "allowed");

        Assert.Equal(("allowed", "allowed"), (await guest.TakeAsync(), (await NatsTests.NextAsync(all)).Data));
        Assert.Equal(0x87, await guest.PublishAsync($"{Certificates}/secret/NBIRTH/edge", "forged", retain: true));
    }

    [Theory]
    [InlineData("", "deny_exports: \"spBv1//0.secret.>\"", true), InlineData("", "deny_imports: \"spBv1//0.secret.>\"", false)]
    [InlineData("publish", "", true), InlineData("subscribe", "", false)]
    public async Task The_certificate_of_a_denied_birth_passes_no_leaf_connection(string right, string remote, bool isFromEdge)
    {
        var (leafPort, permissions) = (FreePort.Find(), right == "" ? "" : $"permissions {{ {right} {{ deny: \"spBv1//0.secret.>\" }} }}");
        await using var hub = new MqttServer
        {
            More = $$"""
                no_auth_user: node
                authorization { timeout: 60, users: [ { user: node }, { user: leaf, password: l, {{permissions}} } ] }
                leafnodes { listen: "127.0.0.1:{{leafPort}}", authorization { timeout: 60 } }
                """,
        };
        await using var edge = new MqttServer { More = $"leafnodes {{ remotes: [ {{ url: \"nats://leaf:l@127.0.0.1:{leafPort}\", {remote} }} ] }}" };
        var (hubPort, edgePort) = (await hub.GetPortAsync(), await edge.GetPortAsync());
        using var node = await ConnectAsync(isFromEdge ? edgePort : hubPort);
        using var watcher = await ConnectAsync(isFromEdge ? hubPort : edgePort);
        await watcher.SubscribeAsync($"{Certificates}/#");

        // A probe that arrives shows that the other side knows of the subscription.
        var first = watcher.TakeAsync();
        await Eventually.HoldsAsync(async () =>
        {
            await node.PublishAsync("spBv1.0/open/NBIRTH/edge", "probe");
            return first.IsCompleted;
        });
        await node.PublishAsync("spBv1.0/secret/NBIRTH/edge", "denied");
        await node.PublishAsync("spBv1.0/open/NBIRTH/edge", "allowed");
        var received = await first;
        while (received == "probe")
        {
            received = await watcher.TakeAsync();
        }

        Assert.Equal("allowed", received);
    }
}
