using System.Net;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>The log of a server whose certificate another server refuses.</summary>
public sealed class RefusedCertificateTests(TestCertificates certificates) : Sites, IClassFixture<TestCertificates>
{
    private readonly RecordingLog _log = new();

    private TlsOptions Tls => new()
    {
        CertificateFile = certificates.CertificateFile("node"),
        KeyFile = certificates.KeyFile("node"),
        CaFile = certificates.CaFile,
        Timeout = Timeouts.Long,
    };

    [Theory]
    [InlineData("leafnode")]
    [InlineData("route")]
    [InlineData("gateway")]
    public async Task A_server_says_that_a_caller_refuses_its_certificate(string kind)
    {
        await using var server = await GatewayServer.StartAsync(Listening(kind, "west", Tls), _log);
        await using var caller = await GatewayServer.StartAsync(Dialing(kind, PortOf(server), Tls with { CaFile = certificates.CertificateFile("stranger") }));

        await _log.WaitForErrorAsync($"TLS {kind} handshake error: the other side refused this server's certificate");
    }

    /// <summary>An earlier release checks the certificate when the handshake is over, and then hangs up.</summary>
    [Theory]
    [InlineData("leafnode")]
    [InlineData("route")]
    [InlineData("gateway")]
    public async Task A_server_says_once_that_a_caller_hangs_up_after_the_handshake(string kind)
    {
        await using var server = await GatewayServer.StartAsync(Listening(kind, "west", Tls), _log);
        for (var call = 0; call < 2; call++)
        {
            using var caller = await (kind == "leafnode"
                ? TlsClient.ConnectAsync(PortOf(server), certificates, "node")
                : TlsClient.ConnectAsServerAsync(PortOf(server), certificates, "node"));

            // A reset could reach the server while it still finishes its part of the handshake.
            await caller.Stream.ShutdownAsync();
            await caller.ReadToEndAsync();
        }

        var line = $"TLS {kind} handshake error: the other side hung up after the handshake";
        await _log.WaitForErrorAsync(line);
        await _log.WaitForAsync(line, LogLevel.Debug);
        Assert.Single(_log.Errors, error => error.Contains(line, StringComparison.Ordinal));
    }

    /// <summary>A nats-server answers a missing OCSP staple in the same way.</summary>
    [Theory]
    [InlineData("leafnode")]
    [InlineData("route")]
    [InlineData("gateway")]
    public async Task A_caller_says_that_a_nats_server_refuses_it(string kind)
    {
        var other = Add('n', "west");
        var tls = $"tls {{ cert_file: \"{Tls.CertificateFile}\", key_file: \"{Tls.KeyFile}\", ca_file: \"{certificates.CertificateFile("stranger")}\", "
            + "verify: true, timeout: 100 }";
        var block = kind switch { "leafnode" => "leafnodes {", "route" => "cluster { name: west,", _ => "gateway { name: west," };
        await other.StartAsync($"{block} {other.Listen}, {tls} }}");
        await using var caller = await GatewayServer.StartAsync(Dialing(kind, other.LeafPort, Tls), _log);

        await _log.WaitForErrorAsync("or is a nats-server with ocsp");
    }

    [Theory]
    [InlineData("route")]
    [InlineData("gateway")]
    public async Task A_caller_says_that_a_Bayou_refuses_it(string kind)
    {
        var strict = Tls with { CaFile = certificates.CertificateFile("stranger"), VerifyClients = true };
        await using var server = await GatewayServer.StartAsync(Listening(kind, "west", strict));
        await using var caller = await GatewayServer.StartAsync(Dialing(kind, PortOf(server), Tls), _log);

        await _log.WaitForErrorAsync("it distrusts this server's certificate");
    }

    /// <summary>A caller keeps its TLS sessions by host, and the ports of a process share theirs.</summary>
    [Fact]
    public async Task A_caller_with_a_session_from_a_port_that_wants_no_certificate_is_asked_for_its_own()
    {
        await using var lenient = await GatewayServer.StartAsync(Listening("leafnode", "west", Tls));
        await using var strict = await GatewayServer.StartAsync(Listening("route", "west", Tls));
        using (var first = await TlsClient.ConnectAsync(PortOf(lenient), certificates, "node"))
        {
            await first.Stream.ShutdownAsync();
            await first.ReadToEndAsync();
        }

        using var second = await TlsClient.ConnectAsServerAsync(PortOf(strict), certificates, "node");
        Assert.StartsWith("INFO ", second.Info, StringComparison.Ordinal);
    }

    private static int PortOf(GatewayServer server)
    {
        var endpoints = server.Services.GetRequiredService<GatewayEndpoints>();
        return (endpoints.Leaves ?? endpoints.Cluster ?? endpoints.SuperCluster)!.Port;
    }

    private static GatewayOptions Listening(string kind, string name, TlsOptions tls) => kind switch
    {
        "leafnode" => new() { Leaves = new() { IsUsed = true, Host = IPAddress.Loopback, Port = 0, Tls = tls } },
        "route" => new() { Cluster = new() { Name = "west", Tls = tls } },
        _ => new() { SuperCluster = new() { Name = name, Host = IPAddress.Loopback, Port = 0, Tls = tls } },
    };

    private static GatewayOptions Dialing(string kind, int port, TlsOptions tls)
    {
        var (options, url) = (Listening(kind, "east", tls), new RouteUrl("127.0.0.1", port));
        return kind switch
        {
            "leafnode" => new() { Leaves = new() { IsUsed = true, Remotes = [new() { Urls = [new LeafUrl("tls", url)], Tls = tls }] } },
            "route" => options with { Cluster = options.Cluster! with { Routes = [url] } },
            _ => options with { SuperCluster = options.SuperCluster with { Clusters = [new() { Name = "west", Urls = [url] }] } },
        };
    }
}
