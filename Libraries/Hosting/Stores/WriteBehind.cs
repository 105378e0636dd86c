using Bayou.Storage;

namespace Bayou.Hosting.Stores;

/// <summary>Lets the disk work while a new store is filled. The system would keep gigabytes in memory, and write them only for the last sync.</summary>
internal sealed class WriteBehind(IDisk disk)
{
    private const long StepBytes = 32 << 20;

    private long _unsyncedBytes;

    /// <summary>The sync that is under way. The store is complete only if this succeeds, since the system may report a failure only once.</summary>
    public Task Syncing { get; private set; } = Task.CompletedTask;

    /// <exception cref="IOException">An earlier sync has failed.</exception>
    public void NoteWritten(long bytes)
    {
        if ((_unsyncedBytes += bytes) >= StepBytes && Syncing.IsCompleted)
        {
            Syncing.GetAwaiter().GetResult();
            _unsyncedBytes = 0;
            Syncing = Task.Factory.StartNew(disk.SyncAll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
    }
}
