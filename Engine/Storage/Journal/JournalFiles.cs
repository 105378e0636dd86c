using Bayou.Storage.Disk;
using static Bayou.Storage.Journal.JournalLayout;

namespace Bayou.Storage.Journal;

/// <summary>
/// Manages the journal's files: creates the next one, from a spare if there is one, and recycles those that a checkpoint has made obsolete. A file gets its
/// name only once it is filled and synced, so a journal file is never shorter than the data acknowledged in it.
/// </summary>
internal sealed class JournalFiles(IDisk disk, StorageOptions options)
{
    private const string SparePrefix = "spare-";
    private const string Unfinished = FolderName + "/new.tmp";

    /// <summary>Room for the batch that closes the file, plus the sector that stays free after it.</summary>
    private const long SmallestFileBytes = 2 * SectorBytes;

    private readonly Lock _gate = new();
    private readonly Queue<string> _spares = [];
    private IReadOnlyCollection<string> _damaged = [];

    /// <summary>Marks files in which damage was found: they are kept for the operator to inspect, and never used again.</summary>
    public void Distrust(IReadOnlyCollection<string> paths) => _damaged = paths;

    /// <summary>By how much a file grows at a time: less than usual where that would take most of what the disk has left.</summary>
    public long FillBytes =>
        Math.Clamp(disk.FreeBytes / 4 / SectorBytes * SectorBytes, SmallestFileBytes, options.JournalFillBytes);

    /// <summary>Takes note of spares that an earlier run left.</summary>
    public void FindSpares()
    {
        foreach (var name in disk.List(FolderName).Where(name => name.StartsWith(SparePrefix, StringComparison.Ordinal)))
        {
            _spares.Enqueue($"{FolderName}/{name}");
        }
    }

    /// <summary>Creates the journal file of this number durably, and opens it.</summary>
    public IDiskFile Create(ulong file)
    {
        var path = PathOf(file);
        if (TakeSpare() is { } spare)
        {
            disk.Rename(spare, path);
        }
        else
        {
            using (var fresh = disk.Open(Unfinished, create: true))
            {
                fresh.SetLength(0);
                fresh.Extend(FillBytes);
                fresh.Sync();
            }

            disk.Rename(Unfinished, path);
        }

        disk.SyncDirectory(FolderName);
        return disk.OpenUnbuffered(path);
    }

    /// <summary>Takes all files before <paramref name="first"/> out of the journal, keeping some as spares.</summary>
    public void Recycle(ulong first)
    {
        foreach (var name in disk.List(FolderName))
        {
            if (!TryParse(name, out var file) || file >= first)
            {
                continue;
            }

            var path = $"{FolderName}/{name}";
            if (_damaged.Contains(path))
            {
                QuarantineFolder.Move(disk, path);
                continue;
            }

            var spare = $"{FolderName}/{SparePrefix}{file:x16}.log";
            lock (_gate)
            {
                if (_spares.Count < options.SpareJournalFiles && disk.LengthOf(path) <= options.JournalFileBytes)
                {
                    disk.Rename(path, spare);
                    _spares.Enqueue(spare);
                    continue;
                }
            }

            disk.Delete(path);
        }
    }

    /// <summary>Deletes the spare files, and with them the old data that they still hold.</summary>
    public void RemoveSpares()
    {
        while (TakeSpare() is { } spare)
        {
            disk.Delete(spare);
        }
    }

    private string? TakeSpare()
    {
        lock (_gate)
        {
            return _spares.TryDequeue(out var spare) ? spare : null;
        }
    }
}
