using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>A file of records. On the disk it may be compressed as a whole, and then encrypted.</summary>
internal sealed class BlockFile
{
    /// <summary>Ends the name of the index that nats-server 2.9 has beside a block.</summary>
    public const string IndexExtension = ".idx";

    private const string Extension = ".blk";

    /// <summary>A block has up to 8 MiB, and one more message of up to 64 MiB.</summary>
    private const int MaxBytes = 80 << 20;

    private const byte S2 = 1;

    private readonly NatsFolder _folder;
    private readonly string _stream;
    private readonly StoreKeys _keys;
    private readonly byte[]? _content;

    /// <summary>Whether a load has found every record intact, so that the next one need not compute the hashes.</summary>
    private bool _isIntact;

    private BlockFile(NatsFolder folder, long number, string stream, StoreKeys keys, byte[]? content = null) =>
        (_folder, Number, _stream, _keys, _content) = (folder, number, stream, keys, content);

    public long Number { get; }

    /// <summary>Whether this is the newest block, whose last record a kill may have cut short.</summary>
    public bool IsLast { get; private set; }

    public long Length => _content?.Length ?? _folder.LengthOf(NameOf(Extension));

    public bool HasKey => _folder.Has(NameOf(".key"));

    private static ReadOnlySpan<byte> Compressed => "cmp"u8;

    /// <summary>The blocks in a folder, oldest first. With <see cref="IndexExtension"/>, those that have an index, whether or not they exist.</summary>
    public static List<BlockFile> AllIn(NatsFolder folder, string stream, StoreKeys keys, string extension = Extension)
    {
        var blocks = folder.Files
            .Select(name => name.EndsWith(extension, StringComparison.Ordinal) && name[0] != '0'
                && uint.TryParse(name.AsSpan(..^extension.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0)
            .Where(static number => number > 0)
            .Order()
            .Select(number => new BlockFile(folder, number, stream, keys))
            .ToList();
        blocks.FindLast(static block => block.Length > 0)?.IsLast = true;
        return blocks;
    }

    /// <summary>A block that is in no file. Its records have the hashes of block 0, which nats-server does not use.</summary>
    public static BlockFile Of(byte[] content, NatsFolder folder, string stream, StoreKeys keys) => new(folder, 0, stream, keys, content);

    public Damage DamageAt(long offset, string reason) => _folder.DamageIn(NameOf(Extension), reason, offset);

    /// <summary>Reads the index that nats-server 2.9 has beside the block; null if there is none, or the key does not open it.</summary>
    public byte[]? ReadIndex() => _folder.Read(NameOf(IndexExtension)) is not { } file ? null
        : !HasKey ? file
        : OpenKey() is { } key ? key.Cipher.Open(key.Nonce, file)
        : null;

    /// <summary>Reads the block and finds its intact records.</summary>
    /// <exception cref="SourceException">It is compressed in an unknown way.</exception>
    public LoadedBlock Load()
    {
        var block = new LoadedBlock();
        try
        {
            Fill(block);
            FindRecords(block);
        }
        catch (InvalidDataException exception)
        {
            block.Damage.Add(DamageAt(0, exception.Message));
        }

        return block;
    }

    private string NameOf(string extension) => string.Create(CultureInfo.InvariantCulture, $"{Number}{extension}");

    private FileKey? OpenKey() => _keys.Open(_folder.Read(NameOf(".key")) ?? [], string.Create(CultureInfo.InvariantCulture, $"{_stream}:{Number}"));

    private void Fill(LoadedBlock block)
    {
        if (_content is not null)
        {
            _content.CopyTo(block.Allocate(_content.Length));
            return;
        }

        var bytes = block.Allocate(Length <= MaxBytes ? (int)Length : throw new InvalidDataException("it is too large for a block"));
        if (bytes.IsEmpty)
        {
            return;
        }

        _folder.Read(NameOf(Extension), bytes);
        if (HasKey)
        {
            var key = OpenKey() ?? throw new InvalidDataException("its key file is damaged, or was written with another key");
            key.Cipher.Unmix(key.Nonce, bytes);
        }

        // The length of a record may spell the same three letters.
        if (bytes.StartsWith(Compressed) && !(BlockRecord.TryRead(bytes, out var first) && first.IsIntact(BlockRecord.HashOf(_stream, Number))))
        {
            Expand(block);
        }
    }

    /// <summary>After the mark come the algorithm and the size of the content. The hash of the last record stays outside the frames.</summary>
    private void Expand(LoadedBlock block)
    {
        var reader = new FieldReader(block.Bytes[Compressed.Length..].ToArray());
        if (reader.ReadByte() is not S2 and var algorithm)
        {
            throw new SourceException($"{DamageAt(0, $"it is compressed with algorithm {algorithm}, and only S2 is known")}.");
        }

        // The frames are asked instead, since nats-server 2.11 writes their compressed size here.
        reader.ReadNumber();
        var size = reader.Rest.Length < HighwayHash.Size ? 0 : S2Format.SizeOf(reader.Rest[..^HighwayHash.Size]) + HighwayHash.Size;
        if (size is 0 or > MaxBytes)
        {
            throw new InvalidDataException("the size of its compressed content is wrong");
        }

        var target = block.Allocate((int)size);
        reader.Rest[^HighwayHash.Size..].CopyTo(target[^HighwayHash.Size..]);
        if (S2Format.Expand(reader.Rest[..^HighwayHash.Size], target[..^HighwayHash.Size]) != target.Length - HighwayHash.Size)
        {
            throw new InvalidDataException("its compressed content is cut short");
        }
    }

    private void FindRecords(LoadedBlock block)
    {
        var bytes = block.Bytes;
        var hash = BlockRecord.HashOf(_stream, Number);

        // Damaged bytes may look like many long records, and the search for the next intact one must still end.
        var budget = (16L * bytes.Length) + (1 << 20);
        var (end, isTorn) = (0, false);
        for (var at = 0; at < bytes.Length && budget > 0;)
        {
            var fits = BlockRecord.TryRead(bytes[at..], out var record);
            if (fits && (_isIntact || record.IsIntact(hash)))
            {
                if (at > end)
                {
                    block.Damage.Add(DamageAt(end, $"{at - end} bytes before message {record.Sequence} cannot be read"));
                }

                block.Add(at);
                at = end = at + record.Length;
                continue;
            }

            // A write that was cut short leaves too few bytes, or zeros where the file has grown without its data.
            isTorn = at == end ? !fits || !bytes[(at + record.Length - HighwayHash.Size)..].ContainsAnyExcept((byte)0) : isTorn;
            budget -= fits ? record.Length : 0;
            at++;
        }

        if (end < bytes.Length && !(IsLast && isTorn && budget > 0))
        {
            block.Damage.Add(DamageAt(end, $"the last {bytes.Length - end} bytes cannot be read"));
        }

        _isIntact = end == bytes.Length && block.Damage.Count == 0;
    }
}

/// <summary>The intact records of a block. They are valid until it is disposed of.</summary>
internal sealed class LoadedBlock : IDisposable
{
    private byte[] _buffer = [];
    private int[] _starts = [];
    private int _length;

    public int Count { get; private set; }

    public List<Damage> Damage { get; } = [];

    public ReadOnlySpan<byte> Bytes => _buffer.AsSpan(0, _length);

    /// <summary>The bytes with which the block ends: the hash of its last record; 0 for an empty block.</summary>
    public ulong LastHash => _length < HighwayHash.Size ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(Bytes[^HighwayHash.Size..]);

    /// <summary>The sequence of the first record that is no tombstone; 0 if there is none.</summary>
    public ulong FirstSequence =>
        Enumerable.Range(0, Count).Select(place => this[place].IsTombstone ? 0 : this[place].Sequence).FirstOrDefault(static one => one > 0);

    public BlockRecord this[int place] =>
        BlockRecord.TryRead(Bytes[_starts[place]..], out var record) ? record : throw new InvalidOperationException("The block is disposed of.");

    /// <summary>Makes room for the content, in place of what was there.</summary>
    public Span<byte> Allocate(int length)
    {
        Dispose();
        (_buffer, _starts, _length) = (ArrayPool<byte>.Shared.Rent(length), ArrayPool<int>.Shared.Rent(length / BlockRecord.SmallestBytes), length);
        return _buffer.AsSpan(0, length);
    }

    public void Add(int start) => _starts[Count++] = start;

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        ArrayPool<int>.Shared.Return(_starts);
        (_buffer, _starts, _length, Count) = ([], [], 0, 0);
    }
}
