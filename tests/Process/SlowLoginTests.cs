using System.Net;
using System.Net.Sockets;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests;

[Trait("Stage", "extended")]
public sealed class SlowLoginTests
{
    /// <summary>At this cost a comparison takes hours, so no test sees its end.</summary>
    private const string Hash = "$2a$28$abcdefghijklmnopqrstuu5s2v8.iXieOjg/.AySBTTZIIVFJeBui";

    [Fact]
    public async Task Clients_are_served_while_the_passwords_of_routes_are_compared()
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var directory = new TemporaryDirectory();
        var (file, port) = (directory.File("routes.conf"), FreePort.Find());
        await File.WriteAllTextAsync(file, $$"""
            cluster { name: here, listen: 127.0.0.1:{{port}}, authorization { user: route, password: "{{Hash}}", timeout: 1 } }
            """, cancellation);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });

        // Enough to meet every thread that reads from sockets.
        await Task.WhenAll(Enumerable.Range(0, 2 * Environment.ProcessorCount).Select(_ => LogInAsync())).WaitAsync(Timeouts.Long, cancellation);

        await using var client = await NatsConnection.ConnectAsync(server.Port);
        await client.RoundTripAsync();
        await server.KillAsync();

        async Task LogInAsync()
        {
            using var route = new TcpClient();
            await route.ConnectAsync(IPAddress.Loopback, port, cancellation);
            using var lines = new StreamReader(route.GetStream());
            Assert.StartsWith("INFO ", await lines.ReadLineAsync(cancellation), StringComparison.Ordinal);
            await route.GetStream().WriteAsync("CONNECT {\"user\":\"route\",\"pass\":\"wrong\"}\r\n"u8.ToArray(), cancellation);
            Assert.Contains("Authentication Timeout", await lines.ReadToEndAsync(cancellation), StringComparison.Ordinal);
        }
    }
}
