using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Monitoring;

/// <summary>
/// The dashboard on a port of its own: the page of the server, and that of Orleans. Of the latter only the address and the access are tested.
/// </summary>
public sealed class DashboardTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = FreePort.Find();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Pages_are_on_their_port_and_show_the_grains()
    {
        await using var server = await StartAsync("");
        await server.WaitForLogAsync($"Orleans' on http://127.0.0.1:{_port}/dashboard/");
        using var http = Open();
        Assert.Contains("Orleans Dashboard", await http.GetStringAsync("/dashboard/", Cancellation), StringComparison.Ordinal);
        Assert.NotEmpty(await http.GetStringAsync("/dashboard/index.min.js", Cancellation));
        Assert.Equal("Active", await StatusOfSiloAsync(http));

        // Users of this page may not be allowed to see the log, and nothing else is on this port.
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(http, "/dashboard/Trace"));
        Assert.Contains("<title>Bayou</title>", await http.GetStringAsync("/varz", Cancellation), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Page_shows_and_changes_what_there_is_in_a_real_browser()
    {
        var browser = await FindBrowserAsync();
        await using var server = await StartAsync("jetstream: true");
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection, "watcher");
        var durable = await client.SubscribeAsync("orders", static request => request.DurableName = "keeper");
        Assert.Equal("", await client.EndSubscriptionAsync(client.Subjects.SubCloseRequests, "orders", durable.AckInbox));
        await client.PublishAsync("orders", 1, 3);
        await BrowseAsync("dashboard.mjs", browser, server);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Keyboard_alone_finds_why_orders_are_late_among_5000_streams_and_sends_the_message_again()
    {
        var browser = await FindBrowserAsync();
        await using var server = await StartAsync("jetstream: true");
        await BrowseAsync("late-orders.mjs", browser, server);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Page_shows_regions_with_their_lines_and_the_homes_of_streams()
    {
        const string JetStream = "jetstream { store_dir: js }";
        var browser = await FindBrowserAsync();
        await using var regions = Regions.Begin(
            new RegionPlan("east") { Dials = [], Settings = $"{JetStream}\nbayou {{ dashboard: {_port} }}" },
            new RegionPlan("west") { Dials = [], Settings = JetStream },
            new RegionPlan("north") { Dials = [] });
        await regions["north", 0].KillAsync();
        foreach (var (region, stream) in (IEnumerable<(string, string)>)[("east", "ORDERS"), ("west", "ORDERS"), ("west", "AUDIT")])
        {
            await regions[region, 0].ReadyAsync();
            await using var connection = await NatsConnection.ConnectAsync(regions[region, 0].Port);
            await connection.AskJetStreamAsync($"STREAM.CREATE.{stream}", $$"""{"name":"{{stream}}"}""");
        }

        regions.Change("east", static plan => plan with { Dials = null });
        regions["east", 0].Reload();
        await BrowseAsync("regions.mjs", browser, regions["east", 0]);
    }

    [Fact]
    public async Task Actions_are_taken_from_the_dashboards_own_page_alone()
    {
        await using var server = await StartAsync("authorization { user: ada, password: enigma }");
        using var http = Open();
        Assert.Equal(HttpStatusCode.Unauthorized, await CreateAsync(http, $"http://127.0.0.1:{_port}"));
        http.DefaultRequestHeaders.Authorization = Basic("ada:enigma");
        Assert.Equal(HttpStatusCode.Forbidden, await CreateAsync(http, "http://elsewhere.example"));
        Assert.Equal(HttpStatusCode.OK, await CreateAsync(http, $"http://127.0.0.1:{_port}"));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Pages_are_nowhere_else()
    {
        await using var server = await StartAsync("");
        using var monitoring = new HttpClient { BaseAddress = server.Monitoring };
        foreach (var path in (string[])["/dashboard", "/dashboard/", "/DASHBOARD/DashboardCounters", "/dashboard/index.min.js", "/page/rates"])
        {
            Assert.Equal(HttpStatusCode.NotFound, await StatusAsync(monitoring, path));
        }

        Assert.Equal(HttpStatusCode.OK, await StatusAsync(monitoring, "/varz"));
        using var misled = new HttpRequestMessage(HttpMethod.Get, "/dashboard/") { Headers = { Host = "rebound.example" } };
        using var http = Open();
        Assert.Equal(HttpStatusCode.Forbidden, (await http.SendAsync(misled, Cancellation)).StatusCode);
    }

    [Theory]
    [InlineData("authorization { user: ada, password: enigma }", "ada:enigma", "ada:wrong")]
    [InlineData("authorization { token: enigma }", "anybody:enigma", "anybody:wrong")]
    public async Task Dashboard_requires_the_same_credentials_as_clients(string authorization, string right, string wrong)
    {
        await using var server = await StartAsync(authorization);
        using var http = Open();
        using var asked = await http.GetAsync("/dashboard/", Cancellation);
        Assert.Equal(HttpStatusCode.Unauthorized, asked.StatusCode);
        Assert.Equal("Basic", Assert.Single(asked.Headers.WwwAuthenticate).Scheme);
        http.DefaultRequestHeaders.Authorization = Basic(wrong);
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(http, "/dashboard/DashboardCounters"));
        http.DefaultRequestHeaders.Authorization = Basic(right);
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(http, "/dashboard/DashboardCounters"));
    }

    [Fact]
    public async Task Other_machines_need_credentials_or_the_server_does_not_start()
    {
        await using var server = ServerProcess.Begin(Launch("", $"0.0.0.0:{_port}"));
        Assert.Equal(1, await server.ExitAsync());
        Assert.Contains("a dashboard on 0.0.0.0 needs an authorization block", server.Log, StringComparison.Ordinal);
    }

    public void Dispose() => _directory.Dispose();

    private static async Task<string> FindBrowserAsync()
    {
        var browser = Programs.Find("chromium");
        Assert.SkipWhen(browser is null, "chromium is not installed; the dashboard is not tried in a browser.");
        await NodePackages.EnsureAsync();
        return browser;
    }

    private Task<string> BrowseAsync(string script, string browser, ServerProcess server) => Programs.RunAsync(
        ["node", Path.Combine(NodePackages.Folder, script), browser, $"http://127.0.0.1:{_port}", $"127.0.0.1:{server.Port}"], timeout: 3 * Timeouts.Long);

    private static async Task<HttpStatusCode> CreateAsync(HttpClient http, string origin)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/bayou/channels/create")
        {
            Content = new StringContent("""{"channel": "x"}""", Encoding.UTF8, "application/json"),
        };
        request.Headers.Add("Origin", origin);
        using var response = await http.SendAsync(request, Cancellation);
        return response.StatusCode;
    }

    private static AuthenticationHeaderValue Basic(string credentials) => new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials)));

    /// <summary>Status of a silo on Orleans' page, which samples it once a second.</summary>
    private static async Task<string?> StatusOfSiloAsync(HttpClient http)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            using var counters = JsonDocument.Parse(await http.GetStringAsync("/dashboard/DashboardCounters", timeout.Token));
            JsonElement[] hosts = [.. counters.RootElement.GetProperty("hosts").EnumerateArray()];
            if (hosts.Length > 0)
            {
                return Assert.Single(hosts).GetProperty("status").GetString();
            }
        }
    }

    private static async Task<HttpStatusCode> StatusAsync(HttpClient http, string path)
    {
        using var response = await http.GetAsync(path, Cancellation);
        return response.StatusCode;
    }

    private HttpClient Open() => new() { BaseAddress = new Uri($"http://127.0.0.1:{_port}") };

    private Task<ServerProcess> StartAsync(string authorization) => ServerProcess.StartAsync(Launch(authorization, $"{_port}"));

    private ServerLaunch Launch(string authorization, string listen)
    {
        var file = Path.Combine(_directory.Path, "bayou.conf");
        var launch = new ServerLaunch { Directory = _directory.Path, ConfigurationFile = file };
        File.WriteAllText(file, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            http: 127.0.0.1:{{launch.MonitoringPort}}
            {{authorization}}
            bayou { dashboard: {{listen}} }
            streaming { store: file, dir: "{{Path.Combine(_directory.Path, "data")}}", encrypt: true, encryption_key: enigma }
            """);
        return launch;
    }
}
