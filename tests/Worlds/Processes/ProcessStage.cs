using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Bayou.TestKit;
using Bayou.Workloads.Stages;

namespace Bayou.Worlds.Processes;

/// <summary>Stage of real processes, with Orleans, sockets and files. Every machine is a folder and some free ports of 127.0.0.1.</summary>
public sealed class ProcessStage : IStage, IAsyncDisposable
{
    private readonly WorldThread _thread = new();
    private readonly TemporaryDirectory _directory = new();
    private readonly Lazy<ProcessCertificates> _certificates = new();
    private readonly CancellationTokenSource _end = new();
    private readonly List<ProcessMachine> _machines = [];
    private readonly List<(IMachine Machine, Socket Socket)> _sockets = [];
    private readonly List<Task> _commands = [];
    private readonly string _operatorFolder;

    public ProcessStage()
    {
        Time = new WorldClock(_thread);
        _operatorFolder = Directory.CreateDirectory(_directory.File("operator")).FullName;
    }

    public TimeProvider Time { get; }

    public bool IsSimulated => false;

    public ICertificates Certificates => _certificates.Value;

    /// <summary>Whether the stage is being cleared away, so that what a world has left under way must start nothing.</summary>
    internal bool IsEnded => _end.IsCancellationRequested;

    /// <summary>Runs a world on the stage's thread. An exception of a callback there ends the run too.</summary>
    public async Task<T> RunAsync<T>(Func<IStage, Task<T>> world)
    {
        var run = _thread.RunAsync(() => world(this));
        await await Task.WhenAny(_thread.Failure, run);
        return await run;
    }

    public bool Offers(StageFault fault) => false;

    public IMachine AddMachine(string name)
    {
        var machine = new ProcessMachine(name, _directory.File(Path.Combine("machines", name)), this, _thread);
        _machines.Add(machine);
        return machine;
    }

    public async Task<ClientStream> ConnectAsync(IMachine machine, Port port, CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(IsEnded, this);
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        _sockets.RemoveAll(static earlier => earlier.Socket.SafeHandle.IsClosed);
        _sockets.Add((machine, socket));
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, machine.NumberOf(port), cancellation);
            return new ClientStream(new NetworkStream(socket, ownsSocket: true), () => socket.Close(timeout: 0));
        }
        catch (SocketException refusal)
        {
            socket.Dispose();
            throw new IOException($"Port {port} of {machine.Name}: {refusal.Message}", refusal);
        }
    }

    public string PathOf(string name) => Path.Combine(_operatorFolder, name);

    public void Copy(string name, string copy)
    {
        var (source, target) = (PathOf(name), PathOf(copy));
        foreach (var file in File.Exists(source) ? [source] : Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            var path = target + file[source.Length..];
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.Copy(file, path);
        }
    }

    public Task<CommandResult> RunAsync(IReadOnlyList<string> arguments, CancellationToken kill) => RunInAsync(_operatorFolder, arguments, kill);

    public void SetCut(IMachine one, IMachine other, bool isCut) => throw NotOffered(StageFault.Network);

    public void ResetConnections(IMachine one, IMachine other) => throw NotOffered(StageFault.Network);

    public void SetDelay(IMachine one, IMachine other, TimeSpan delay) => throw NotOffered(StageFault.Network);

    public void SetCallFaults(double share) => throw NotOffered(StageFault.Network);

    /// <summary>Kills the servers and commands that still run, and deletes all files.</summary>
    public async ValueTask DisposeAsync()
    {
        await _thread.RunAsync(async () =>
        {
            await _end.CancelAsync();
            await Task.WhenAll([.. _machines.Select(static machine => machine.KillAsync()), .. _commands]);
            _sockets.ForEach(static open => open.Socket.Dispose());
            return true;
        });
        _thread.Dispose();
        _end.Dispose();
        _directory.Dispose();
        if (_certificates.IsValueCreated)
        {
            _certificates.Value.Dispose();
        }
    }

    internal static NotSupportedException NotOffered(StageFault fault) => new($"The stage of processes has no fault {fault}.");

    internal int CountConnections(IMachine machine) => _sockets.Count(open => open.Machine == machine && open.Socket.Connected);

    internal Task<CommandResult> RunInAsync(string folder, IReadOnlyList<string> arguments, CancellationToken kill)
    {
        ObjectDisposedException.ThrowIf(IsEnded, this);
        var command = RunCommandAsync(folder, arguments, kill);
        _commands.RemoveAll(static earlier => earlier.IsCompleted);
        _commands.Add(command);
        return command;
    }

    private async Task<CommandResult> RunCommandAsync(string folder, IReadOnlyList<string> arguments, CancellationToken kill)
    {
        var start = new ProcessStartInfo(ServerProgram.Path, arguments) { WorkingDirectory = folder, RedirectStandardInput = true, UseShellExecute = false };

        // Commands would take an address and a login from the variables and contexts of the user who runs the tests.
        start.Environment["XDG_CONFIG_HOME"] = folder;
        foreach (var name in start.Environment.Keys.Where(static name => name.StartsWith("NATS_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(name);
        }

        using var killOrEnd = CancellationTokenSource.CreateLinkedTokenSource(kill, _end.Token);
        var (exitCode, output, errors) = await Programs.CaptureAsync(start, killOrEnd.Token);
        return new CommandResult(exitCode, output, errors);
    }
}
