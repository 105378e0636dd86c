using System.Diagnostics.CodeAnalysis;
using System.Net;
using Bayou.Simulation.Disk;
using Bayou.Simulation.Engine;
using Bayou.Storage;
using Bayou.Workloads;
using Bayou.Workloads.Stages;
using Bayou.Worlds.Simulated.Commands;
using Bayou.Worlds.Simulated.Databases;

namespace Bayou.Worlds.Simulated;

/// <summary>A virtual machine: its address, disk and clock, and the server that it runs now, if any.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A process that is killed disposes of nothing.")]
internal sealed class SimulatedMachine : IMachine
{
    private SimulatedServer? _server;

    public SimulatedMachine(SimulatedStage stage, string name, IPAddress address, int leastSegmentBytes)
    {
        (Stage, Name, Ip, Random) = (stage, name, address, Draws.For(stage.Seed, $"machine {name}"));
        Clock = new VirtualClock(stage.Loop, SimulatedStage.Start, rate: 1 + ((Random.NextDouble() - 0.5) / 5000));
        Disk = NewDisk();
        AccountsDisk = new VirtualDisk(name, Draws.For(stage.Seed, $"accounts of {name}"));

        // Drawn for the world, since the servers of a cluster must cut their segments alike.
        Sizes = DrawSizes(Draws.For(stage.Seed, nameof(Sizes)), leastSegmentBytes);
    }

    public SimulatedStage Stage { get; }

    public Random Random { get; }

    public IPAddress Ip { get; }

    public VirtualClock Clock { get; }

    public VirtualDisk Disk { get; private set; }

    /// <summary>Has the directory of an operator's accounts, which is no part of the store.</summary>
    public VirtualDisk AccountsDisk { get; }

    /// <summary>Sizes of its store that no setting names. They are tiny, so that little data reach sealing, compaction and checkpoints.</summary>
    public StorageOptions Sizes { get; }

    public string Name { get; }

    public string Address => Ip.ToString();

    public string Host => $"{Name}.test";

    public string StoreDirectory => $"/simulated/{Name}/store";

    public SimulatedDatabase SimulatedDatabase => field ??= new(Stage, Name);

    public IDatabase Database => SimulatedDatabase;

    public string ConfigurationPath => $"/simulated/{Name}/server.conf";

    public string Configuration { get; set; } = "";

    public bool IsRunning => _server is { Process.IsAlive: true };

    public Action<string>? Logged { get; set; }

    public Action<string>? Died { get; set; }

    public int NumberOf(Port port) => (int)port;

    public void Start()
    {
        if (!IsRunning)
        {
            _server = new SimulatedServer(this);
        }
    }

    public Task StopAsync()
    {
        if (!IsRunning)
        {
            return Task.CompletedTask;
        }

        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _server!.Process.Ended += () => Stage.Tell(ended.SetResult);
        _server.Terminate();
        return ended.Task;
    }

    public Task KillAsync()
    {
        Kill();
        return Task.CompletedTask;
    }

    public void Kill() => _server?.Process.End();

    public Task CutPowerAsync()
    {
        Stage.Internet.Silence(Ip);
        Kill();
        Disk.LosePower();
        AccountsDisk.LosePower();
        return Task.CompletedTask;
    }

    public void SetPaused(bool isPaused)
    {
        if (isPaused)
        {
            _server?.Freeze();
        }
        else
        {
            _server?.Process.Resume();
        }
    }

    public void Reload() => _server?.Reload();

    public void ReplaceDisk() => Disk = IsRunning ? throw new InvalidOperationException($"The disk of {Name} is in use.") : NewDisk();

    public void SetDiskFull(bool isFull) => Disk.ForeignBytes = isFull ? Disk.Capacity - Disk.UsedBytes : 0;

    public void JumpClock(TimeSpan by) => Clock.Jump(by);

    public Footprint? ReadFootprint() => null;

    public Task<CommandResult> RunHereAsync(IReadOnlyList<string> arguments, CancellationToken kill) =>
        Stage.RunAsync(arguments, new CommandMachine(ConfigurationPath, Configuration, Disk) { Storage = Sizes }, kill);

    private static StorageOptions DrawSizes(Random random, int leastSegmentBytes)
    {
        var segment = Math.Max(random.Pick(8, 16, 64, 256) << 10, leastSegmentBytes);
        return new StorageOptions
        {
            JournalFileBytes = 4 * segment,
            JournalFillBytes = segment,
            CheckpointBytes = 8 * segment,
            SegmentBytes = segment,
            SegmentWriteBytes = segment / 8,
            TailCacheBytes = random.Pick(2, 16, 64) * segment,
            ReadChunkBytes = random.Pick(4, 64) << 10,
            BallastBytes = 64 * segment,
        };
    }

    private VirtualDisk NewDisk() => new(Name, new Random(Random.Next())) { SyncTime = Random.Seconds(0.0001, 0.005) };
}
