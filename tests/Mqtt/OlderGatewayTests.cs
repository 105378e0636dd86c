using System.Net;
using System.Net.Sockets;
using System.Text;
using Bayou.TestKit;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A gateway of 0.4.0 trims the log without regard to stored shared subscriptions, and no format level counts it.</summary>
public sealed class OlderGatewayTests
{
    [Fact]
    public async Task A_shared_subscription_is_stored_only_once_the_older_gateway_is_gone()
    {
        var routePort = FreePort.Find();
        await using var server = new MqttServer { More = $"server_name: new\ncluster {{ name: mixed, listen: \"127.0.0.1:{routePort}\" }}" };
        var process = await server.GetAsync();
        using var gateway = new TcpClient();
        await JoinAsync(gateway, server, routePort);

        using var member = await ConnectAsync(server.Port, Hello.Lasting(5));
        await member.SubscribeAsync("$share/workers/jobs", 1);
        Assert.Equal(1, await CountRecordsAsync());

        gateway.Close();
        Assert.Equal(0x98, await member.ExpectEndAsync());
        Assert.Equal(2, await CountRecordsAsync());

        async Task<int> CountRecordsAsync() => (await process.GetPageAsync("/mqttz")).GetProperty("sessions").GetArrayLength();
    }

    /// <summary>That gateway would not understand a pass, and repeat all that the client has got behind the skipped messages.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task Denied_messages_are_listed_longer_while_the_older_gateway_runs_and_none_is_lost()
    {
        const int Page = 800;
        var (routePort, hello) = (FreePort.Find(), Hello.Lasting());
        await using var server = new MqttServer
        {
            More = $$"""
                server_name: new
                cluster { name: mixed, listen: "127.0.0.1:{{routePort}}" }
                no_auth_user: all
                authorization { timeout: 120, users: [ { user: all }, { user: no_a, password: p, permissions { subscribe { deny: a } } } ] }
                """,
        };
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync("+", 2);
        await first.DisconnectAsync();
        using var gateway = new TcpClient();
        await JoinAsync(gateway, server, routePort);

        using var device = await ConnectAsync(server.Port, hello with { Login = ("no_a", "p") });
        using var publisher = await ConnectAsync(server.Port);
        await PublishAsync(from: 0);
        await publisher.PublishAsync("x", "saves the session", qos: 2);
        var saving = await device.ReceiveAsync();

        await using var nats = await server.ConnectNatsAsync();
        var sessions = await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_sessions");
        var record = await sessions.GetAsync(new() { LastBySubj = OwnStreamTests.SessionSubjectOf(hello.Id) });
        Assert.DoesNotContain("\"passes\"", Encoding.UTF8.GetString(record.Message.Data.Span), StringComparison.Ordinal);

        await device.AckAsync(PubRec, saving.Id);
        await device.ExpectAckAsync(PubRel, saving.Id);
        await device.AckAsync(PubComp, saving.Id);
        await PublishAsync(from: Page);
        await PublishAsync(from: 2 * Page);
        await publisher.PublishAsync("x", "behind them");
        await device.TakeAsync();
        await device.DisconnectAsync();
        using var back = await ConnectAsync(server.Port, hello);
        for (var number = 1; number <= 3 * Page; number++)
        {
            Assert.Equal($"{number}", await back.TakeAsync());
        }

        async Task PublishAsync(int from)
        {
            await publisher.SendAsync([.. Enumerable.Range(from + 1, Page).SelectMany(id => publisher.EncodePublish("a", $"{id}", 1, id))]);
            for (var id = from + 1; id <= from + Page; id++)
            {
                await publisher.ExpectAckAsync(PubAck, id);
            }
        }
    }

    private static async Task JoinAsync(TcpClient gateway, MqttServer server, int routePort)
    {
        var process = await server.GetAsync();
        await gateway.ConnectAsync(IPAddress.Loopback, routePort);
        await gateway.GetStream().WriteAsync(Encoding.ASCII.GetBytes("""
            CONNECT {"name":"OLD","cluster":"mixed","headers":true}
            INFO {"server_id":"OLD","server_name":"old","version":"2.12.0","host":"127.0.0.1","port":1,"cluster":"mixed","bayou":{"version":"0.4.0"}}

            """.ReplaceLineEndings("\r\n")));
        await process.WaitForPageAsync("/routez", static page => page.GetProperty("num_routes").GetInt32() == 1);
    }
}
