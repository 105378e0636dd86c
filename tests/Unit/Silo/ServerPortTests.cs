using Bayou.Hosting.Configuration;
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
}
