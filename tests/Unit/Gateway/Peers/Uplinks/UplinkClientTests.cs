using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers;
using Bayou.Gateway.Peers.Dialing;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Records.Network;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Peers.Uplinks;

/// <summary>The next address of a server that is a client, when its NATS server is lost.</summary>
public sealed class UplinkClientTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly FakeTimeProvider _time = new();
    private readonly ReceiveBufferPool _pool = new();
    private readonly TcpListener _first = new(IPAddress.Loopback, 0);
    private readonly TcpListener _second = new(IPAddress.Loopback, 0);

    public UplinkClientTests()
    {
        _first.Start();
        _second.Start();
    }

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
        _pool.Dispose();
    }

    /// <summary>The clock stands still, so that a pause would never end.</summary>
    [Fact]
    public async Task ServerThatWasNamedLater_IsTheNextWithoutAPause()
    {
        using var client = NewClient();
        var accepting = AcceptAsync(_first);
        await client.ConnectAsync();
        using (var connection = await accepting)
        {
            using var reader = new StreamReader(connection.GetStream(), leaveOpen: true);
            await connection.GetStream().WriteAsync(Line($"INFO {{\"connect_urls\":[\"{_second.LocalEndpoint}\"]}}\r\nPING"), Cancellation);
            while (await reader.ReadLineAsync(Cancellation) != "PONG")
            {
                // Its subscriptions.
            }

            _time.Advance(TimeSpan.FromSeconds(3));
        }

        _first.Stop();
        (await AcceptAsync(_second).WaitAsync(Timeout, Cancellation)).Dispose();
        await client.StopAsync(Cancellation);
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>Accepts a client as a NATS server does.</summary>
    private static async Task<TcpClient> AcceptAsync(TcpListener listener)
    {
        var connection = await listener.AcceptTcpClientAsync(Cancellation);
        await connection.GetStream().WriteAsync(Line("INFO {}"), Cancellation);
        using var reader = new StreamReader(connection.GetStream(), leaveOpen: true);
        while (await reader.ReadLineAsync(Cancellation) != "PING")
        {
            // Its login.
        }

        await connection.GetStream().WriteAsync(Line("PONG"), Cancellation);
        return connection;
    }

    private static byte[] Line(string text) => System.Text.Encoding.ASCII.GetBytes(text + "\r\n");

    private UplinkClient NewClient()
    {
        var uplink = new UplinkOptions { Urls = [new RouteUrl("127.0.0.1", ((IPEndPoint)_first.LocalEndpoint).Port)] };
        var options = new GatewayOptions { Uplink = uplink };
        var settings = new ReloadableSettings(options, TimeProvider.System);
        var identity = new ServerIdentity("me", Moment.Now(_time));
        var addresses = new AdvertisedAddresses(settings, static () => 0, static () => 0);
        var traces = new TraceReporter(settings, identity, addresses, cluster: null, _time);
        var link = new Uplink();
        var accounts = new AccountTable(new SubjectRouter(interest: null, link), TimeProvider.System);
        var services = new PeerServices(new ConnectionServices(settings, new ConnectionLedger(), traces, _time, NullLogger.Instance), accounts);
        return new UplinkClient(uplink, link, new UplinkConnector(uplink, "me", new PeerConnector(SystemNetwork.Instance, _pool, _time)), services);
    }
}
