using Bayou.Conformance.Streaming;
using Bayou.Conformance.Uplinks;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;

[assembly: AssemblyFixture(typeof(AttachedServer))]

namespace Bayou.Conformance.Uplinks;

/// <summary>A server that is a client of a nats-server, to which its own clients connect.</summary>
public sealed class AttachedServer : StreamingServer
{
    private OracleServer? _nats;

    /// <summary>Sets the port of the server to that of the nats-server, where the tests' clients connect.</summary>
    protected override async Task<ServerLaunch> PrepareAsync(ServerLaunch launch)
    {
        Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed: there is nothing to be a client of.");
        _nats = await OracleServer.StartAsync(new GatewayOptions());
        return launch with { Port = _nats.Port, Flags = [.. launch.Flags, "-ns", $"nats://127.0.0.1:{_nats.Port}"] };
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (_nats is not null)
        {
            await _nats.DisposeAsync();
        }
    }
}
