using System.IO.Pipelines;
using System.Text;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.WebSockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.WebSockets;

public sealed class WebSocketUpgradeTests
{
    private const string Request = "GET / HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
        + "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";

    /// <summary>Kestrel would log an exception with its stack.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CallerThatBreaksOff_IsNoException(bool hasAsked)
    {
        var (input, output) = (new Pipe(), new Pipe());
        await input.Writer.WriteAsync(Encoding.ASCII.GetBytes(hasAsked ? Request : Request[..20]), TestContext.Current.CancellationToken);
        await input.Writer.CompleteAsync(hasAsked ? null : new ConnectionResetException("reset"));
        await output.Reader.CompleteAsync();
        await using var connection = new DefaultConnectionContext { Transport = new Ends(input.Reader, output.Writer) };
        var settings = new ReloadableSettings(new GatewayOptions(), TimeProvider.System);
        var isServed = false;

        await new WebSocketUpgrade(settings, TimeProvider.System, NullLogger<WebSocketUpgrade>.Instance)
            .Before(_ => Task.FromResult(isServed = true))(connection);

        Assert.False(isServed);
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
