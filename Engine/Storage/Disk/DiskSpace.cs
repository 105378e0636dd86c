namespace Bayou.Storage.Disk;

/// <summary>
/// Watches how full the disk is. A ballast file keeps some space in reserve. When a write finds no space, the ballast is deleted, so that the writes that
/// free space, such as a checkpoint after a trim, still fit.
/// </summary>
internal sealed class DiskSpace
{
    public const string BallastPath = "BALLAST";

    /// <summary>The ballast takes at most one part in this many of the disk; more would itself cause a shortage.</summary>
    private const int BallastShare = 100;

    /// <summary>Above this size the ballast grows by only one part in <see cref="LargeBallastShare"/> of the disk.</summary>
    private const long SmallBallastBytes = 24 << 20;

    private const int LargeBallastShare = 1000;

    /// <summary>Batches that may still be written, to the journal and then to segments, once publishes are refused.</summary>
    private const int BatchesUnderWay = 4;

    private const long LookEveryBytes = 4 << 20;
    private const int LookEveryBatches = 64;

    private readonly IDisk _disk;
    private readonly Action<string> _log;
    private readonly Lock _gate = new();
    private readonly long _ballastBytes;
    private readonly long _threshold;
    private readonly long _lookEveryBytes;
    private bool _isLow;
    private bool _isShort;
    private long _bytes;
    private int _batches;

    public DiskSpace(IDisk disk, StorageOptions options, Action<string> log)
    {
        _disk = disk;
        _log = log;
        if (disk.CapacityBytes > 0)
        {
            var wanted = options.AdmissionFreePercent == 0 ? 0 : (long)BatchesUnderWay * options.MaxBatchBytes;
            _threshold = Math.Max(disk.CapacityBytes / 100 * options.AdmissionFreePercent, wanted);

            // A store that may hold little has little to write when it makes room.
            var large = Math.Min(disk.CapacityBytes / LargeBallastShare, options.LimitBytes / BallastShare);
            _ballastBytes = Math.Min(options.BallastBytes, Math.Min(disk.CapacityBytes / BallastShare, Math.Max(SmallBallastBytes, large)));
        }

        _lookEveryBytes = Math.Min(LookEveryBytes, _threshold / BatchesUnderWay);
        _isLow = disk.FreeBytes < _threshold;

        // The first batch checks the free space again: by then BecameLow is set.
        _batches = LookEveryBatches;
        if (disk.LengthOf(BallastPath) > _ballastBytes)
        {
            disk.Delete(BallastPath);
        }

        TryRestoreBallast();
    }

    /// <summary>Called when publishes begin to be refused, so that all reclaimable space gets freed.</summary>
    public Action? BecameLow { get; init; }

    /// <summary>Whether free space is below the threshold. Cheap while false; queries the disk again while true.</summary>
    public bool IsLow
    {
        get
        {
            if (!Volatile.Read(ref _isLow))
            {
                return false;
            }

            Look();
            return Volatile.Read(ref _isLow);
        }
    }

    /// <summary>
    /// Whether free space fell below the threshold and is not yet clearly above it. For decisions that should not be reversed at once. Queries the disk
    /// each time.
    /// </summary>
    public bool IsShort
    {
        get
        {
            Look();
            return Volatile.Read(ref _isShort);
        }
    }

    /// <summary>Counts the bytes that the journal writes, and checks the free space now and then. For one thread.</summary>
    public void Count(long bytes)
    {
        _bytes += bytes;
        if (++_batches >= LookEveryBatches || _bytes >= _lookEveryBytes)
        {
            (_bytes, _batches) = (0, 0);
            Look();
        }
    }

    /// <summary>Frees the ballast for a write that found no space; false when there is none left.</summary>
    public bool TryGiveUpBallast()
    {
        lock (_gate)
        {
            if (!_disk.Exists(BallastPath))
            {
                return false;
            }

            // Not synced: the writer may hold a lock that readers wait for, and the space is free at once.
            _disk.Delete(BallastPath);
            Volatile.Write(ref _isLow, _threshold > 0);
            _log($"The disk is full. {BallastPath} was removed to make room; free some space.");
            return true;
        }
    }

    /// <summary>Creates the ballast file if it is missing and fits.</summary>
    public void TryRestoreBallast()
    {
        lock (_gate)
        {
            if (_ballastBytes > 0 && !_disk.Exists(BallastPath) && _disk.FreeBytes - _ballastBytes > _threshold)
            {
                _disk.TryReserve(BallastPath, _ballastBytes);
            }
        }
    }

    /// <summary>Checks the free space now.</summary>
    public void Look()
    {
        if (_threshold == 0)
        {
            return;
        }

        var free = _disk.FreeBytes;
        Volatile.Write(ref _isLow, free < _threshold);
        if (free < _threshold && !Interlocked.Exchange(ref _isShort, true))
        {
            _log($"This server takes no messages: the disk has {free.InMebibytes()} left, and {_threshold.InMebibytes()} stay free for everything else. "
                + (_disk.CapacityBytes < 2 * _threshold ? $"With {_disk.CapacityBytes.InMebibytes()} in all it is too small." : "Free some space."));
            BecameLow?.Invoke();
        }
        else if (free > _threshold + (_threshold / 4))
        {
            // The margin keeps a disk that hovers at the threshold from logging a line each time it crosses.
            Volatile.Write(ref _isShort, false);
        }
    }
}
