using System.Net;
using System.Net.Sockets;
using Bayou.Silo;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class MonitoringPortConnectionTests
{
    /// <summary>A backup only reads, so nothing else would tell it that the server has lost its power.</summary>
    [Fact]
    public async Task ConnectionOfACommand_IsProbed()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var handler = Assert.IsType<SocketsHttpHandler>(CommandEnvironment.OfProcess().CreateHttpHandler());
        (bool IsOn, int Seconds) probes = default;
        handler.UseProxy = false;
        handler.PlaintextStreamFilter = (connection, _) =>
        {
            var socket = ((NetworkStream)connection.PlaintextStream).Socket;
            probes = (socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive) is not 0,
                (int)socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime)!);
            throw new IOException("The test needs no answer.");
        };
        using var client = new HttpClient(handler);

        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync(new Uri($"http://{server.LocalEndpoint}"), TestContext.Current.CancellationToken));

        Assert.True(probes.IsOn);
        Assert.InRange(probes.Seconds, 1, 60);
    }
}
