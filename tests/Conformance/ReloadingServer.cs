using System.Text.Json;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance;

/// <summary>A server of either kind in its own process, whose configuration file can be rewritten and reloaded.</summary>
public sealed class ReloadingServer : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory;
    private readonly ServerProcess _process;

    private ReloadingServer(TemporaryDirectory directory, ServerProcess process) => (_directory, _process) = (directory, process);

    public int Port => _process.Port;

    public ServerProcess Process => _process;

    public static async Task<ReloadingServer> StartAsync(ServerKind kind, string configuration)
    {
        if (kind == ServerKind.Oracle)
        {
            Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed: there is nothing to compare with.");
        }

        var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("server.conf"), Flags = ["-st", "memory"] };
        if (kind == ServerKind.Oracle)
        {
            var program = File.Exists("/usr/sbin/nats-server") ? "/usr/sbin/nats-server" : "nats-server";
            launch = launch with { Program = program, IsStreaming = false, Flags = [] };
        }

        await WriteAsync(launch, configuration);
        return new ReloadingServer(directory, await ServerProcess.StartAsync(launch));
    }

    /// <summary>Reloads this configuration, and waits until the server logs the outcome.</summary>
    public async Task ReloadAsync(string configuration, string outcome = "Reloaded server configuration", int? port = null)
    {
        await WriteAsync(port is { } other ? _process.Launch with { Port = other } : _process.Launch, configuration);
        var line = _process.WaitForNewLogAsync(outcome);
        _process.Reload();
        await line;
    }

    public Task<RawClient> ConnectAsync() => RawClient.ConnectAsync(Port);

    /// <summary>Connects a client that the server accepts with this login.</summary>
    public async Task<RawClient> LogInAsync(string login)
    {
        var client = await ConnectAsync();
        Assert.Equal("", Heard(await client.RoundTripAsync(ConnectLine(login))));
        return client;
    }

    /// <summary>Answer to a client that the server refuses with this login.</summary>
    public async Task<string> RefuseAsync(string login)
    {
        using var client = await ConnectAsync();
        await client.SendAsync(ConnectLine(login) + "PING\r\n");
        return await client.ReadToEndAsync();
    }

    /// <summary>A key of <c>/varz</c>.</summary>
    public async Task<string> VarzAsync(string key) => (await PageAsync("varz")).GetProperty(key).ToString();

    /// <summary>A monitoring page.</summary>
    public async Task<JsonElement> PageAsync(string page)
    {
        using var http = new HttpClient();
        return JsonElement.Parse(await http.GetStringAsync(new Uri(_process.Monitoring, "/" + page)));
    }

    /// <summary>Answers of a server, without its PINGs.</summary>
    public static string Heard(string text) => text.Replace("PING\r\n", "", StringComparison.Ordinal);

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _directory.Dispose();
    }

    private static string ConnectLine(string login) => $"CONNECT {{\"verbose\":false,\"pedantic\":false{(login.Length == 0 ? "" : ",")}{login}}}\r\n";

    private static Task WriteAsync(ServerLaunch launch, string configuration) => File.WriteAllTextAsync(
        launch.ConfigurationFile!, $"listen: \"127.0.0.1:{launch.Port}\"\nhttp: \"127.0.0.1:{launch.MonitoringPort}\"\n{configuration}\n");
}
