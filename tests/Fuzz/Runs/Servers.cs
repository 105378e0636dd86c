using System.Net;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.Fuzz.Runs;

/// <summary>One server, or a cluster, on ports of the loopback address, and what its processes, logs and health pages say against it.</summary>
internal sealed class Servers : IAsyncDisposable
{
    private static readonly HttpClient Http = new() { Timeout = Timeouts.Long };

    private readonly TemporaryDirectory _directory = new();
    private readonly ServerLaunch[] _launches;
    private readonly ServerProcess?[] _processes;
    private readonly int[] _judged;
    private readonly string[] _formerLogs;
    private readonly List<Finding> _findings = [];

    public Servers(int count, ServerSetup setup)
    {
        Setup = setup;
        int[] routes = [.. Enumerable.Range(0, count).Select(static _ => FreePort.Find())];
        _launches = [.. Enumerable.Range(0, count).Select(server => Prepare(server, routes))];
        (_processes, _judged, _formerLogs) = (new ServerProcess?[count], new int[count], new string[count]);
    }

    public ServerSetup Setup { get; }

    public int Count => _launches.Length;

    public bool AreRunning => Array.TrueForAll(_processes, static process => process is { IsRunning: true });

    /// <summary>The logs of each server's last two starts.</summary>
    public string Logs => string.Join('\n', _processes.Select((process, server) => $"--- {NameOf(server)}\n{_formerLogs[server]}\n{process?.Log}"));

    public IEnumerable<string> Files => Directory.EnumerateFiles(_directory.Path, "*", SearchOption.AllDirectories);

    public static string NameOf(int server) => $"n{server}";

    /// <summary>Connects to a server. A connection that reconnects goes on to the others.</summary>
    public Task<NatsConnection> ConnectAsync(int server, bool reconnects = false, string user = ServerSetup.User) => NatsConnection.ConnectAsync(
        [.. Enumerable.Range(server, reconnects ? Count : 1).Select(next => new IPEndPoint(IPAddress.Loopback, _launches[next % Count].Port))],
        reconnects,
        user);

    /// <summary>Starts the servers that do not run, and waits for their logs to say that they are ready. No request is made.</summary>
    public async Task StartAsync()
    {
        for (var server = 0; server < Count; server++)
        {
            _processes[server] ??= ServerProcess.Begin(_launches[server]);
        }

        try
        {
            await Task.WhenAll(_processes.Select(process => process!.ReadyAsync(Count * Timeouts.Long)));
        }
        catch (Exception exception) when (exception is InvalidOperationException or TimeoutException)
        {
            throw new FindingException(new("a server does not start", exception.Message[Math.Max(0, exception.Message.Length - 4000)..]) { IsFatal = true });
        }
    }

    public async Task RestartAsync(Restart restart)
    {
        if (!AreRunning)
        {
            throw new FindingException(new("a round was cut short by the end of a server") { IsFatal = true });
        }

        await Task.WhenAll(Enumerable.Range(0, Count).Where(server => (restart.Server ?? server) == server).Select(server => EndAsync(server, restart.Kills)));
        await StartAsync();
    }

    /// <summary>The findings since the last call: processes that have ended, streams that have stopped, and exceptions in the logs.</summary>
    public async Task<List<Finding>> JudgeAsync()
    {
        for (var server = 0; server < Count; server++)
        {
            if (_processes[server] is not { } process)
            {
                continue;
            }

            await JudgeHealthAsync(process);
            if (!process.IsRunning)
            {
                Note(ServerLog.DescribeEnd(await process.ExitAsync(), process.Log));
            }

            JudgeLog(server);
        }

        List<Finding> found = [.. _findings];
        _findings.Clear();
        return found;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes.OfType<ServerProcess>())
        {
            await process.DisposeAsync();
        }

        _directory.Dispose();
    }

    private ServerLaunch Prepare(int server, int[] routes)
    {
        var folder = Directory.CreateDirectory(_directory.File(NameOf(server))).FullName;

        // Only with debug logging do warnings name the types of their exceptions. A server that aborts writes no core file.
        var launch = new ServerLaunch
        {
            Directory = folder,
            ConfigurationFile = Path.Combine(folder, "bayou.conf"),
            Flags = ["-D"],
            Wrapper = ["sh", "-c", "ulimit -c 0; exec \"$@\"", "sh"],
        };
        var others = string.Join(", ", routes.Where(route => route != routes[server]).Select(static route => $"\"nats://127.0.0.1:{route}\""));
        File.WriteAllText(launch.ConfigurationFile, $$"""
            server_name: {{NameOf(server)}}
            listen: 127.0.0.1:{{launch.Port}}
            http: 127.0.0.1:{{launch.MonitoringPort}}
            {{(routes.Length == 1 ? "" : $"cluster {{ name: here, listen: 127.0.0.1:{routes[server]}, routes: [{others}] }}")}}
            {{Setup.Write()}}
            """);
        return launch;
    }

    private async Task EndAsync(int server, bool kills)
    {
        var process = _processes[server]!;
        try
        {
            if (await (kills ? process.KillAsync() : process.StopAsync()) is not (0 or ServerProcess.Killed) and var code)
            {
                Note(ServerLog.DescribeEnd(code, process.Log));
            }
        }
        catch (TimeoutException)
        {
            Note(new("a server does not stop"));
        }

        await process.DisposeAsync();
        JudgeLog(server);
        (_formerLogs[server], _processes[server], _judged[server]) = (process.Log, null, 0);
    }

    private async Task JudgeHealthAsync(ServerProcess process)
    {
        try
        {
            using var answer = await Http.GetAsync(new Uri(process.Monitoring, "/healthz?details=true"));
            var page = await answer.Content.ReadAsStringAsync();
            if (page.Contains("stopped", StringComparison.OrdinalIgnoreCase))
            {
                Note(new("a stream has stopped", JsonSerializer.Serialize(JsonElement.Parse(page))) { IsFatal = true });
            }
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            // A process that aborts closes its ports a moment before it is gone.
            if (!SpinWait.SpinUntil(() => !process.IsRunning, TimeSpan.FromSeconds(10)))
            {
                Note(new("/healthz does not answer", exception.Message) { IsFatal = true });
            }
        }
    }

    private void JudgeLog(int server)
    {
        var log = _processes[server]!.Log;
        ServerLog.FindFaults(log[_judged[server]..]).ToList().ForEach(Note);
        _judged[server] = log.Length;
    }

    private void Note(Finding finding)
    {
        lock (_findings)
        {
            _findings.Add(finding);
        }
    }
}

/// <param name="Server">The server to restart; null for all.</param>
/// <param name="Kills">SIGKILL instead of an orderly stop.</param>
internal sealed record Restart(int? Server, bool Kills)
{
    public static Restart Draw(Dice dice, int servers) => new(servers == 1 || dice.OneIn(3) ? null : dice.Between(0, servers - 1), dice.OneIn(2));

    public override string ToString() => $"{(Kills ? "kill" : "stop")} and start {(Server is { } server ? Servers.NameOf(server) : "all servers")}";
}
