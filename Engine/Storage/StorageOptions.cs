namespace Bayou.Storage;

/// <summary>Sizes of the store. The defaults suit a server; tests use smaller ones.</summary>
public sealed record StorageOptions
{
    /// <summary>The journal may take one part in this many of the disk between two checkpoints. From 2 GiB up the default sizes apply.</summary>
    private const int JournalShare = 32;

    private const int SmallestJournalFileBytes = 64 << 10;

    /// <summary>
    /// The newest format level. Level 1 is what the first release writes; <c>FormatLevels</c> says what the others add. A feature whose entries, states or
    /// files an older server cannot read takes the next level.
    /// </summary>
    public const int NewestLevel = 5;

    /// <summary>The newest format level that this server knows. Default <see cref="NewestLevel"/>; tests use their own levels.</summary>
    public int Level { get; init; } = NewestLevel;

    /// <summary>A store for which this is false refuses damage, whatever the policy: no peer could repair it. Default null, so that the policy holds.</summary>
    public Func<StoreSurvey, bool>? HasHadPeers { get; init; }

    /// <summary>The journal moves on to a new file at this size, in bytes. Default 64 MiB.</summary>
    public long JournalFileBytes { get; init; } = 64 << 20;

    /// <summary>A journal file begins with this many zeros, and grows by as many at most, in bytes; a multiple of 4 KiB. Default 4 MiB.</summary>
    public long JournalFillBytes { get; init; } = 4 << 20;

    /// <summary>How much is journaled between two checkpoints, in bytes: what a restart has to read. Default 64 MiB.</summary>
    public long CheckpointBytes { get; init; } = 64 << 20;

    /// <summary>
    /// The journal's size limit, in bytes. Once it is reached for lack of completed checkpoints, <see cref="SiloStore.IsNearlyFull"/> asks for publishes to
    /// be refused. Default 1 GiB.
    /// </summary>
    public long MaxJournalBytes { get; init; } = 1 << 30;

    /// <summary>Bytes that may be acknowledged and not synced yet; further writes wait for their sync. Default 8 MiB.</summary>
    public long MaxUnsyncedBytes { get; init; } = 8 << 20;

    /// <summary>Old journal files kept for reuse. Default 2.</summary>
    public int SpareJournalFiles { get; init; } = 2;

    /// <summary>A group commit takes no further write beyond this size, in bytes. Default 1 MiB.</summary>
    public int MaxBatchBytes { get; init; } = 1 << 20;

    /// <summary>
    /// A channel that brings this many bytes to one group commit has them written once, into its segment, for the price of a second sync. 0 for never.
    /// Default 128 KiB, which takes a disk of 125 MB/s about as long as that sync.
    /// </summary>
    public long BurstBytes { get; init; } = 128 << 10;

    /// <summary>A channel starts a new segment at this size, in bytes. It must be the same on all replicas. Default 16 MiB.</summary>
    public long SegmentBytes { get; init; } = 16 << 20;

    /// <summary>
    /// A channel's segments are compacted once this share of the full segments is deleted, in percent. Default 40. At 0 every segment is compacted once, even
    /// without deletions.
    /// </summary>
    public int CompactionPercent { get; init; } = 40;

    /// <summary>A channel's appends are written to its segment when this many bytes have gathered. Default 256 KiB.</summary>
    public int SegmentWriteBytes { get; init; } = 256 << 10;

    /// <summary>Segment files open at a time, over all channels. Default 512.</summary>
    public int MaxOpenSegments { get; init; } = 512;

    /// <summary>Newest batches kept in memory for subscribers, in bytes, over all channels. Default 32 MiB.</summary>
    public long TailCacheBytes { get; init; } = 32 << 20;

    /// <summary>How much a reader of old messages fetches at a time, in bytes. Default 64 KiB, which stays out of the large object heap.</summary>
    public int ReadChunkBytes { get; init; } = 64 << 10;

    /// <summary>Space kept in reserve for a full disk, in bytes, at most; a small disk or limit gets less. 0 for none. Default 256 MiB.</summary>
    public long BallastBytes { get; init; } = 256 << 20;

    /// <summary>The most that the store's owner lets it hold, in bytes; the reserve follows it. Default: no limit.</summary>
    public long LimitBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// <see cref="SiloStore.IsNearlyFull"/> is true when less than this percentage of the disk is free, or less than four times
    /// <see cref="MaxBatchBytes"/>, whichever is more; 0 for never. Default 5.
    /// </summary>
    public int AdmissionFreePercent { get; init; } = 5;

    /// <summary>Identity given to a new data directory; null for a random one.</summary>
    public Guid? NewSiloId { get; init; }

    /// <summary>Number that tells this start from others of the same epoch; null for a random one.</summary>
    public ushort? StartNonce { get; init; }

    /// <summary>These options with the journal's sizes reduced to fit a disk of the given capacity; 0 means a disk that never gets full.</summary>
    internal StorageOptions For(long capacityBytes)
    {
        var file = capacityBytes == 0 ? JournalFileBytes : Math.Max(SmallestJournalFileBytes, capacityBytes / JournalShare / 4096 * 4096);
        return file >= JournalFileBytes
            ? this
            : this with
            {
                JournalFileBytes = file,
                JournalFillBytes = Math.Min(JournalFillBytes, file),
                CheckpointBytes = Math.Min(CheckpointBytes, file),
                MaxUnsyncedBytes = Math.Min(MaxUnsyncedBytes, file / 4),
            };
    }

    /// <summary>Throws <see cref="ArgumentException"/> that lists every value out of range.</summary>
    public void Validate()
    {
        var errors = new List<string>();
        Require(JournalFillBytes >= 8192 && JournalFillBytes % 4096 == 0, "JournalFillBytes must be a multiple of 4096, at least 8192");
        Require(JournalFileBytes >= JournalFillBytes && JournalFileBytes % 4096 == 0, "JournalFileBytes must be a multiple of 4096, at least JournalFillBytes");
        Require(CheckpointBytes > 0, "CheckpointBytes must be positive");
        Require(MaxJournalBytes >= JournalFileBytes, "MaxJournalBytes must be at least JournalFileBytes");
        Require(MaxUnsyncedBytes is >= 0 and <= 128 << 20, "MaxUnsyncedBytes must be from 0 to 128 MiB");
        Require(BallastBytes >= 0, "BallastBytes must not be negative");
        Require(AdmissionFreePercent is >= 0 and <= 90, "AdmissionFreePercent must be from 0 to 90");
        Require(SpareJournalFiles >= 0, "SpareJournalFiles must not be negative");
        Require(MaxBatchBytes is >= 4096 and <= 64 << 20, "MaxBatchBytes must be from 4 KiB to 64 MiB");
        Require(BurstBytes >= 0, "BurstBytes must not be negative");
        Require(SegmentBytes is >= 8192 and <= 1 << 30, "SegmentBytes must be from 8 KiB to 1 GiB");
        Require(CompactionPercent is >= 0 and <= 100, "CompactionPercent must be from 0 to 100");
        Require(SegmentWriteBytes > 0, "SegmentWriteBytes must be positive");
        Require(MaxOpenSegments > 0, "MaxOpenSegments must be positive");
        Require(TailCacheBytes >= 0, "TailCacheBytes must not be negative");
        Require(ReadChunkBytes >= 4096, "ReadChunkBytes must be at least 4096");
        if (errors.Count > 0)
        {
            throw new ArgumentException(string.Join("; ", errors));
        }

        void Require(bool condition, string error)
        {
            if (!condition)
            {
                errors.Add(error);
            }
        }
    }
}

/// <summary>Policies for acknowledged data that a store cannot read.</summary>
public enum DamagePolicy
{
    /// <summary>
    /// The store refuses to open, names file and offset, and changes nothing. For a silo that holds the only replica: an operator has to bring the file back.
    /// </summary>
    Refuse = 0,

    /// <summary>
    /// The store opens, returns the data that can be trusted, and reports per group what may be missing. For a silo whose groups can be repaired from
    /// replicas elsewhere.
    /// </summary>
    Report = 1,
}
