using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.Sockets;

public sealed class GatewayListenersTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    public async Task DefaultHost_IsReachedOverBothFamilies_AndCallersKeepTheirAddresses(string address)
    {
        var caller = IPAddress.Parse(address);
        Assert.SkipWhen(caller.AddressFamily == AddressFamily.InterNetworkV6 && !HasLoopback(caller), "This machine has no IPv6.");
        var configured = ConfiguredEndpoints.Of(new GatewayOptions { Port = 0 });
        var sockets = new SocketTransportFactory(Options.Create(new SocketTransportOptions()), NullLoggerFactory.Instance);
        var listeners = new GatewayListeners(
            configured, sockets, new ConnectionLimiter(2), TimeProvider.System, NullLogger<ThrottledListener>.Instance, new RefusalCounts(),
            SystemNetwork.Instance);
        await using var listener = await listeners.BindAsync(configured.Client, Cancellation);
        var endpoint = Assert.IsType<IPEndPoint>(listener.EndPoint);
        Assert.Equal(IPAddress.Any, endpoint.Address);

        using var client = new TcpClient(caller.AddressFamily);
        await client.ConnectAsync(caller, endpoint.Port, Cancellation);
        await using var accepted = await listener.AcceptAsync(Cancellation);
        Assert.Equal(client.Client.LocalEndPoint, accepted!.RemoteEndPoint);
    }

    private static bool HasLoopback(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
