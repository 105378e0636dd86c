using System.Net;
using System.Net.Sockets;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Unit.Kit;

public sealed class NatsConnectionTests
{
    /// <summary>A reconnect goes on to the next server after two seconds. A first connect has no next try, and a busy machine can take longer.</summary>
    [Fact]
    public async Task FirstOfSeveralServers_MayBeSlowToGreet()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var connecting = NatsConnection.ConnectAsync([(IPEndPoint)listener.LocalEndpoint, (IPEndPoint)listener.LocalEndpoint]);
        using var socket = await AcceptAsync(listener);
        await Task.WhenAny(connecting, Task.Delay(TimeSpan.FromSeconds(3), TestContext.Current.CancellationToken));
        Assert.False(connecting.IsCompleted);

        await GreetAsync(socket);
        await (await connecting).DisposeAsync();
    }

    /// <summary>The client must outlive every kill, or its gaps would be taken for the server's.</summary>
    [Fact]
    public async Task ReconnectThatGetsNoGreeting_IsTriedAgain()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var connecting = NatsConnection.ConnectAsync(((IPEndPoint)listener.LocalEndpoint).Port, reconnects: true);
        using var first = await AcceptAsync(listener);
        await GreetAsync(first);
        await using var connection = await connecting;

        first.Dispose();
        using var silent = await AcceptAsync(listener);
        using var next = await AcceptAsync(listener);
        Assert.False(connection.Closed.IsCompleted);
    }

    private static Task<Socket> AcceptAsync(TcpListener listener) => listener.AcceptSocketAsync().WaitAsync(Timeouts.Long);

    private static async Task GreetAsync(Socket socket)
    {
        await socket.SendAsync("INFO {}\r\n"u8.ToArray());
        using var reader = new StreamReader(new NetworkStream(socket));
        while (await reader.ReadLineAsync(TestContext.Current.CancellationToken) is not ("PING" or null))
        {
        }

        await socket.SendAsync("PONG\r\n"u8.ToArray());
    }
}
