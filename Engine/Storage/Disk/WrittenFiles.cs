namespace Bayou.Storage.Disk;

/// <summary>
/// Tracks unsynced files where files have to be synced one by one. A closed file stays open here until its sync, because the kernel may forget a failed
/// write once the last handle is closed. This also spares the closing caller, possibly the journal's thread, the wait.
/// </summary>
internal sealed class WrittenFiles
{
    /// <summary>Limit of closed files that wait here, at one descriptor each. Beyond it, the caller that closes a file waits for its sync.</summary>
    private const int MaxClosed = 64;

    private readonly Lock _gate = new();
    private readonly HashSet<RealDiskFile> _files = [];
    private readonly HashSet<RealDiskFile> _closed = [];
    private readonly HashSet<string> _folders = new(StringComparer.Ordinal);

    /// <summary>Held while a file is synced, so that another thread does not take it for synced too early.</summary>
    private readonly Lock _syncing = new();
    private DiskFailureException? _failure;

    /// <summary>Marks a file as written and not yet synced.</summary>
    public void Add(RealDiskFile file)
    {
        lock (_gate)
        {
            _files.Add(file);
        }
    }

    /// <summary>Marks a folder as having a new name to sync.</summary>
    public void AddName(string folder)
    {
        lock (_gate)
        {
            _folders.Add(folder);
        }
    }

    /// <summary>Closes a file that is no longer read or written; if it is not synced yet, its handle stays open until it is.</summary>
    public void Close(RealDiskFile file)
    {
        lock (_gate)
        {
            if (_files.Contains(file) && _closed.Count < MaxClosed)
            {
                _closed.Add(file);
                return;
            }
        }

        try
        {
            SyncIfWritten(file);
        }
        catch (DiskFailureException)
        {
            // The next sync of all files reports the failure.
        }

        file.Release();
    }

    /// <summary>Returns when what was written to one file is durable.</summary>
    public void Sync(RealDiskFile file)
    {
        lock (_syncing)
        {
            if (_failure is { } failure)
            {
                throw failure;
            }

            lock (_gate)
            {
                _files.Remove(file);
            }

            try
            {
                file.SyncData();
            }
            catch (DiskFailureException e)
            {
                // The kernel reports the failure only once. A thread that waits for the lock must not go on as if the file were durable.
                _failure ??= e;
                throw;
            }
        }
    }

    /// <summary>Returns when everything written so far is durable.</summary>
    /// <exception cref="DiskFailureException">A sync has failed, now or earlier, such as when a file was closed.</exception>
    public void Sync()
    {
        RealDiskFile[] files;
        string[] folders;
        lock (_gate)
        {
            files = [.. _files];
            folders = [.. _folders];
            _folders.Clear();
        }

        foreach (var file in files)
        {
            SyncIfWritten(file);
            bool isClosed;
            lock (_gate)
            {
                isClosed = _closed.Remove(file);
            }

            if (isClosed)
            {
                file.Release();
            }
        }

        foreach (var folder in folders)
        {
            SyncNames(folder);
        }

        lock (_syncing)
        {
            if (_failure is { } failure)
            {
                throw failure;
            }
        }
    }

    /// <summary>Syncs the names in a folder. Another thread may remove the folder at any moment, and the names with it.</summary>
    private static void SyncNames(string folder)
    {
        try
        {
            SystemCalls.Current.SyncDirectory(folder);
        }
        catch (DiskFailureException) when (!Directory.Exists(folder))
        {
            // The code that removes the folder makes the removal durable.
        }
    }

    private void SyncIfWritten(RealDiskFile file)
    {
        lock (_syncing)
        {
            bool isWritten;
            lock (_gate)
            {
                isWritten = _files.Contains(file);
            }

            if (isWritten)
            {
                Sync(file);
            }
        }
    }
}
