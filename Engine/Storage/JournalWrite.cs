using System.Runtime.InteropServices;
using Bayou.Records;

namespace Bayou.Storage;

/// <summary>
/// Write of one group to the journal, all or nothing. Its owner fills it, appends it, and may fill it again once <see cref="Completed"/> was called.
/// </summary>
public sealed class JournalWrite
{
    private List<PlannedFrame>? _planned;
    private List<FrameReference>? _references;

    public GroupId Group { get; set; }

    /// <summary>The first write of a group on this silo.</summary>
    public bool GroupCreated { get; set; }

    /// <summary>The last write of a group on this silo.</summary>
    public bool GroupDeleted { get; set; }

    public StoredHardState? HardState { get; set; }

    /// <summary>
    /// Snapshot that replaces all that the group had, before <see cref="Entries"/> are added. The channel's segments must be in place: see
    /// <see cref="SegmentImport.Complete"/>.
    /// </summary>
    public StoredSnapshot? Snapshot { get; set; }

    /// <summary>Entries in order, without gaps.</summary>
    public List<JournalEntry> Entries { get; } = [];

    /// <summary>Called on the writer's thread after the sync that covers this write. It must be short and must not throw.</summary>
    public Action<JournalWrite>? Completed { get; set; }

    /// <summary>Free for the owner's use.</summary>
    public object? State { get; set; }

    internal JournalWrite? Next { get; set; }

    internal Journal.JournalCommand Command { get; init; }

    internal int EncodedBytes { get; set; }

    internal byte[] EncodedSnapshot { get; set; } = [];

    /// <summary>Number of the quarantine that the group's files are moved to, if this is the last write before that; otherwise 0.</summary>
    internal uint Quarantine { get; init; }

    internal GroupFault? Fault { get; init; }

    /// <summary>The log in which the <see cref="Planned"/> frames lie, until the journal has decided about them; otherwise null.</summary>
    internal ChannelLog? PlannedIn { get; set; }

    /// <summary>Frames that some of the entries will get, in order.</summary>
    internal ReadOnlySpan<PlannedFrame> Planned => CollectionsMarshal.AsSpan(_planned);

    /// <summary>References that are journaled instead of some of the entries, in order.</summary>
    internal ReadOnlySpan<FrameReference> References => CollectionsMarshal.AsSpan(_references);

    internal long EntryBytes
    {
        get
        {
            var bytes = 0L;
            foreach (ref readonly var entry in CollectionsMarshal.AsSpan(Entries))
            {
                bytes += entry.Data.Length;
            }

            return bytes;
        }
    }

    internal void Plan(ChannelLog log, in PlannedFrame frame)
    {
        PlannedIn = log;
        (_planned ??= []).Add(frame);
    }

    internal void Refer(in FrameReference reference)
    {
        (_references ??= []).Add(reference);
        EncodedBytes += FrameReference.Bytes - reference.Length;
    }

    /// <summary>Empties the write for its next use; group, callback and state stay.</summary>
    public void Clear()
    {
        GroupCreated = false;
        GroupDeleted = false;
        HardState = null;
        Snapshot = null;
        EncodedSnapshot = [];
        Entries.Clear();
        PlannedIn = null;
        _planned?.Clear();
        _references?.Clear();
    }
}

/// <summary>One entry of a group's replicated log. <paramref name="Kind"/> belongs to the group's owner.</summary>
public readonly record struct JournalEntry(ulong Index, ulong Term, byte Kind, ReadOnlyMemory<byte> Data);

/// <summary>Kinds of journal records.</summary>
public enum JournalRecordKind : byte
{
    None = 0,

    /// <summary>An entry of the group's replicated log. It replaces every entry of the same or a higher index before it.</summary>
    Entry = 1,

    /// <summary>Term, vote and commit index; the last one counts.</summary>
    HardState = 2,

    /// <summary>The silo has a replica of the group from here on.</summary>
    GroupCreated = 3,

    /// <summary>The silo's replica of the group is gone, with its messages. The group may be created here again.</summary>
    GroupDeleted = 4,

    /// <summary>State and messages as of an index, from another replica. It replaces everything the group had.</summary>
    Snapshot = 5,

    /// <summary>Like <see cref="GroupDeleted"/>, but the messages were moved aside, and the group may be created here again.</summary>
    GroupQuarantined = 6,

    /// <summary>Recovery found that the group had lost data; the records that follow were written with that knowledge.</summary>
    Fault = 7,

    /// <summary>Like <see cref="Entry"/>, but the data are a <see cref="FrameReference"/>. Format level 3.</summary>
    Reference = 8,
}
