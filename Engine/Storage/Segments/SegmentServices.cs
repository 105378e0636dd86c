using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>Services that all channels of a silo share.</summary>
/// <param name="Disk">The disk.</param>
/// <param name="Options">Sizes.</param>
/// <param name="Policy">Whether a channel goes on with damage in its older messages.</param>
/// <param name="FaultFound">Told when damage was found, under the channel's lock.</param>
internal sealed record SegmentServices(IDisk Disk, StorageOptions Options, DamagePolicy Policy, Action<GroupId> FaultFound)
{
    private const int SpareSegments = 4;

    /// <summary>Changes when a server that was alone gets peers.</summary>
    public DamagePolicy Policy { get; set; } = Policy;

    /// <summary>Whether the disk has room for work that can wait: compactions and indexes.</summary>
    public bool HasSpareRoom => Disk.FreeBytes >= SpareSegments * Options.SegmentBytes;

    /// <summary>Told when a channel may have a sealed segment without an index, under the channel's lock.</summary>
    public Action<ChannelLog> IndexWanted { get; set; } = static _ => { };

    /// <summary>Told when a channel has a <see cref="CompactionOrder"/>.</summary>
    public Action<GroupId> Ordered { get; set; } = static _ => { };

    /// <summary>
    /// Called when a channel's files differ from those that the last checkpoint names, although nothing was journaled for it. The arguments are the group,
    /// whether this was an erasure, and the bytes of the replaced files.
    /// </summary>
    public Action<GroupId, bool, long> Compacted { get; set; } = static (_, _, _) => { };

    /// <summary>Blocks until all that was appended to the journal so far is durable.</summary>
    public Action WaitForJournal { get; set; } = static () => { };

    /// <summary>The format level that the store's identity names on the disk.</summary>
    public int Level { get; set; }

    public OpenFiles Files { get; } = new(Disk, Options.MaxOpenSegments);

    public TailCache Tails { get; } = new(Options.TailCacheBytes);

    public CondemnedFiles Condemned { get; } = new(Disk);
}
