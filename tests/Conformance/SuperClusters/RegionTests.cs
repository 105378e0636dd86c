using System.Diagnostics;
using System.Text.Json;
using Bayou.Conformance.Leaves;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.SuperClusters;

/// <summary>Regions as operators run them: with certificates, reloads, restarts, and JetStream on both sides.</summary>
[Trait("Stage", "long")]
public sealed class RegionTests
{
    private static string NatsServer
    {
        get
        {
            Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed: there is nothing to compare with.");
            return OracleServer.Program!;
        }
    }

    [Theory]
    [InlineData("", "authorization { user: line, password: secret }")]
    [InlineData("verify_and_map: true", "authorization { user: localhost }")]
    public async Task Lines_to_nats_server_are_encrypted_and_log_in(string check, string login)
    {
        using var certificates = new TestCertificates();
        await using var regions = await Regions.StartAsync(
            new("east") { GatewayKeys = Keys("node") }, new("west") { GatewayKeys = Keys("node"), Program = NatsServer });
        await AssertJoinedAsync(regions["east", 0], regions["west", 0]);

        regions.Change("west", plan => plan with { GatewayKeys = Keys("stranger") });
        await regions["west", 0].DisposeAsync();
        regions["west", 0] = await regions["west", 0].StartAgainAsync();

        await regions["east", 0].WaitForLogAsync("TLS gateway handshake error");
        Assert.Empty((await regions["east", 0].GetPageAsync("/gatewayz")).GetProperty("inbound_gateways").EnumerateObject());

        string Keys(string name) => $"{login}\ntls {{ cert_file: \"{certificates.CertificateFile(name)}\", key_file: \"{certificates.KeyFile(name)}\", "
            + $"ca_file: \"{certificates.CaFile}\"\n{check}\n}}";
    }

    [Fact]
    public async Task Every_duration_may_be_a_year_and_a_cluster_may_have_its_own_certificate()
    {
        const string Year = "\"8760h\"";
        using var certificates = new TestCertificates();
        var keys = $"ping_interval: {Year}, authorization {{ timeout: {Year} }}, {Tls("node")}";
        await using var regions = Regions.Begin(
            new("east") { Settings = $"ping_interval: {Year}", Dials = [], GatewayKeys = keys },
            new("west") { Settings = $"ping_interval: {Year}", Dials = [], GatewayKeys = keys.Replace("node", "server", StringComparison.Ordinal) });
        await Task.WhenAll(regions.Servers.Select(static server => server.ReadyAsync()));

        // The certificate of the west's port is not good for dialing.
        var entry = $"{{ name: east, url: \"nats://127.0.0.1:{regions.GatewayPortOf("east", 0)}\", {Tls("successor")} }}";
        regions.Change("west", plan => plan with { GatewayKeys = $"{plan.GatewayKeys}, gateways: [ {entry} ]" });
        regions["west", 0].Reload();

        await AssertJoinedAsync(regions["east", 0], regions["west", 0]);

        string Tls(string name) => $"tls {{ cert_file: \"{certificates.CertificateFile(name)}\", key_file: \"{certificates.KeyFile(name)}\", "
            + $"ca_file: \"{certificates.CaFile}\", timeout: {Year} }}";
    }

    [Fact]
    public async Task A_new_stream_is_known_at_once_although_its_home_cannot_dial_back()
    {
        const string JetStream = "jetstream { store_dir: store }";
        await using var regions = Regions.Begin(
            new("east") { Settings = JetStream, GatewayKeys = $"advertise: \"127.0.0.1:{FreePort.Find()}\"" },
            new("west") { Settings = JetStream, Dials = [] });
        await Task.WhenAll(regions.Servers.Select(static server => server.ReadyAsync()));
        await using var client = await NatsConnection.ConnectAsync(regions["east", 0].Port);

        var checkedCount = 0;
        await Eventually.HoldsAsync(async () =>
        {
            var (name, begun) = (UniqueName.Next("s"), Stopwatch.GetTimestamp());
            await Site.AskAsync(client, $"$JS.API.STREAM.CREATE.{name}", $$$"""{"name":"{{{name}}}","placement":{"cluster":"west"}}""");

            // A busy server answers without the new list after 1.5 seconds.
            if (Stopwatch.GetElapsedTime(begun) < TimeSpan.FromSeconds(1.4))
            {
                Assert.Equal("west", (await client.AskJetStreamAsync($"STREAM.INFO.{name}")).GetProperty("cluster").GetProperty("name").GetString());
                checkedCount++;
            }

            return checkedCount == 3;
        });
    }

    [Fact]
    public async Task A_reload_adds_a_cluster_and_removes_it_for_good()
    {
        await using var regions = Regions.Begin(new("east") { Dials = [] }, new("west") { Dials = [], Program = NatsServer });
        var (east, west) = (regions["east", 0], regions["west", 0]);
        await Task.WhenAll(east.ReadyAsync(), west.ReadyAsync());

        Reload("west");
        await regions.JoinedAsync();
        await AssertJoinedAsync(east, west);

        Reload();
        await east.WaitForPageAsync("/gatewayz", static page => !Regions.OutboundOf(page).Any());
        await east.WaitForLogAsync("Rejecting connection from gateway \"west\"");

        Reload("west");
        await AssertJoinedAsync(east, west);

        void Reload(params string[] dials)
        {
            regions.Change("east", plan => plan with { Dials = dials });
            east.Reload();
        }
    }

    [Fact]
    public async Task A_region_is_reached_by_any_of_its_servers_and_after_it_was_killed()
    {
        await using var regions = await Regions.StartAsync(new("east"), new("west") { Size = 2, Dials = [] });
        var east = regions["east", 0];
        var line = (await east.GetPageAsync("/gatewayz")).GetProperty("outbound_gateways").GetProperty("west").GetProperty("connection");
        var dialed = line.GetProperty("server_name").GetString() == "west0" ? 0 : 1;

        await regions["west", dialed].StopAsync();
        await AssertJoinedAsync(east, regions["west", 1 - dialed]);

        await regions["west", 1 - dialed].DisposeAsync();
        await east.WaitForPageAsync("/gatewayz", static page => page.TryGetProperty("disconnected", out _));
        regions["west", 1 - dialed] = await regions["west", 1 - dialed].StartAgainAsync();
        await AssertJoinedAsync(east, regions["west", 1 - dialed]);
    }

    [Theory]
    [InlineData("", "domain: far", "write jetstream { domain: east } in this cluster")]
    [InlineData("domain: near", "", "write jetstream { domain: west } in that cluster")]
    [InlineData("domain: far", "domain: far", "both have the domain far")]
    public async Task JetStreams_that_nats_server_would_take_for_one_are_refused(string own, string other, string advice)
    {
        await using var regions =
            Regions.Begin(WithJetStream(new("east"), own), WithJetStream(new("west") { Size = 2, Dials = [], Program = NatsServer }, other));

        await regions["east", 0].WaitForLogAsync(advice);

        await regions["east", 0].WaitForPageAsync("/gatewayz", page => !Regions.OutboundOf(page).Any()
            && page.ToString().Contains(advice, StringComparison.Ordinal));
    }

    [Fact]
    public async Task JetStreams_with_different_domains_stay_apart_and_take_publishes_of_the_other_side()
    {
        await using var regions = await Regions.StartAsync(
            WithJetStream(new("east"), "domain: near"), WithJetStream(new("west") { Size = 2, Dials = [], Program = NatsServer }, "domain: far"));
        await using var east = await NatsConnection.ConnectAsync(regions["east", 0].Port);
        await using var west = await NatsConnection.ConnectAsync(regions["west", 0].Port);

        await Site.AskAsync(west, "$JS.API.STREAM.CREATE.FAR", """{"name":"FAR","subjects":["far","$KV.b.>"]}""");
        await Site.AskAsync(east, "$JS.API.STREAM.CREATE.NEAR", """{"name":"NEAR","subjects":["near"]}""");
        await Site.SettleAsync(east, west);

        Assert.Equal("FAR", (await Site.AskAsync(east, "far")).GetProperty("stream").GetString());
        Assert.True((await east.RequestAsync("$KV.b.key", [])).IsNoResponders);
        Assert.Equal(["NEAR"], await StreamsAsync(east));
        Assert.Equal(["FAR"], await StreamsAsync(west));

        static async Task<string[]> StreamsAsync(NatsConnection client) =>
            (await Site.AskAsync(client, "$JS.API.STREAM.NAMES")).GetProperty("streams").Deserialize<string[]>()!;
    }

    private static RegionPlan WithJetStream(RegionPlan plan, string domain) => plan with { Settings = $"jetstream {{\nstore_dir: \"store\"\n{domain}\n}}" };

    private static async Task AssertJoinedAsync(ServerProcess one, ServerProcess other)
    {
        await using var first = await NatsConnection.ConnectAsync(one.Port);
        await using var second = await NatsConnection.ConnectAsync(other.Port);
        await Site.SettleAsync(first, second);
        await Site.SettleAsync(second, first);
    }
}
