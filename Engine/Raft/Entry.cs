namespace Bayou.Raft;

/// <summary>One entry of the replicated log. The data is held by reference: the proposer must not change it afterwards.</summary>
public readonly record struct Entry(ulong Index, ulong Term, EntryKind Kind, ReadOnlyMemory<byte> Data)
{
    /// <summary>Bytes of an entry beyond its data when messages and pages are limited by size.</summary>
    public const int OverheadBytes = 24;

    /// <summary>Bytes that this entry counts against the limits on messages and pages.</summary>
    public ulong SizeBytes => (ulong)Data.Length + OverheadBytes;

    /// <summary>Whether the entry changes the membership.</summary>
    public bool IsConfChange => Kind != EntryKind.Normal;
}

/// <summary>Kinds of entries for the core. The application sees all of them.</summary>
public enum EntryKind : byte
{
    /// <summary>Data of the application; empty data is the entry a leader writes at the start of its term.</summary>
    Normal,

    /// <summary>A membership change of a single replica, encoded by <see cref="Membership.ConfChange.Encode"/>.</summary>
    ConfChange,

    /// <summary>A membership change that may go through a joint configuration; empty data leaves the joint configuration.</summary>
    ConfChangeV2,
}
