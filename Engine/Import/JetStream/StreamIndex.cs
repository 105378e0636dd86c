using System.Buffers.Binary;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>
/// The notes of nats-server about the blocks of a stream: in <c>index.db</c> from 2.10 on, and before that in a file beside each block. Deletions by limits
/// are recorded nowhere else. It is written now and then, so after a kill it may lack the newest changes, but what it calls deleted is.
/// </summary>
internal sealed class StreamIndex
{
    public const string File = "index.db";

    private const byte Magic = 11;
    private const byte NewestVersion = 4;
    private const byte BlockMagic = 22;

    public long Messages { get; private init; }

    public long Bytes { get; private init; }

    /// <summary>The number of messages of the subject that has the most.</summary>
    public ulong MostOfOneSubject { get; private set; }

    public ulong FirstSequence { get; private init; }

    public ulong LastSequence { get; private set; }

    public long LastTimestamp { get; private set; }

    /// <summary>Number and last hash of the block that was being written; they tell whether anything was appended since.</summary>
    public (long Block, ulong Hash)? End { get; private set; }

    public Dictionary<long, IndexedBlock> Blocks { get; } = [];

    public SequenceBits Deleted { get; } = new();

    /// <summary>Reads <c>index.db</c>; null if it is damaged, as after a kill in the middle of its writing. The blocks can do without it.</summary>
    /// <param name="file">The content of the file.</param>
    /// <param name="stream">The stream's name.</param>
    /// <param name="key">Decrypts the file; null if it is plain.</param>
    /// <param name="takeSubject">Takes each subject with the number of its messages.</param>
    /// <exception cref="SourceException">It is of a newer version.</exception>
    public static StreamIndex? Read(ReadOnlySpan<byte> file, string stream, FileKey? key, Action<ReadOnlySpan<byte>, ulong>? takeSubject = null)
    {
        if (file.Length <= HighwayHash.Size
            || new HighwayHash(stream).Compute(file[..^HighwayHash.Size]) != BinaryPrimitives.ReadUInt64LittleEndian(file[^HighwayHash.Size..]))
        {
            return null;
        }

        try
        {
            var reader = new FieldReader(key is null ? file[..^HighwayHash.Size] : key.Cipher.Open(file[..^HighwayHash.Size]));
            return (reader.ReadByte(), reader.ReadByte()) switch
            {
                (Magic, > NewestVersion and var version) =>
                    throw new SourceException($"The {File} of stream {stream} has version {version}, and only those up to {NewestVersion} are known."),
                (Magic, > 0 and var version) => Read(ref reader, version, takeSubject),
                _ => null,
            };
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>
    /// Adds the file that nats-server 2.9 has beside a block. A purge of deleted messages leaves figures in it that contradict each other. Its first
    /// sequence and its list of deletions still hold, although nats-server drops the list at its next start.
    /// </summary>
    public void AddBlock(long number, ReadOnlySpan<byte> file)
    {
        if (file is not [BlockMagic, (1 or 2) and var version, .. var rest])
        {
            return;
        }

        try
        {
            var reader = new FieldReader(rest);
            var (messages, _, first, _) = (reader.ReadNumber(), reader.ReadNumber(), reader.ReadNumber() & ~BlockRecord.ErasedFlag, reader.ReadSigned());
            var (last, lastTime, count) = (reader.ReadNumber() & ~BlockRecord.ErasedFlag, reader.ReadSigned(), reader.ReadNumber());
            reader.ReadUInt64();
            var deleted = new SequenceBits();
            if (version == 2 && count > 0)
            {
                deleted.Add(ref reader);
            }

            for (var left = version == 1 ? count : 0; left > 0 && !reader.Rest.IsEmpty; left--)
            {
                deleted.Add(first + reader.ReadNumber());
            }

            if (messages == last + 1 - first - count && last < BlockRecord.TombstoneFlag)
            {
                Blocks.TryAdd(number, new IndexedBlock(first, last, messages, lastTime));
                Deleted.Add(deleted);
                (LastSequence, LastTimestamp) = last > LastSequence ? (last, lastTime) : (LastSequence, LastTimestamp);
            }
            else if (first <= last && last < BlockRecord.TombstoneFlag)
            {
                Blocks.TryAdd(number, new IndexedBlock(first, last, Messages: 0, lastTime));
                Deleted.Add(deleted);
            }
        }
        catch (InvalidDataException)
        {
            // A kill has cut it short. nats-server, too, then takes every record of the block for a message.
        }
    }

    private static StreamIndex? Read(ref FieldReader reader, byte version, Action<ReadOnlySpan<byte>, ulong>? takeSubject)
    {
        var index = new StreamIndex { Messages = (long)reader.ReadNumber(), Bytes = (long)reader.ReadNumber(), FirstSequence = reader.ReadNumber() };
        var firstTime = reader.ReadSigned();
        (index.LastSequence, index.LastTimestamp) = (reader.ReadNumber(), reader.ReadSigned());
        for (var subjects = reader.ReadNumber(); subjects > 0; subjects--)
        {
            // The number of a subject's messages, and its first and last block. Early versions leave the last one out where it must be the same.
            if (reader.Read(reader.ReadNumber()) is { IsEmpty: false } subject)
            {
                var count = reader.ReadNumber();
                takeSubject?.Invoke(subject, count);
                index.MostOfOneSubject = Math.Max(index.MostOfOneSubject, count);
                reader.SkipNumbers(count > 1 || version >= 4 ? 2 : 1);
            }
        }

        for (var blocks = reader.ReadNumber(); blocks > 0; blocks--)
        {
            var (number, _, first, _) = ((long)reader.ReadNumber(), reader.ReadNumber(), reader.ReadNumber(), reader.ReadSigned());
            var (last, lastTime, deleted) = (reader.ReadNumber(), firstTime + reader.ReadSigned(), reader.ReadNumber());

            // Version 2 has added the number of TTLs, and version 3 that of schedules.
            reader.SkipNumbers(Math.Min(version - 1, 2));
            if (deleted > 0)
            {
                index.Deleted.Add(ref reader);
            }

            index.Blocks[number] = new IndexedBlock(first, last, last < first || last - first < deleted ? 0 : last + 1 - first - deleted, lastTime);
        }

        index.End = ((long)reader.ReadNumber(), reader.ReadUInt64());
        return index is { Messages: >= 0, Bytes: >= 0, LastSequence: < BlockRecord.TombstoneFlag } ? index : null;
    }
}

/// <summary>The range of a block's messages; records before it are deleted.</summary>
internal readonly record struct IndexedBlock(ulong First, ulong Last, ulong Messages, long LastTimestamp);
