using System.Text.Json;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>
/// Judges messages that a stream once had, and that are in no block. nats-server removes an emptied block without a trace, and notes that in the index only
/// minutes later, or when it stops. No file says whether it was killed. So such messages may be lost unless settings, times or tombstones explain them.
/// </summary>
/// <param name="config">The settings of the stream.</param>
/// <param name="index">Its deleted messages include those of tombstones and of a Raft log.</param>
/// <param name="folder">The folder of the blocks.</param>
/// <param name="hasNewerWrites">Whether records may have been written since the index.</param>
/// <param name="now">In Unix nanoseconds. A message that has expired by then is no loss.</param>
internal sealed class LostMessages(JsonElement config, StreamIndex index, NatsFolder folder, bool hasNewerWrites, long now)
{
    /// <summary>The sequences whose TTLs are over, by the file that nats-server writes together with the index.</summary>
    private SequenceBits Expired => field ??= ReadExpired();

    /// <summary>Whether some of the messages may be lost.</summary>
    /// <param name="absent">The messages of a block, or of its end.</param>
    /// <param name="areOldest">Whether no block is left before them.</param>
    public bool AreAmong(IndexedBlock absent, bool areOldest)
    {
        if (absent.Messages == 0 || MayBeAcknowledged(absent) || MayBeDropped(areOldest) || MayHaveExpired(absent))
        {
            return false;
        }

        // The last message of a block gets no tombstone. That of the newest block does, and the others may go with that block.
        var isEmptied = hasNewerWrites && (index.Deleted.Contains(absent.Last) || (absent.Messages > 1 && !Undeleted(absent).Skip(1).Any()));
        return !isEmptied && !Undeleted(absent).All(Expired.Contains);
    }

    /// <summary>Each ack writes a tombstone, except the one that empties a block.</summary>
    private bool MayBeAcknowledged(IndexedBlock absent) => config.Text("retention") is "workqueue" or "interest" && (hasNewerWrites || absent.Messages == 1);

    /// <summary>Whether rollups or a limit may have removed them. Without newer writes only a limit can, if it was lowered below the index.</summary>
    private bool MayBeDropped(bool areOldest) =>
        (hasNewerWrites && config.Flag("allow_rollup_hdrs"))
        || MayHavePassed("max_msgs_per_subject", index.MostOfOneSubject)
        || (areOldest && (MayHavePassed("max_msgs", (ulong)index.Messages) || MayHavePassed("max_bytes", (ulong)index.Bytes)));

    private bool MayHavePassed(string limit, ulong indexed) => config.Number(limit) is > 0 and var most && (hasNewerWrites || indexed > (ulong)most);

    /// <summary>No file has the TTLs of messages that came after the index.</summary>
    private bool MayHaveExpired(IndexedBlock absent) => (config.Flag("allow_msg_ttl") && absent.First > index.LastSequence)
        || (config.Number("max_age") is > 0 and var age && absent.LastTimestamp <= now - age);

    private IEnumerable<ulong> Undeleted(IndexedBlock absent)
    {
        for (var sequence = absent.First; sequence <= absent.Last; sequence++)
        {
            if (!index.Deleted.Contains(sequence))
            {
                yield return sequence;
            }
        }
    }

    private SequenceBits ReadExpired()
    {
        var expired = new SequenceBits();
        try
        {
            var reader = new FieldReader(folder.Read("thw.db"));
            for (var count = reader.Rest is [1, ..] ? (reader.ReadByte(), Count: reader.ReadUInt64(), reader.ReadUInt64()).Count : 0; count > 0; count--)
            {
                if ((reader.ReadSigned(), reader.ReadNumber()) is var (end, sequence) && end <= now)
                {
                    expired.Add(sequence);
                }
            }
        }
        catch (InvalidDataException)
        {
            // A kill has cut it short. The rest explains nothing.
        }

        return expired;
    }
}
