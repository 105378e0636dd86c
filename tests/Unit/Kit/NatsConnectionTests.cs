using System.Net;
using System.Net.Sockets;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Unit.Kit;

public sealed class NatsConnectionTests
{
    /// <summary>A reconnect goes on to the next server after two seconds. A first connect has no next try, and a busy machine can take longer.</summary>
    [Fact]
    public async Task FirstOfSeveralServers_MayBeSlowToGreet()
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var connecting = NatsConnection.ConnectAsync([(IPEndPoint)listener.LocalEndpoint, (IPEndPoint)listener.LocalEndpoint]);
        using var socket = await listener.AcceptSocketAsync(cancellation);
        await Task.WhenAny(connecting, Task.Delay(TimeSpan.FromSeconds(3), cancellation));
        Assert.False(connecting.IsCompleted);

        await socket.SendAsync("INFO {}\r\n"u8.ToArray());
        using var reader = new StreamReader(new NetworkStream(socket));
        while (await reader.ReadLineAsync(cancellation) is not ("PING" or null))
        {
        }

        await socket.SendAsync("PONG\r\n"u8.ToArray());
        await (await connecting).DisposeAsync();
    }
}
