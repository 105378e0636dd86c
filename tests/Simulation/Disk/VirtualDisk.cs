using Bayou.Simulation.Engine;

namespace Bayou.Simulation.Disk;

/// <summary>
/// The disk of one machine. It outlives the processes that <see cref="Mount"/> it, remembers what was not synced, and has faults: <see cref="DiskFaults"/>
/// for writes and syncs, <see cref="DiskRot"/> for data at rest.
/// </summary>
public sealed class VirtualDisk
{
    public VirtualDisk(string name, Random random)
        : this(name, random, new NameTable())
    {
    }

    private VirtualDisk(string name, Random random, NameTable names)
    {
        Name = name;
        Random = random;
        Names = names;
    }

    public string Name { get; }

    /// <summary>Faults of the next changes.</summary>
    public DiskFaults Faults { get; } = new();

    /// <summary>Average duration of a sync, and its variation. Default none.</summary>
    public TimeSpan SyncTime { get; set; }

    /// <summary>Size in bytes. Default 1 GiB.</summary>
    public long Capacity { get; set; } = 1 << 30;

    /// <summary>Bytes that other programs use.</summary>
    public long ForeignBytes { get; set; }

    /// <summary>Number of changes so far.</summary>
    public long ChangeCount { get; internal set; }

    internal NameTable Names { get; }

    internal ReadFaults ReadFaults { get; } = new();

    internal Random Random { get; }

    /// <summary>Free bytes.</summary>
    public long FreeBytes => Math.Max(0, Capacity - UsedBytes - ForeignBytes);

    /// <summary>Bytes that the files use.</summary>
    public long UsedBytes => Names.Files.Sum(static pair => pair.Value.SectorCount * (long)FileContent.SectorBytes);

    /// <summary>Whether a reader got wrong data from an undamaged medium.</summary>
    public bool HasSpoiledReads => ReadFaults.HaveSpoiled;

    /// <summary>Cancels the armed faults of reads.</summary>
    public void StopSpoilingReads() => ReadFaults.Clear();

    /// <summary>Opens the disk for a new process.</summary>
    /// <param name="wait">Called on the thread that syncs, with the time that the sync takes.</param>
    /// <param name="powerFailed">Called when the power goes in the middle of a change, before that throws.</param>
    public DiskMount Mount(Action<TimeSpan>? wait = null, Action? powerFailed = null) => new(this, wait, powerFailed);

    /// <summary>
    /// Cuts the power. Data that were not synced survive as a whole, not at all, or sector by sector and name by name; each case is equally likely.
    /// </summary>
    public void LosePower()
    {
        var mood = Random.Next(4);
        bool Survives() => mood == 0 || (mood > 1 && Random.Next(2) == 0);
        foreach (var file in Names.Contents)
        {
            file.LosePower(Survives);
        }

        Names.LosePower(Survives);
        ReadFaults.Clear();
    }

    /// <summary>Copy of the disk as it would be if the power failed now and everything not synced were lost.</summary>
    public VirtualDisk CloneDurable() => new(Name, new Random(0), Names.CloneDurable());

    /// <summary>Replaces this disk by one with the content of an older image.</summary>
    public VirtualDisk RestoredFrom(VirtualDisk image)
    {
        ArgumentNullException.ThrowIfNull(image);
        return new VirtualDisk(Name, Random, image.Names.CloneDurable()) { SyncTime = SyncTime, Capacity = Capacity };
    }

    /// <summary>Takes over all files of another disk in one durable step, as the rename of a directory would. What was not synced in them stays so.</summary>
    public void MoveIn(VirtualDisk filled)
    {
        ArgumentNullException.ThrowIfNull(filled);
        foreach (var (path, file) in filled.Names.All)
        {
            Names.Add(path, file);
        }

        Names.SyncAll();
        ChangeCount += filled.ChangeCount;
    }

    internal bool HasRoomFor(FileContent file, long length) =>
        ForeignBytes == 0 || length - (file.SectorCount * (long)FileContent.SectorBytes) <= FreeBytes;

    internal void SyncAll()
    {
        foreach (var file in Names.Contents)
        {
            file.Sync();
        }

        Names.SyncAll();
    }

    internal TimeSpan DrawSyncTime() => Random.Exponential(SyncTime * Faults.Slowness);
}
