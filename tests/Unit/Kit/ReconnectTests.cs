using System.Net;
using System.Net.Sockets;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Unit.Kit;

/// <summary>The client of the tests must outlive every kill, or its gaps would be taken for the server's.</summary>
[Trait("Stage", "extended")]
public sealed class ReconnectTests
{
    [Fact]
    public async Task ReconnectThatGetsNoGreeting_IsTriedAgain()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var connecting = NatsConnection.ConnectAsync(((IPEndPoint)listener.LocalEndpoint).Port, reconnects: true);
        using var first = await AcceptAsync();
        await first.SendAsync("INFO {}\r\n"u8.ToArray());
        using var lines = new StreamReader(new NetworkStream(first));
        string? line;
        do
        {
            line = await lines.ReadLineAsync(TestContext.Current.CancellationToken);
        }
        while (line is not (null or "PING"));
        await first.SendAsync("PONG\r\n"u8.ToArray());
        await using var connection = await connecting;

        first.Dispose();
        using var silent = await AcceptAsync();
        using var next = await AcceptAsync();
        await next.SendAsync("INFO {}\r\n"u8.ToArray());
        using var again = new StreamReader(new NetworkStream(next));
        Assert.StartsWith("CONNECT ", await again.ReadLineAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);

        Task<Socket> AcceptAsync() => listener.AcceptSocketAsync().WaitAsync(Timeouts.Long);
    }
}
