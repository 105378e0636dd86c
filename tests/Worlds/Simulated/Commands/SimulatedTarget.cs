using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Simulation.Disk;
using Bayou.Simulation.Engine;
using Bayou.Storage;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>
/// The store that a restore creates on a machine: filled on a disk of its own, and moved to the machine's in one step. A command that fails or is killed
/// leaves nothing. The store is never started, so it writes its journal on the command's lane.
/// </summary>
internal sealed class SimulatedTarget : IImportTarget
{
    private readonly VirtualDisk _disk;
    private readonly VirtualDisk _staging;
    private readonly string _path;
    private readonly SiloStore _store;
    private bool _isClosed;

    /// <exception cref="IOException">The disk is not empty, or the server would not use it.</exception>
    public SimulatedTarget(CommandMachine machine, ServerOptions options, BlockingLane lane, TimeProvider time, Random random)
    {
        if (options.Streaming.Store != StoreKind.File)
        {
            throw new IOException("A restore in the simulation needs a store on disk.");
        }

        (_disk, _path) = (machine.Disk, options.Streaming.Directory);
        RequireEmpty();
        _staging = new VirtualDisk(_disk.Name, random) { SyncTime = _disk.SyncTime, Capacity = _disk.Capacity, ForeignBytes = _disk.ForeignBytes };
        _store = SiloStore.Open(_staging.Mount(lane.Wait), machine.Storage, static _ => { }, time: time);
    }

    public ISiloStore Store => _store;

    public Task CompleteAsync()
    {
        Close();

        // A server or another restore may have come first.
        RequireEmpty();
        _disk.MoveIn(_staging);
        return Task.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        Close();
        return ValueTask.CompletedTask;
    }

    private void RequireEmpty()
    {
        using var mount = _disk.Mount();
        if (mount.List("").Count > 0)
        {
            throw new IOException($"{_path} is not empty. An import or a restore needs an empty directory.");
        }
    }

    private void Close()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            _store.Dispose();
        }
    }
}
