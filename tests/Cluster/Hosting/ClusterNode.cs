using System.Net;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Hosting;

/// <summary>One server of a cluster, through all its restarts.</summary>
public sealed class ClusterNode(string name, IPEndPoint endpoint, ServerLaunch launch, string data = "store") : IAsyncDisposable
{
    private readonly List<string> _pastLogs = [];
    private ServerProcess? _process;

    public string Name => name;

    /// <summary>Where clients connect.</summary>
    public IPEndPoint Endpoint => endpoint;

    /// <summary>Where its data are.</summary>
    public string DataDirectory => Path.Combine(launch.Directory, data);

    public string ConfigurationFile => launch.ConfigurationFile!;

    /// <summary>Program that the next start runs.</summary>
    public string Program { get; set; } = launch.Program;

    public bool IsRunning => _process is { IsRunning: true };

    public ServerProcess Process => _process ?? throw new InvalidOperationException($"Node {name} does not run.");

    /// <summary>Log of all starts.</summary>
    public string Log => string.Join('\n', [.. _pastLogs, .. _process is null ? Array.Empty<string>() : [_process.Log]]);

    /// <summary>Starts the server, within these wrappers and its own.</summary>
    public void Begin(params IReadOnlyList<string> wrapper)
    {
        if (IsRunning)
        {
            throw new InvalidOperationException($"Node {name} runs.");
        }

        _process = ServerProcess.Begin(launch with { Program = Program, Wrapper = [.. launch.Wrapper, .. wrapper] });
    }

    /// <summary>Starts the server again, though its last process may have ended by itself.</summary>
    public async Task BeginAgainAsync(params IReadOnlyList<string> wrapper)
    {
        if (_process is not null)
        {
            await RetireAsync();
        }

        Begin(wrapper);
    }

    public Task ReadyAsync(TimeSpan? timeout = null) => Process.ReadyAsync(timeout);

    public async Task StartAsync()
    {
        Begin();
        await ReadyAsync();
    }

    /// <summary>SIGKILL.</summary>
    public async Task KillAsync()
    {
        await Process.KillAsync();
        await RetireAsync();
    }

    /// <summary>SIGTERM; returns the exit code.</summary>
    public async Task<int> StopAsync()
    {
        var exitCode = await Process.StopAsync();
        await RetireAsync();
        return exitCode;
    }

    /// <summary>Waits for a process that ends by itself; returns the exit code.</summary>
    public async Task<int> ExitAsync()
    {
        var exitCode = await Process.ExitAsync();
        await RetireAsync();
        return exitCode;
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            await RetireAsync();
        }
    }

    private async Task RetireAsync()
    {
        await _process!.DisposeAsync();
        _pastLogs.Add(_process.Log);
        _process = null;
    }
}
