namespace Bayou.Storage.Disk;

/// <summary>
/// A disk that keeps its files in memory until <see cref="SiloStore.TryMaterialize"/> moves them to a real one, while the store on it runs. It is for a
/// server that may never store anything. Nothing may be promised to a client before the move, since a sync does nothing until then.
/// </summary>
/// <param name="capacityBytes">The size of the real disk, by which the store chooses its sizes when it opens.</param>
/// <param name="create">Makes the real disk, with the files that the given action writes: all of them durably, or none.</param>
public sealed class DeferredDisk(long capacityBytes, Func<Action<IDisk>, IDisk> create) : IDisk
{
    private readonly Lock _gate = new();
    private readonly SortedSet<string> _directories = new(StringComparer.Ordinal);
    private readonly HashSet<MovingFile> _open = [];
    private volatile IDisk _disk = new MemoryDisk();
    private volatile bool _hasMoved;
    private bool _isDisposed;
    private Action<Exception> _fail = static _ => { };

    public long FreeBytes => _disk.FreeBytes;

    public long CapacityBytes => capacityBytes;

    public Guid Boot => _hasMoved ? _disk.Boot : Guid.Empty;

    internal bool HasMoved => _hasMoved;

    /// <summary>Moves the files to their place, durably; false if that was done before. If it throws, they stay in memory and can still be used.</summary>
    internal bool Materialize()
    {
        lock (_gate)
        {
            if (_hasMoved || _isDisposed)
            {
                return false;
            }

            var files = ListFiles();
            var real = create(target => Copy(files, target));
            Dictionary<MovingFile, IDiskFile> reopened = [];
            try
            {
                // A file that was deleted while it was open has no path, and stays in memory.
                foreach (var file in _open.Where(file => files.ContainsKey(file.Current)))
                {
                    reopened[file] = file.Reopen(real, files[file.Current]);
                }
            }
            catch
            {
                reopened.Values.ToList().ForEach(static file => file.Dispose());
                real.Dispose();
                throw;
            }

            foreach (var (file, moved) in reopened)
            {
                file.Current = moved;
            }

            real.Watch(_fail);
            _open.Clear();
            _disk = real;
            _hasMoved = true;
            return true;
        }
    }

    public IDiskFile Open(string path, bool create = false) => Open(disk => disk.Open(path, create), static (disk, now) => disk.Open(now));

    public IDiskFile OpenUncached(string path) => Open(disk => disk.OpenUncached(path), static (disk, now) => disk.OpenUncached(now));

    public IDiskFile OpenUnbuffered(string path) => Open(disk => disk.OpenUnbuffered(path), static (disk, now) => disk.OpenUnbuffered(now));

    public bool Exists(string path) => _disk.Exists(path);

    public long LengthOf(string path) => _disk.LengthOf(path);

    public IReadOnlyList<string> List(string directory) => _disk.List(directory);

    public bool TryReserve(string path, long bytes) => _hasMoved && _disk.TryReserve(path, bytes);

    public void Delete(string path)
    {
        using var hold = Hold();
        _disk.Delete(path);
    }

    public void DeleteEmptyDirectory(string path) => _disk.DeleteEmptyDirectory(path);

    public void Rename(string source, string target)
    {
        using var hold = Hold();
        _disk.Rename(source, target);
    }

    public void CreateDirectory(string path)
    {
        using var hold = Hold();
        if (!_hasMoved)
        {
            _directories.Add(path);
        }

        _disk.CreateDirectory(path);
    }

    // A change that came before the move is made durable by the move, and a later one finds the real disk here.
    public void SyncDirectory(string path) => _disk.SyncDirectory(path);

    public void SyncAll() => _disk.SyncAll();

    public void Watch(Action<Exception> fail) => _fail = fail;

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _disk.Dispose();
        }
    }

    /// <summary>Keeps the move from happening during a change. After the move it costs nothing.</summary>
    private GateHold Hold() => new(_hasMoved ? null : _gate);

    private IDiskFile Open(Func<IDisk, IDiskFile> open, Func<IDisk, string, IDiskFile> reopen)
    {
        using var hold = Hold();
        if (_hasMoved)
        {
            return open(_disk);
        }

        var file = new MovingFile(this, open(_disk), reopen);
        _open.Add(file);
        return file;
    }

    /// <summary>The files in memory with their present paths. A <see cref="MemoryDisk"/> has one object for each file, however often it is opened.</summary>
    private Dictionary<IDiskFile, string> ListFiles() => _directories.Prepend(string.Empty)
        .SelectMany(directory => _disk.List(directory).Select(name => directory.Length == 0 ? name : $"{directory}/{name}"))
        .Where(_disk.Exists)
        .ToDictionary(path => _disk.Open(path));

    private void Copy(Dictionary<IDiskFile, string> files, IDisk target)
    {
        foreach (var directory in _directories)
        {
            target.CreateDirectory(directory);
        }

        var buffer = new byte[64 << 10];
        foreach (var (source, path) in files)
        {
            using var copy = target.Open(path, create: true);
            for (var offset = 0L; source.Read(buffer, offset) is > 0 and var length; offset += length)
            {
                copy.Write(buffer.AsSpan(0, length), offset);
            }

            copy.Sync();
        }

        foreach (var directory in _directories.Append(string.Empty))
        {
            target.SyncDirectory(directory);
        }
    }

    private readonly ref struct GateHold
    {
        private readonly Lock? _gate;

        public GateHold(Lock? gate) => (_gate = gate)?.Enter();

        public void Dispose() => _gate?.Exit();
    }

    /// <summary>A file that was opened in memory, and goes on as the real file after the move.</summary>
    private sealed class MovingFile(DeferredDisk disk, IDiskFile inMemory, Func<IDisk, string, IDiskFile> reopen) : IDiskFile
    {
        private volatile IDiskFile _current = inMemory;

        public IDiskFile Current
        {
            get => _current;
            set => _current = value;
        }

        public long Length => _current.Length;

        public IDiskFile Reopen(IDisk real, string path) => reopen(real, path);

        public int Read(Span<byte> buffer, long offset) => _current.Read(buffer, offset);

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            using var hold = disk.Hold();
            _current.Write(bytes, offset);
        }

        public void Sync() => _current.Sync();

        public void BeginWriteBack(long offset, long length) => _current.BeginWriteBack(offset, length);

        public void SetLength(long length)
        {
            using var hold = disk.Hold();
            _current.SetLength(length);
        }

        public void Extend(long length)
        {
            using var hold = disk.Hold();
            _current.Extend(length);
        }

        public void Dispose()
        {
            lock (disk._gate)
            {
                disk._open.Remove(this);
                _current.Dispose();
            }
        }
    }
}
