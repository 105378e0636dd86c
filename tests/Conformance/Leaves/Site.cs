using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>One server in a process of its own: Bayou for the letter <c>B</c>, nats-server for <c>n</c>.</summary>
public sealed class Site(char kind, string name) : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan QuestionBudget = TimeSpan.FromSeconds(2);
    private static readonly HttpClient Http = new();

    private readonly TemporaryDirectory _directory = new();
    private readonly List<NatsConnection> _clients = [];
    private readonly int _monitoringPort = FreePort.Find();
    private string _configuration = "";
    private ServerProcess? _process;

    public string Name => name;

    /// <summary>Whether the configuration has the name as <c>server_name</c>.</summary>
    public bool IsNamed { get; set; } = true;

    public bool IsBayou => kind == 'B';

    public int Port { get; } = FreePort.Find();

    public int LeafPort { get; } = FreePort.Find();

    public int ClusterPort { get; } = FreePort.Find();

    public int GatewayPort { get; } = FreePort.Find();

    public ServerProcess Process => _process!;

    /// <summary>The key of <c>leafnodes</c> that opens the port for leaves.</summary>
    public string Listen => $"listen: \"127.0.0.1:{LeafPort}\"";

    /// <summary>Whether the server has what came after nats-server 2.9, such as compression and isolation.</summary>
    public async Task<bool> IsCurrentAsync() => Version.Parse((await PageAsync("varz")).GetProperty("version").GetString()!) >= new Version(2, 12);

    /// <summary>The URL of the port for leaves, in quotes. The password of a user is its name.</summary>
    public string Url(string? user = null) => $"\"nats-leaf://{(user is null ? "" : $"{user}:{user}@")}127.0.0.1:{LeafPort}\"";

    public string JetStream(string? domain) => $"jetstream {{ {(domain is null ? "" : $"domain: {domain}, ")}store_dir: \"{_directory.File("store")}\" }}\n";

    public string Cluster(string cluster, IEnumerable<Site> members) => $"cluster {{ name: {cluster}, listen: \"127.0.0.1:{ClusterPort}\", "
        + $"routes: [ {string.Join(", ", members.Select(static one => $"\"nats://127.0.0.1:{one.ClusterPort}\""))} ] }}\n";

    /// <summary>The block that makes this server a region of its own name.</summary>
    public string Region(IEnumerable<Site> regions) => $"gateway {{ name: {name}, listen: \"127.0.0.1:{GatewayPort}\", gateways: [ "
        + $"{string.Join(", ", regions.Select(static one => $"{{ name: {one.Name}, url: \"nats://127.0.0.1:{one.GatewayPort}\" }}"))} ] }}\n";

    /// <summary>Starts the server; without a configuration, again with the last one.</summary>
    public async Task StartAsync(string? configuration = null)
    {
        Assert.SkipUnless(IsBayou || OracleServer.IsInstalled, "nats-server is not installed: there is nothing to compare with.");
        await WriteAsync(configuration ?? _configuration);
        var launch = new ServerLaunch { Directory = _directory.Path, ConfigurationFile = _directory.File("server.conf"), Port = Port };
        _process = await ServerProcess.StartAsync(IsBayou ? launch : launch with { Program = OracleServer.Program!, IsStreaming = false });
    }

    public async Task ReloadAsync(string configuration)
    {
        await WriteAsync(configuration);
        var line = Process.WaitForNewLogAsync("Reloaded server configuration");
        Process.Reload();
        await line;
    }

    /// <summary>A client of this server, closed with it.</summary>
    public async Task<NatsConnection> ConnectAsync(string? user = null)
    {
        var client = await NatsConnection.ConnectAsync(Port, user: user);
        lock (_clients)
        {
            _clients.Add(client);
        }

        return client;
    }

    public async Task<JsonElement> PageAsync(string page) =>
        JsonElement.Parse(await Http.GetStringAsync(new Uri($"http://127.0.0.1:{_monitoringPort}/{page}")));

    public async Task<JsonElement[]> LeavesAsync(string query = "") =>
        (await PageAsync($"leafz?{query}")).GetProperty("leafs") is { ValueKind: JsonValueKind.Array } leaves ? [.. leaves.EnumerateArray()] : [];

    public Task WaitForLeavesAsync(int count) => Eventually.HoldsAsync(async () => (await LeavesAsync()).Length == count);

    /// <summary>
    /// Waits until the server of <paramref name="publisher"/> knows the earlier subscriptions of <paramref name="subscriber"/>, and that has the earlier
    /// messages of the publisher: both travel in order. It takes two marks, since a new connection brings the subscriptions that exist in any order.
    /// </summary>
    public static async Task SettleAsync(NatsConnection publisher, NatsConnection subscriber)
    {
        for (var round = 0; round < 2; round++)
        {
            var mark = subscriber.Subscribe("mark." + UniqueName.Next("m"));
            await Eventually.HoldsAsync(async () =>
            {
                publisher.Publish(mark.Subject, []);
                return await mark.NextOrNullAsync(Pause) is not null;
            });
            subscriber.Unsubscribe(mark);
        }
    }

    /// <summary>Asks until there is an answer without an error. Only for requests that may be repeated.</summary>
    public static async Task<JsonElement> AskAsync(NatsConnection client, string subject, string body = "")
    {
        JsonElement answer = default;
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                var message = await client.RequestAsync(subject, Encoding.UTF8.GetBytes(body), QuestionBudget);
                return !message.IsNoResponders && !(answer = JsonElement.Parse(message.Payload)).TryGetProperty("error", out _);
            }
            catch (TimeoutException)
            {
                return false;
            }
        });
        return answer;
    }

    /// <summary>The texts that have arrived.</summary>
    public static List<string> Take(NatsSubscription subscription)
    {
        List<string> texts = [];
        while (subscription.TakeOrNull() is { } message)
        {
            texts.Add(message.Text);
        }

        return texts;
    }

    /// <summary>Copies the store of a server that has stopped, as an image of its disk would.</summary>
    public void CopyStoreOf(Site other)
    {
        var original = other._directory.File("store");
        foreach (var file in Directory.EnumerateFiles(original, "*", SearchOption.AllDirectories))
        {
            var copy = Path.Combine(_directory.File("store"), Path.GetRelativePath(original, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    /// <summary>Stops the server at once; it can be started again.</summary>
    public async Task KillAsync()
    {
        if (_process is { } process)
        {
            _process = null;
            await process.DisposeAsync();
        }

        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }

        _clients.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null && TestContext.Current.TestState is { Result: TestResult.Failed })
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"{name}:\n{_process.Log}");
        }

        await KillAsync();
        _directory.Dispose();
    }

    private Task WriteAsync(string configuration) => File.WriteAllTextAsync(
        _directory.File("server.conf"),
        (IsNamed ? $"server_name: {name}\n" : "") + $"listen: \"127.0.0.1:{Port}\"\nhttp: \"127.0.0.1:{_monitoringPort}\"\n{_configuration = configuration}\n");
}

/// <summary>The servers of a test or of a fixture, which end with it.</summary>
public abstract class Sites : IAsyncLifetime
{
    private readonly List<Site> _sites = [];

    public virtual ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public virtual async ValueTask DisposeAsync()
    {
        foreach (var site in _sites)
        {
            await site.DisposeAsync();
        }

        GC.SuppressFinalize(this);
    }

    protected Site Add(char kind, string name)
    {
        _sites.Add(new Site(kind, name));
        return _sites[^1];
    }

    /// <summary>One server for each letter.</summary>
    protected Site[] Add(string kinds, string name) => [.. kinds.Select((kind, index) => Add(kind, $"{name}{index}"))];
}
