using System.Net;
using System.Net.Sockets;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Takeover;
using Bayou.Import;
using Bayou.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

public sealed class ServerPortTests
{
    private static readonly string[] Listeners =
    [
        "port: #", "http_port: #", "websocket { port: #, no_tls: true }", "mqtt { port: # }", "cluster { name: c, port: # }", "leafnodes { port: # }",
        "gateway { name: c, port: # }", "bayou { dashboard: '127.0.0.1:#', peer_port: #, silo_port: #, gateway_port: # }",
    ];

    [Fact]
    public void AnyTwoListeners_NeedPortsOfTheirOwn()
    {
        var parts = $"jetstream: true\n{string.Join('\n', Listeners)}".Split('#');
        var places = Enumerable.Range(0, parts.Length - 1).ToList();
        Valid(Load(static place => 7000 + place));
        foreach (var (one, other) in places.SelectMany(one => places.Skip(one + 1).Select(other => (one, other))))
        {
            var error = Assert.Single(Errors(Load(place => place == one || place == other ? 6000 : 7000 + place)));
            Assert.Matches(@"^bayou: bayou.conf:\d+:\d+: \S+ and \S+ are both 6000: each needs a port of its own$", error);
        }

        LoadResult Load(Func<int, int> portOf) => LoadText(string.Concat(places.Select(place => parts[place] + portOf(place))) + parts[^1]);
    }

    [Theory]
    [InlineData("jetstream: true, mqtt { listen: '127.0.0.1:7' }, cluster { listen: '127.0.0.2:7' }")]
    [InlineData("mqtt { port: 7 }, cluster { port: 7 }")]
    [InlineData("cluster { port: 7 }, bayou { peer_port: 7 }")]
    public void PortOnAnotherAddressOrOfAPartThatIsOff_IsNoClash(string text) => Valid(LoadText(text));

    [Theory]
    [InlineData("port", "port: #")]
    [InlineData("http_port", "http_port: #")]
    [InlineData("https_port", "https_port: #")]
    [InlineData("websocket.port", "websocket { listen: '127.0.0.1:#', no_tls: true }")]
    [InlineData("mqtt.port", "jetstream: on, mqtt { listen: '127.0.0.1:#' }")]
    [InlineData("cluster.port", "cluster { listen: '127.0.0.1:#' }")]
    [InlineData("leafnodes.port", "leafnodes { listen: '127.0.0.1:#' }")]
    [InlineData("gateway.port", "gateway { name: c, listen: '127.0.0.1:#' }")]
    [InlineData("bayou.dashboard", "bayou { dashboard: # }")]
    [InlineData("bayou.peer_port", "jetstream: on, cluster { listen: '127.0.0.1:-1' }, bayou { peer_port: # }")]
    [InlineData("bayou.silo_port", "jetstream: on, cluster { listen: '127.0.0.1:-1' }, bayou { silo_port: # }")]
    [InlineData("bayou.gateway_port", "jetstream: on, cluster { listen: '127.0.0.1:-1' }, bayou { gateway_port: # }")]
    public async Task TakenPort_IsNamedByItsKey_AlsoBeforeATakeover(string key, string text)
    {
        using var directory = new TemporaryDirectory();
        using var certificates = key == "https_port" ? new TestCertificates() : null;
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var tls = certificates is null ? "" : $"tls {{ cert_file: '{certificates.CertificateFile("server")}', key_file: '{certificates.KeyFile("server")}' }}";
        var listener = text.Replace("#", $"{((IPEndPoint)taken.LocalEndpoint).Port}", StringComparison.Ordinal);
        var loaded = LoadText($"host: 127.0.0.1\n{(key == "port" ? "" : "port: -1")}\n{listener}\n{tls}", "-dir", directory.Path);
        await using var server = new BayouServer(Valid(loaded), loaded, NullLoggerFactory.Instance, [new ServerFeature(ServerFeature.Dashboard)]);

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => server.StartAsync(TestContext.Current.CancellationToken));
        var early = Assert.Throws<SourceException>(() => RunningNatsServer.RequireFreePorts(loaded.Options!));

        Assert.Contains($"({key}) on {taken.LocalEndpoint}: ", failure.Message, StringComparison.Ordinal);
        Assert.Contains($"({key})", early.Message, StringComparison.Ordinal);
    }
}
