using System.Diagnostics.Metrics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Mqtt;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Monitoring;
using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.TestKit;
using Bayou.Unit.Tidy;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>docs/reference/metrics.md and the dashboard have all metrics, and no others.</summary>
public sealed partial class PrintedMetricsTests : IAsyncDisposable
{
    /// <summary>Units of UCUM, words in braces, or none for a yes or no.</summary>
    private static readonly string[] Units = ["s", "By", ""];

    private const string Page = "docs/reference/metrics.md";

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly SiloStore _store = SiloStore.Open(new MemoryDisk(), new StorageOptions(), static exception => Assert.Fail($"{exception}"));
    private readonly ReplicaHost _host;

    public PrintedMetricsTests() => _host = new ReplicaHost(
        _store, new StreamingOptions(), new ReplicationOptions(), ClusterSettings.Alone, ReplicaEnvironment.Of(network: null, TimeProvider.System),
        NullLogger<ReplicaHost>.Instance, static exception => Assert.Fail($"{exception}"));

    [Fact]
    public void Table_IsThatOfTheInstruments() => PrintedText.Check(Page, "metrics",
        "| metric | for Prometheus | type | meaning |\n|---|---|---|---|\n" + string.Concat(Instruments().Select(static instrument =>
            $"| `{instrument.Name}` | `{NameForPrometheus(instrument)}` | {TypeOf(instrument)} | {instrument.Description} |\n")));

    [Fact]
    public void Names_AreInOneStyle() => Assert.All(Instruments(), instrument =>
    {
        Assert.Matches(DottedName(), instrument.Name);
        Assert.True(Units.Contains(instrument.Unit ?? "") || instrument.Unit!.StartsWith('{'), instrument.Unit);
    });

    [Fact]
    public void Dashboard_ShowsMetricsThatExist()
    {
        using var dashboard = JsonDocument.Parse(SourceTree.Read("deploy/grafana/bayou.json"));
        var queries = dashboard.RootElement.GetProperty("panels").EnumerateArray()
            .SelectMany(panel => panel.GetProperty("targets").EnumerateArray())
            .Select(target => target.GetProperty("expr").GetString()!)
            .ToList();

        Assert.All(queries, query => Assert.Matches(OwnOrRuntime(), query));
        Assert.Subset(Series(), Named(queries));
    }

    [Fact]
    public void EveryMetricOfThePages_Exists()
    {
        var names = Named(SourceTree.Files(".md").Select(SourceTree.Read));

        Assert.NotEmpty(names);
        Assert.Subset(Series(), names);
    }

    [Fact]
    public void EveryAlert_UsesMetricsThatExist_AndIsExplained()
    {
        var rules = YamlFile.ReadAll(SourceTree.Read("deploy/prometheus/alerts.yml"))[0]["groups"].Items.Single()["rules"].Items.ToList();

        Assert.NotEmpty(rules);
        Assert.Subset(Series(), Named(rules.Select(static rule => rule["expr"].Text)));
        Assert.All(rules, static rule => Assert.Contains($"`{rule["alert"].Text}`", SourceTree.Read("docs/operate/alerts.md"), StringComparison.Ordinal));
    }

    /// <summary>A notification has the annotations of its rule, and not the manual.</summary>
    [Fact]
    public void EveryAlert_SaysWhatIsWrong_AndWhatToDo() => Assert.All(
        YamlFile.ReadAll(SourceTree.Read("deploy/prometheus/alerts.yml"))[0]["groups"].Items.Single()["rules"].Items,
        static rule => Assert.True(rule["annotations"]["summary"].Text.Length > 0 && rule["annotations"]["description"].Text.Length > 0, rule["alert"].Text));

    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        _store.Dispose();
        await _services.DisposeAsync();
    }

    /// <summary>Name that OpenTelemetry makes for Prometheus: with the unit, and an ending for counters.</summary>
    private static string NameForPrometheus(Instrument instrument) => instrument.Name.Replace('.', '_')
        + instrument.Unit switch { "s" => "_seconds", "By" => "_bytes", _ => "" }
        + (TypeOf(instrument) == "counter" ? "_total" : "");

    private static string TypeOf(Instrument instrument) => instrument.GetType().GetGenericTypeDefinition() switch
    {
        var type when type == typeof(ObservableCounter<>) => "counter",
        var type when type == typeof(ObservableUpDownCounter<>) || type == typeof(ObservableGauge<>) => "gauge",
        var type when type == typeof(Histogram<>) => "histogram",
        var type => type.Name,
    };

    /// <summary>Names of the series in Prometheus.</summary>
    private HashSet<string> Series() => [.. Instruments().SelectMany(static instrument => TypeOf(instrument) == "histogram"
        ? new[] { "_bucket", "_sum", "_count" }.Select(end => NameForPrometheus(instrument) + end).Append(NameForPrometheus(instrument))
        : [NameForPrometheus(instrument)])];

    /// <summary>Metrics of Bayou in some queries.</summary>
    private static HashSet<string> Named(IEnumerable<string> queries) =>
        [.. queries.SelectMany(query => OwnName().Matches(query)).Select(match => match.Value)];

    /// <summary>Instruments of a server, made as the server makes them.</summary>
    private List<Instrument> Instruments()
    {
        var meters = _services.GetRequiredService<IMeterFactory>();
        var found = new List<Instrument>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, _) =>
            {
                if (instrument.Meter.Scope == meters)
                {
                    found.Add(instrument);
                }
            },
        };
        listener.Start();
        _ = new GatewayMetrics(meters, new ConnectionRegistry(0), new AccountTable(new SubjectRouter(), TimeProvider.System), mesh: null,
            new ServerIdentity("a", default), TimeProvider.System);
        _ = new StanMetrics(meters, new StreamingTraffic(), new PublishBacklog(TimeProvider.System, NullLogger.Instance));
        _ = new GrainMetrics(meters, _host, new SessionCount(), new ChannelCensus(_host, deliveries: null!, TimeProvider.System));
        _ = new StorageMetrics(meters, _store);
        MqttServices.Measure(meters, static () => []);
        return found;
    }

    [GeneratedRegex(@"^bayou(\.[a-z]+)+$", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex DottedName();

    [GeneratedRegex("bayou_(gateway|jobs|streaming|storage)_[a-z_]+", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex OwnName();

    [GeneratedRegex("(bayou|dotnet)_[a-z_]+", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex OwnOrRuntime();
}
