using Bayou.TestKit;
using Bayou.Workloads.Stages;

namespace Bayou.Worlds.Processes;

/// <summary>A folder and free ports of 127.0.0.1, and the process of the server that uses them.</summary>
internal sealed class ProcessMachine : IMachine
{
    private static readonly TimeSpan ReloadRetry = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<Port, int> _ports = [];
    private readonly ProcessStage _stage;
    private readonly SynchronizationContext _thread;
    private readonly string _folder;
    private readonly string _configurationFile;
    private ServerProcess? _server;
    private Task _life = Task.CompletedTask;
    private int _starts;
    private long _startedAt;
    private bool _isToldToEnd;

    /// <summary>Whether it was told to stop when it had its handlers, so that it owes the exit code 0.</summary>
    private bool _mustEndWell;

    public ProcessMachine(string name, string folder, ProcessStage stage, SynchronizationContext thread)
    {
        (Name, _folder, _stage, _thread) = (name, folder, stage, thread);
        StoreDirectory = Directory.CreateDirectory(Path.Combine(folder, "store")).FullName;
        _configurationFile = Path.Combine(folder, "bayou.conf");
        Configuration = "";
    }

    public string Name { get; }

    public string Address => "127.0.0.1";

    public string Host => Address;

    public string StoreDirectory { get; }

    public IDatabase Database => throw ProcessStage.NotOffered(StageFault.Database);

    public string Configuration
    {
        get;
        set
        {
            // A server that reads the file meanwhile must not see half of it.
            File.WriteAllText(_configurationFile + ".new", value);
            File.Move(_configurationFile + ".new", _configurationFile, overwrite: true);
            field = value;
        }
    }

    /// <inheritdoc cref="ServerLaunch.Wrapper"/>
    public IReadOnlyList<string> Wrapper { get; set; } = [];

    public bool IsRunning => _server is not null;

    public Action<string>? Logged { get; set; }

    public Action<string>? Died { get; set; }

    public int NumberOf(Port port) => _ports.TryGetValue(port, out var number) ? number : _ports[port] = FreePort.Find();

    public void Start()
    {
        if (IsRunning || _stage.IsEnded)
        {
            return;
        }

        // Without its settings a server would take the usual port of every address of this machine.
        if (!Configuration.Contains(Address, StringComparison.Ordinal))
        {
            throw new InvalidOperationException($"The configuration of {Name} does not name its address.");
        }

        (_isToldToEnd, _mustEndWell) = (false, false);
        (_starts, _startedAt) = (_starts + 1, _stage.Time.GetTimestamp());
        var log = new LogEntries(_stage.Time, entry => Logged?.Invoke(entry));
        _server = ServerProcess.Begin(new ServerLaunch
        {
            Directory = _folder,
            Wrapper = Wrapper,
            ConfigurationFile = _configurationFile,
            Port = NumberOf(Port.Clients),
            MonitoringPort = NumberOf(Port.Monitoring),
            Logged = line => _thread.Post(_ => log.Add(line), state: null),
        });
        _life = WatchAsync(_server, log);
    }

    public Task StopAsync() => EndAsync(ProcessSignal.Terminate, ProcessSignal.Continue); // A paused process would keep the first for later.

    public Task KillAsync() => EndAsync(ProcessSignal.Kill);

    public Task CutPowerAsync() => throw ProcessStage.NotOffered(StageFault.PowerCut);

    public void SetPaused(bool isPaused)
    {
        if (!_isToldToEnd)
        {
            _server?.TrySend(isPaused ? ProcessSignal.Stop : ProcessSignal.Continue);
        }
    }

    public void Reload()
    {
        if (_server is { } server)
        {
            ReloadOnceItListens(server);
        }
    }

    public void ReplaceDisk()
    {
        if (IsRunning)
        {
            throw new InvalidOperationException($"A server runs on {Name}.");
        }

        Directory.Delete(StoreDirectory, recursive: true);
        Directory.CreateDirectory(StoreDirectory);
    }

    public void SetDiskFull(bool isFull) => throw ProcessStage.NotOffered(StageFault.FullDisk);

    public void JumpClock(TimeSpan by) => throw ProcessStage.NotOffered(StageFault.ClockJump);

    public Footprint? ReadFootprint() =>
        _server is { ProcessId: > 0 and var id } && ProcessFootprint.Read(id, StoreDirectory, _stage.CountConnections(this)) is { } footprint
            ? footprint with { Start = _starts, Age = _stage.Time.GetElapsedTime(_startedAt) }
            : null;

    public Task<CommandResult> RunHereAsync(IReadOnlyList<string> arguments, CancellationToken kill) =>
        _stage.RunInAsync(_folder, [.. arguments, "-c", _configurationFile], kill);

    private Task EndAsync(params ReadOnlySpan<ProcessSignal> signals)
    {
        // The runtime catches SIGTERM before the server does. The server's handler of SIGUSR2 comes after that of SIGTERM.
        _mustEndWell = signals[0] == ProcessSignal.Terminate && (_isToldToEnd ? _mustEndWell : _server?.Handles(ProcessSignal.LameDuck) == true);

        // A server that has died a moment ago is still reported.
        foreach (var signal in signals)
        {
            _isToldToEnd |= _server?.TrySend(signal) == true;
        }

        return _life;
    }

    /// <summary>SIGHUP ends a process that has no handler for it yet.</summary>
    private void ReloadOnceItListens(ServerProcess server)
    {
        if (server != _server)
        {
            return;
        }

        if (server.Handles(ProcessSignal.HangUp))
        {
            server.TrySend(ProcessSignal.HangUp);
        }
        else
        {
            Task.Delay(ReloadRetry, _stage.Time).GetAwaiter().OnCompleted(() => ReloadOnceItListens(server));
        }
    }

    private async Task WatchAsync(ServerProcess server, LogEntries log)
    {
        var exitCode = await server.EndedAsync();

        // The last lines of its log are still in the queue of the thread.
        await Task.Yield();
        log.Dispose();
        _server = null;
        if (!_isToldToEnd || (_mustEndWell && exitCode != 0))
        {
            _thread.Post(_ => Died?.Invoke($"{log.Last}\nThe exit code is {exitCode}."), state: null);
        }

        await server.DisposeAsync();
    }
}
