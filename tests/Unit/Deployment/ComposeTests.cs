using Bayou.Hosting.Configuration;
using Bayou.Telemetry;
using Bayou.TestKit;
using Bayou.Unit.Tidy;
using Xunit;

namespace Bayou.Unit.Deployment;

/// <summary>Names in the compose file exist. A test of whole clusters shows that its servers find each other.</summary>
public sealed class ComposeTests
{
    private const string ConfigFolder = "/etc/bayou/";
    private static readonly YamlFile Compose = Assert.Single(YamlFile.ReadAll(SourceTree.Read("docker-compose.yml")));

    public static TheoryData<string> Servers =>
        [.. Compose["services"].Entries.Where(static service => !service.Value["build"].IsMissing).Select(static service => service.Key)];

    [Fact]
    public void There_AreThreeServersAndTwoGateways() =>
        Assert.Equal(["gateway-0", "gateway-1", "silo-0", "silo-1", "silo-2"], Servers.Select(static row => row.Data).Order(StringComparer.Ordinal));

    [Theory]
    [MemberData(nameof(Servers))]
    public void Server_HasAConfigurationThatFitsItsService(string name)
    {
        var service = Compose["services"][name];
        var options = OptionsOf(service);
        Assert.Equal(name, options.Gateway.ServerName);
        Assert.All(DeployedConfig.RouteHosts(options), static host => Assert.False(Compose["services"][host].IsMissing, host));
        Assert.All(service["ports"].Texts,
            port => Assert.Contains(int.Parse(port.Split(':')[1]), new[] { options.Gateway.Port, options.Gateway.MonitoringPort }));
        Assert.All(service["depends_on"].Texts, static other => Assert.False(Compose["services"][other].IsMissing, other));
        if (options.Role == ServerRole.Gateway)
        {
            return;
        }

        Assert.Equal(name, options.Peers!.NodeId);
        Assert.Contains($"{name}:{options.Streaming.Directory}", service["volumes"].Texts);
        Assert.Contains("Host=postgres;", options.Postgres, StringComparison.Ordinal);
    }

    [Fact]
    public void Volumes_AreDeclaredOrInTheRepository() => Assert.All(
        Compose["services"].Entries.SelectMany(static service => service.Value["volumes"].Texts).Select(static volume => volume.Split(':')[0]),
        static source =>
            Assert.True(source.StartsWith("./", StringComparison.Ordinal)
                ? SourceTree.Exists(source[2..])
                : Compose["volumes"].Entries.Any(volume => volume.Key == source), source));

    [Fact]
    public void Prometheus_AsksEveryServerWhereItAnswers()
    {
        var jobs = Assert.Single(YamlFile.ReadAll(SourceTree.Read("deploy/compose/prometheus.yml")))["scrape_configs"].Items.ToList();
        Assert.Equal([TelemetryServices.PagePath, BacklogPage.Path, "/metrics/jetstream"], jobs.Select(static job => job["metrics_path"].Text));
        var targets = jobs[0]["static_configs"].Items.SelectMany(static group => group["targets"].Texts);
        Assert.Equal(
            Servers.Select(static row => $"{row.Data}:{OptionsOf(Compose["services"][row.Data]).Gateway.MonitoringPort}").Order(StringComparer.Ordinal),
            targets.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Collector_HasWhatItsPipelinesName()
    {
        var collector = Assert.Single(YamlFile.ReadAll(SourceTree.Read("deploy/compose/collector.yml")));
        foreach ((_, var pipeline) in collector["service"]["pipelines"].Entries)
        {
            Assert.All(pipeline["receivers"].Texts, name => Assert.False(collector["receivers"][name].IsMissing, name));
            Assert.All(pipeline["exporters"].Texts, name => Assert.False(collector["exporters"][name].IsMissing, name));
        }
    }

    private static ServerOptions OptionsOf(YamlFile service)
    {
        string[] command = [.. service["command"].Texts];
        Assert.Equal("-c", command[0]);
        Assert.Contains($"./deploy/compose:{ConfigFolder.TrimEnd('/')}:ro", service["volumes"].Texts);
        return DeployedConfig.Load(
            SourceTree.Read("deploy/compose/" + command[1][ConfigFolder.Length..]),
            [.. service["environment"].Entries.Select(static variable => (variable.Key, variable.Value.Text))]);
    }
}
