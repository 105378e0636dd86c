using System.Buffers.Binary;
using System.Text;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Import.JetStreamCluster;

/// <summary>
/// One server's copy of the Raft log of a group: its newest snapshot, and the blocks with the entries after it. Each message of those blocks has its index as
/// its sequence, and this payload:
/// <code>
///   leader, 8 bytes; u64 each: term, commit, previous term, previous index; u16 number of entries
///   for each entry: u32 length, u8 type, data
/// </code>
/// </summary>
internal sealed class RaftLog
{
    private const int PeerIdBytes = 8;
    private const byte Normal = 0;
    private const byte OldSnapshot = 1;
    private const byte Snapshot = 6;

    /// <summary>The highest type of entry that nats-server 2.15 has.</summary>
    private const byte NewestType = 7;

    private readonly NatsFolder _folder;
    private readonly List<BlockFile> _blocks;
    private readonly ulong _snapshotIndex;
    private readonly byte[]? _snapshot;

    public RaftLog(NatsFolder groups, string group, StoreKeys keys)
    {
        _folder = groups.Open(group);
        _blocks = BlockFile.AllIn(_folder.Open("msgs"), group, keys);
        var (snapshots, hash) = (_folder.Open("snapshots"), new HighwayHash(group));
        foreach (var name in snapshots.Files.Where(static name => name.StartsWith("snap.", StringComparison.Ordinal)))
        {
            // Term, index, the peers with their length, the state, a hash. One that a kill has cut short did not replace any entries yet.
            if (snapshots.Read(name) is { Length: >= 20 + HighwayHash.Size } file
                && hash.Compute(file.AsSpan(..^HighwayHash.Size)) == BinaryPrimitives.ReadUInt64LittleEndian(file.AsSpan(^HighwayHash.Size)))
            {
                var reader = new FieldReader(file.AsSpan(..^HighwayHash.Size));
                var end = (Term: reader.ReadUInt64(), Index: reader.ReadUInt64());
                reader.Read(reader.ReadUInt32());
                (End, _snapshotIndex, _snapshot) = end.CompareTo(End) > 0 ? (end, end.Index, reader.Rest.ToArray()) : (End, _snapshotIndex, _snapshot);
            }
        }

        FindEnd();
    }

    /// <summary>
    /// Term and index of the last entry. The copy that is furthest by these has every committed entry, if it is among a majority of the copies. It is the one
    /// that nats-server would elect, and would then commit the rest of.
    /// </summary>
    public (ulong Term, ulong Index) End { get; private set; }

    /// <summary>The ids of the servers in a group, as one of them has noted them last.</summary>
    /// <exception cref="InvalidDataException">The file is missing or damaged.</exception>
    public static List<string> ReadPeers(NatsFolder group)
    {
        var reader = new FieldReader(group.Read("peers.idx"));
        var peers = new List<string>();
        reader.ReadUInt32();
        for (var count = reader.ReadUInt32(); count > 0; count--)
        {
            peers.Add(Encoding.ASCII.GetString(reader.Read(PeerIdBytes)));
        }

        return peers;
    }

    /// <summary>Whether this log has as entries all that the files beside another copy of it may lack. A snapshot does not show deletions.</summary>
    public bool Covers(RaftLog? other) => other is not null && _snapshotIndex <= other._snapshotIndex;

    public Damage DamageOf(string reason) => _folder.DamageIn("msgs", reason);

    /// <summary>Reads the snapshot and the entries after it, without those that only change the group itself.</summary>
    /// <exception cref="InvalidDataException">An entry is malformed.</exception>
    public IEnumerable<LogEntry> Read(Action<Damage> report)
    {
        if (_snapshot is not null)
        {
            yield return new LogEntry(_snapshot, IsSnapshot: true);
        }

        var last = _snapshotIndex;

        // nats-server 2.9 may write a snapshot of index 0, and drop the first entry with it, which only names the peers.
        var spared = _snapshot is not null && last == 0 ? 1UL : 0;
        foreach (var file in _blocks)
        {
            using var block = file.Load();
            block.Damage.ForEach(report);
            for (var place = 0; place < block.Count; place++)
            {
                if (block[place] is not { IsMessage: true, Sequence: var index } || index <= last)
                {
                    continue;
                }

                if (index > Math.Max(last, spared) + 1)
                {
                    report(file.DamageAt(0, $"the entries {last + 1} to {index - 1} of the Raft log are missing"));
                }

                last = index;
                foreach (var entry in Split(block[place].Payload))
                {
                    yield return entry;
                }
            }
        }
    }

    private static List<LogEntry> Split(ReadOnlySpan<byte> payload)
    {
        var reader = new FieldReader(payload);
        var entries = new List<LogEntry>();
        reader.Read(PeerIdBytes + (4 * sizeof(ulong)));
        for (var count = reader.ReadUInt16(); count > 0; count--)
        {
            switch (reader.Read(reader.ReadUInt32()))
            {
                case [(Normal or OldSnapshot or Snapshot) and var type, .. var data]:
                    entries.Add(new LogEntry(data.ToArray(), type != Normal));
                    break;
                case [> NewestType and var unknown, ..]:
                    throw new InvalidDataException($"it has an entry of type {unknown}, which is not known");
            }
        }

        return entries;
    }

    private void FindEnd()
    {
        foreach (var file in Enumerable.Reverse(_blocks))
        {
            using var block = file.Load();
            for (var place = block.Count - 1; place >= 0; place--)
            {
                if (block[place] is { IsMessage: true, Payload.Length: >= PeerIdBytes + sizeof(ulong) } record)
                {
                    End = record.Sequence > _snapshotIndex ? (BinaryPrimitives.ReadUInt64LittleEndian(record.Payload[PeerIdBytes..]), record.Sequence) : End;
                    return;
                }
            }
        }
    }
}

/// <summary>A snapshot of a group's state, or an operation, whose first byte says which.</summary>
internal sealed record LogEntry(byte[] Data, bool IsSnapshot)
{
    public Operation Operation => Data.Length > 0 ? (Operation)Data[0] : throw new InvalidDataException("an entry is empty");

    public ReadOnlySpan<byte> Body => Data.AsSpan(1);

    public InvalidDataException Unknown() => new($"it has an entry of kind {Data[0]}, which is not known");
}

/// <summary>The operations in the logs of a JetStream cluster, by nats-server's numbers.</summary>
internal enum Operation : byte
{
    AssignStream,
    AssignConsumer,
    RemoveStream,
    RemoveConsumer,
    Message,
    Purge,
    DeleteMessage,
    Delivered,
    Acknowledged,
    AssignCompressedConsumer,
    Skip,
    UpdateStream,
    AddRequest,
    RemoveRequest,
    CompressedMessage,
    DeleteRange,
    BatchMessage,
    BatchCommit,
    Reset,
}
