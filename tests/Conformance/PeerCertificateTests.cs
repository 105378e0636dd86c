using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Conformance.Routes;
using Bayou.Gateway;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Bayou.Conformance;

/// <summary>A reload checks the certificates of the servers that are connected: over routes, as leaves, and of other clusters.</summary>
public sealed class PeerCertificateTests(TestCertificates certificates) : IClassFixture<TestCertificates>, IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Tickets _tickets = new();

    public static MatrixTheoryData<string, bool, string> Changes => new(["route", "gateway", "leaf"], [true, false], ["authority", "pin"]);

    private string CaFile => _directory.File("ca.pem");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task Connection_OutlastsAnotherAuthority_AndEndsWithItsOwn(string kind, bool dials, string change)
    {
        using var next = new TestCertificates();
        Trust(certificates, next);
        var tls = Keys("node") with { CaFile = CaFile, VerifyClients = true };
        var (otherTls, port) = (Keys("successor") with { VerifyClients = true }, FreePort.Find());
        await using var called = await StartAsync(OptionsOf(kind, dials ? otherTls : tls, port, dials: false), isOwn: !dials);
        await using var caller = await StartAsync(OptionsOf(kind, dials ? tls : otherTls, port, dials: true), isOwn: dials);
        var server = dials ? caller : called;
        await Eventually.HoldsAsync(async () => await FindConnectionAsync(server, kind, dials) is not null);
        var connection = await FindConnectionAsync(server, kind, dials);

        var options = server.Services.GetRequiredService<CurrentSettings>().Options;
        Trust(certificates);
        Reload(server, options);
        var renewals = _tickets.RenewalCount;
        Reload(server, options);
        Assert.Equal((connection, renewals), (await FindConnectionAsync(server, kind, dials), _tickets.RenewalCount));

        Trust(change == "authority" ? next : certificates);
        Reload(server, change == "pin" ? WithTls(options, tls with { PinnedKeys = [KeyOf("node")] }) : options);
        await Eventually.HoldsAsync(async () => await FindConnectionAsync(server, kind, dials) is null);
        Assert.Equal(kind == "route" ? renewals + 1 : 0, _tickets.RenewalCount);
    }

    [Fact]
    public async Task PlainRoute_EndsWhenTlsIsRequired()
    {
        var (tls, port) = (Keys("node") with { Mode = ClusterTlsMode.Prefer }, FreePort.Find());
        await using var server = await StartAsync(OptionsOf("route", tls, port, dials: false), isOwn: true);
        await using var plain = await StartAsync(OptionsOf("route", tls: null, port, dials: true), isOwn: false);
        await Eventually.HoldsAsync(async () => await Monitoring.CountRoutesAsync(server) == 1);

        Reload(server, WithTls(server.Services.GetRequiredService<CurrentSettings>().Options, tls with { Mode = ClusterTlsMode.Require }));
        Assert.Equal(1, _tickets.RenewalCount);
        await Eventually.HoldsAsync(async () => await Monitoring.CountRoutesAsync(server) == 0);
    }

    private static GatewayOptions OptionsOf(string kind, TlsOptions? tls, int port, bool dials)
    {
        var url = new RouteUrl("127.0.0.1", port);
        return kind switch
        {
            "route" => new() { Cluster = new() { Name = "c", Tls = tls, Port = dials ? 0 : port, Routes = dials ? [url] : [] } },
            "leaf" => new()
            {
                Leaves = dials ? new() { IsUsed = true, Remotes = [new() { Urls = [new LeafUrl("tls", url)], Tls = tls }] }
                    : new() { IsUsed = true, Host = IPAddress.Loopback, Port = port, Tls = tls },
            },
            _ => new()
            {
                SuperCluster = new()
                {
                    Name = dials ? "east" : "west",
                    Host = IPAddress.Loopback,
                    Port = dials ? 0 : port,
                    Tls = tls,
                    Clusters = dials ? [new() { Name = "west", Urls = [url] }] : [],
                },
            },
        };
    }

    private static GatewayOptions WithTls(GatewayOptions options, TlsOptions tls) => options with
    {
        Cluster = options.Cluster is { } cluster ? cluster with { Tls = tls } : null,
        SuperCluster = options.SuperCluster with { Tls = tls },
        Leaves = options.Leaves with { Tls = tls, Remotes = [.. options.Leaves.Remotes.Select(remote => remote with { Tls = tls })] },
    };

    private static void Reload(GatewayServer server, GatewayOptions options)
    {
        var reload = server.Services.GetRequiredService<GatewayReload>();
        reload.Apply(reload.Prepare(options));
    }

    /// <summary>The number of the one connection of a kind; null if there is none.</summary>
    private static async Task<string?> FindConnectionAsync(GatewayServer server, string kind, bool dials)
    {
        var page = JsonNode.Parse((await Monitoring.GetAsync(server, $"{kind}z")).GetRawText())!;
        var found = kind switch
        {
            "route" => page["routes"]?.AsArray().FirstOrDefault()?["rid"],
            "leaf" => page["leafs"]?.AsArray().FirstOrDefault()?["id"],
            _ when dials => page["outbound_gateways"]?["west"]?["connection"]?["cid"],
            _ => page["inbound_gateways"]?["east"]?.AsArray().FirstOrDefault()?["connection"]?["cid"],
        };
        return found?.ToJsonString();
    }

    private Task<GatewayServer> StartAsync(GatewayOptions options, bool isOwn) =>
        GatewayServer.StartAsync(options, configure: isOwn ? services => services.AddSingleton<IRouteInfoExtension>(_tickets) : null);

    private TlsOptions Keys(string name) => new()
    {
        CertificateFile = certificates.CertificateFile(name), KeyFile = certificates.KeyFile(name), CaFile = certificates.CaFile, Timeout = Timeouts.Long,
    };

    private string KeyOf(string name)
    {
        using var certificate = certificates.Load(name);
        return Convert.ToHexString(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo()));
    }

    private void Trust(params TestCertificates[] authorities) =>
        File.WriteAllLines(CaFile, authorities.Select(static authority => File.ReadAllText(authority.CaFile)));

    private sealed class Tickets : IRouteInfoExtension
    {
        public int RenewalCount { get; private set; }

        public void RenewTickets() => RenewalCount++;

        public JsonObject? Describe() => null;

        public void OnPeer(RoutePeer peer, JsonElement description)
        {
            // Only the renewals matter here.
        }

        public void OnPeerLost(RoutePeer peer)
        {
            // Only the renewals matter here.
        }
    }
}
