using Bayou.Storage.Disk;

namespace Bayou.Storage.Segments;

/// <summary>
/// A segment being imported, gathered in its own file with all bytes at their final offsets. The file itself shows how far it is intact, so an import can
/// resume after a restart without any other record.
/// </summary>
internal sealed class StagedSegment
{
    private const int CopyBytes = 256 << 10;

    private readonly SegmentServices _services;
    private readonly ByteRanges _received = new();
    private bool _isInherited;
    private SparseIndex? _index;

    /// <summary>Stages a whole segment, or the part of an unsealed segment from <paramref name="from"/> on, where a frame begins.</summary>
    public StagedSegment(SegmentServices services, SegmentKey key, SegmentInfo info, long from = 0) =>
        (_services, Key, Info, From) = (services, key, info, from);

    public SegmentKey Key { get; }

    /// <summary>Describes the segment as it will be when complete.</summary>
    public SegmentInfo Info { get; }

    public long From { get; }

    /// <summary>True if the reported damage was a passing read error and is not on the disk. Nothing is fetched then, and no file is staged.</summary>
    private bool IsEmpty => From == Info.Length;

    public IEnumerable<SegmentRange> Missing =>
        _received.Gaps(From, Info.Length).Select(gap => new SegmentRange(Key.First, gap.Start, gap.End - gap.Start, Key.Generation));

    /// <summary>Reuses the intact frames at the start of an earlier import's staged file; returns the offset where they end.</summary>
    public long Resume()
    {
        var wholeBytes = _services.Disk.Exists(Key.StagedPath) ? Walk().WholeBytes : From;
        Receive(From, wholeBytes);
        _isInherited = wholeBytes > From;
        return wholeBytes;
    }

    /// <summary>Copies the beginning of a shorter version of the segment. The copied bytes must have been found intact.</summary>
    public void Adopt(SegmentReader source, long wholeBytes)
    {
        using var target = OpenToWrite();
        Copy(source, target, 0, wholeBytes);
        Receive(0, wholeBytes);
        _isInherited = true;
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        if (offset < From || offset + bytes.Length > Info.Length)
        {
            throw new ArgumentOutOfRangeException(nameof(offset), offset, $"Segment {Key.First} takes bytes {From}..{Info.Length}.");
        }

        using var file = OpenToWrite();
        file.Write(bytes, offset);
        Receive(offset, offset + bytes.Length);

        // Left to the one sync at the end of an import, a gigabyte would hold up every journal on this disk for as long as it takes to write.
        var (from, to) = (RoundToPiece(offset), RoundToPiece(offset + bytes.Length));
        if (from < to)
        {
            file.BeginWriteBack(from, to - from);
        }
    }

    /// <summary>
    /// Checks the staged bytes. Throws <see cref="StorageCorruptException"/> if they do not match the manifest. The bytes from the bad offset on are then
    /// missing again, or all bytes if a part was found locally and not fetched.
    /// </summary>
    public void Verify()
    {
        if (IsEmpty)
        {
            return;
        }

        var walk = Walk();
        if (walk.Damage is { } damage)
        {
            Reject(walk.WholeBytes, damage.Offset, damage.Reason);
        }

        if (From == 0 && walk.ToInfo(Info.IsSealed) != Info)
        {
            Reject(0, 0, "the segment is whole and not the one that the manifest names");
        }

        _index = walk.Index;
    }

    /// <summary>Finishes a verified segment, adding the footer if it is sealed.</summary>
    public void Finish()
    {
        if (IsEmpty)
        {
            return;
        }

        using var file = _services.Disk.Open(Key.StagedPath);
        file.SetLength(Info.Length);
        if (Info.IsSealed)
        {
            file.Write(SegmentFooter.Encode(Key, Info, _index!), Info.Length);
        }
    }

    /// <summary>Writes the verified part into <paramref name="target"/>.</summary>
    public void CopyTo(IDiskFile target)
    {
        if (IsEmpty)
        {
            return;
        }

        using var file = _services.Disk.Open(Key.StagedPath);
        Copy((_, buffer, offset) => file.Read(buffer, offset), target, From, Info.Length);
    }

    private static long RoundToPiece(long offset) => offset - (offset % WriteBack.PieceBytes);

    /// <summary>Opens the staged file. Its folder is created together with it, because a checkpoint removes empty folders.</summary>
    private IDiskFile OpenToWrite()
    {
        if (!_services.Disk.Exists(Key.StagedPath))
        {
            _services.Disk.CreateDirectory(SegmentKey.StagedRoot);
            _services.Disk.CreateDirectory(SegmentKey.StagedFolderOf(Key.Group));
        }

        return _services.Disk.Open(Key.StagedPath, create: true);
    }

    private void Reject(long wholeBytes, long offset, string reason)
    {
        _received.RemoveFrom(_isInherited ? From : wholeBytes);
        _isInherited = false;
        throw new StorageCorruptException(Key.StagedPath, offset, reason);
    }

    private void Copy(SegmentReader source, IDiskFile target, long from, long to)
    {
        var buffer = new byte[CopyBytes];
        for (var offset = from; offset < to;)
        {
            var part = buffer.AsSpan(0, (int)Math.Min(buffer.Length, to - offset));
            if (source(Key, part, offset) < part.Length)
            {
                throw new StorageCorruptException(Key.Path, offset, "the file became shorter while it was copied");
            }

            target.Write(part, offset);
            offset += part.Length;
        }
    }

    private SegmentWalk Walk()
    {
        using var file = _services.Disk.Open(Key.StagedPath);
        var walk = new SegmentWalk(Key, (_, buffer, offset) => file.Read(buffer, offset), _services.Options.ReadChunkBytes, From);
        walk.Advance(Info.Length);
        return walk;
    }

    private void Receive(long start, long end)
    {
        if (start < end)
        {
            _received.Add(start, end);
        }
    }
}
