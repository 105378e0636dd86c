using System.Net;
using System.Net.Sockets;
using System.Text;
using Bayou.TestKit;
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
        await gateway.ConnectAsync(IPAddress.Loopback, routePort);
        await gateway.GetStream().WriteAsync(Encoding.ASCII.GetBytes("""
            CONNECT {"name":"OLD","cluster":"mixed","headers":true}
            INFO {"server_id":"OLD","server_name":"old","version":"2.12.0","host":"127.0.0.1","port":1,"cluster":"mixed","bayou":{"version":"0.4.0"}}

            """.ReplaceLineEndings("\r\n")));
        await process.WaitForPageAsync("/routez", static page => page.GetProperty("num_routes").GetInt32() == 1);

        using var member = await ConnectAsync(server.Port, Hello.Lasting(5));
        await member.SubscribeAsync("$share/workers/jobs", 1);
        Assert.Equal(1, await CountRecordsAsync());

        gateway.Close();
        Assert.Equal(0x98, await member.ExpectEndAsync());
        Assert.Equal(2, await CountRecordsAsync());

        async Task<int> CountRecordsAsync() => (await process.GetPageAsync("/mqttz")).GetProperty("sessions").GetArrayLength();
    }
}
