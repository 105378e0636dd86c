using System.Text;
using Bayou.Import;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Unit.Import;

/// <summary>The directory of a nats-server in memory, and the means to write its files.</summary>
internal sealed class NatsFiles(string name = "n1") : IStoreFiles
{
    public const string Stream = "$G/streams/S";

    public string Name => name;

    public SortedDictionary<string, byte[]> Files { get; } = new(StringComparer.Ordinal);

    public List<Damage> Damage { get; } = [];

    /// <summary>The size of the stream, as its index states it.</summary>
    public ulong IndexedBytes { get; init; }

    /// <summary>The number of messages of the subject <c>a</c>, as the index states it.</summary>
    public ulong IndexedOfSubject { get; init; }

    /// <summary>The time at which the files are read.</summary>
    public long Now { get; set; }

    /// <summary>The time of the files; by default long before the first message.</summary>
    public long? Written { get; set; } = long.MinValue;

    /// <summary>A file whose reads fail, as on a bad sector.</summary>
    public string? Unreadable { get; set; }

    public static byte[] Numbers(params ulong[] numbers)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        Array.ForEach(numbers, number => writer.Write7BitEncodedInt64((long)number));
        return bytes.ToArray();
    }

    /// <summary>A record of a block; its time is its sequence.</summary>
    public static byte[] Stored(int block, ulong sequence, string subject = "a", string header = "", byte[]? payload = null, string stream = "S")
    {
        using var bytes = new MemoryStream();
        var headers = Encoding.ASCII.GetBytes(header.Length == 0 ? "" : $"NATS/1.0\r\n{header}\r\n\r\n");
        BlockRecord.Write(bytes, sequence, (uint)sequence, Encoding.ASCII.GetBytes(subject), headers, payload ?? [1, 2, 3], BlockRecord.HashOf(stream, block));
        return bytes.ToArray();
    }

    public static byte[] BlockOf(int block, params ulong[] sequences) => [.. sequences.SelectMany(sequence => Stored(block, sequence))];

    public static byte[] Compress(byte[] block, bool namesPackedSize = false)
    {
        using var frames = new MemoryStream();
        frames.Write(S2Format.Start);
        S2Format.Write(frames, block.AsSpan(..^8));
        return [.. "cmp"u8, 1, .. Numbers((ulong)(namesPackedSize ? frames.Length : block.Length)), .. frames.ToArray(), .. block[^8..]];
    }

    public static byte[] Sign(string name, byte[] content) => [.. content, .. BitConverter.GetBytes(new HighwayHash(name).Compute(content))];

    /// <summary>The sequences of the messages that a stream has.</summary>
    public static List<ulong> SequencesOf(NatsStream stream, Action<Damage> report, long now = 0)
    {
        var sequences = new List<ulong>();
        stream.Messages?.Read(now, (in record, isGone) => sequences.AddRange(isGone ? [] : [record.Sequence]), report);
        return sequences;
    }

    public NatsFiles WithStream(string settings = "", string created = "2026-01-01T00:00:00Z")
    {
        var description = Files[$"{Stream}/meta.inf"] = Encoding.ASCII.GetBytes($$"""{"Created":"{{created}}","name":"S"{{settings}} }""");
        return With("meta.sum", Encoding.ASCII.GetBytes(Convert.ToHexStringLower(Sign("S", description)[^8..])));
    }

    public NatsFiles With(string path, byte[] content)
    {
        Files[$"{Stream}/{path}"] = content;
        return this;
    }

    /// <summary>Gives the files the latest time that still shows all messages after a sequence to be newer than the settings.</summary>
    public NatsFiles ChangedAfter(ulong sequence)
    {
        Written = (long)sequence - 1_000_000_000;
        return this;
    }

    /// <summary>Adds an index that knows the blocks as they are now, each with its first and last message.</summary>
    public NatsFiles WithIndex(byte version, params (ulong First, ulong Last)[] blocks) => With("msgs/index.db", Sign("S",
    [
        11, version, .. Numbers(blocks[^1].Last + 1 - blocks[0].First, IndexedBytes, blocks[0].First, 0, blocks[^1].Last, 0),
        .. IndexedOfSubject == 0 ? Numbers(0) : Numbers(1, 1, 'a', IndexedOfSubject, 1, 1), .. Numbers((ulong)blocks.Length),
        .. blocks.SelectMany(static (block, place) => Numbers((ulong)place + 1, 0, block.First, 0, block.Last, 0, 0, 0, 0)),
        .. Numbers((ulong)blocks.Length), .. Files[$"{Stream}/msgs/{blocks.Length}.blk"][^8..],
    ]));

    public NatsDirectory Open() => new(this, ["secret"], Damage.Add);

    public List<ulong> ReadSequences() => SequencesOf(Open().ReadStreams().Single(), Damage.Add, Now);

    public IReadOnlyList<StoreEntry> List(string folder) =>
    [
        .. Files.Where(file => folder.Length == 0 || file.Key.StartsWith(folder + "/", StringComparison.Ordinal))
            .Select(file => (Parts: file.Key[folder.Length..].TrimStart('/').Split('/'), file.Value.Length))
            .Select(static file => new StoreEntry(file.Parts[0], file.Parts.Length > 1, file.Length)).DistinctBy(static entry => entry.Name),
    ];

    public long? TimeOf(string path) => Written;

    public void Read(string path, long offset, Span<byte> target) =>
        (path == Unreadable ? throw new IOException("Input/output error") : Files[path]).AsSpan((int)offset, target.Length).CopyTo(target);
}
