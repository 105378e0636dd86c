using System.IO.Hashing;
using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>
/// Writes a segment of packed batches. Each piece is synced as it is written, so that the next checkpoint has little to sync. The bytes depend only on the
/// records and the segment's name.
/// </summary>
internal sealed class PackedSegmentWriter : IDisposable
{
    /// <summary>A packed batch takes no further record beyond this size, since a reader has to read the whole batch to get one record.</summary>
    private const int FrameBytes = SegmentLayout.IndexSpacingBytes;

    private const int PieceBytes = 1 << 20;

    private readonly SegmentKey _key;
    private readonly ulong _logIndex;
    private readonly IDisk _disk;
    private readonly IDiskFile _file;
    private readonly XxHash128 _hash = new();
    private readonly SparseIndex _index = new(SegmentLayout.HeaderBytes);
    private readonly PackedBatchBuilder _builder = new();
    private byte[] _piece = new byte[PieceBytes];
    private int _pieceLength = SegmentLayout.HeaderBytes;
    private long _written;
    private ulong _next;
    private (long First, long Last) _frameTime;
    private (long First, long Last) _time;

    /// <param name="disk">The disk to write to.</param>
    /// <param name="key">Names the file, which is created or truncated.</param>
    /// <param name="logIndex">Log index of the last batch that the segment covers.</param>
    public PackedSegmentWriter(IDisk disk, SegmentKey key, ulong logIndex)
    {
        (_disk, _key, _logIndex, _next) = (disk, key, logIndex, key.First);
        _file = disk.Open(key.Path, create: true);
        _file.SetLength(0);
        SegmentLayout.WriteHeader(_piece, key);
    }

    /// <summary>Appends a record; returns the number of bytes that it adds.</summary>
    public int Add(in Record record, bool isCounted)
    {
        var before = _builder.Length;
        if (_builder.Count > 0 && before >= FrameBytes)
        {
            EndFrame(record.Sequence - 1);
            before = _builder.Length;
        }

        _frameTime = (_builder.Count == 0 ? record.Timestamp : _frameTime.First, record.Timestamp);
        _builder.Add(record, isCounted);
        return _builder.Length - before;
    }

    /// <summary>Seals the segment, which covers all sequences up to <paramref name="last"/>, and makes it durable.</summary>
    public SegmentInfo Complete(ulong last)
    {
        EndFrame(last);
        WritePiece();
        var info = new SegmentInfo(_key.First, last, _time.First, _time.Last, _logIndex, _written, IsSealed: true, Hash128.Of(_hash))
        {
            Generation = _key.Generation,
        };
        _file.Write(SegmentFooter.Encode(_key, info, _index), _written);
        _file.Sync();
        _disk.SyncDirectory(SegmentKey.FolderOf(_key.Group));
        return info;
    }

    public void Dispose() => _file.Dispose();

    private void EndFrame(ulong last)
    {
        var length = SegmentLayout.FrameHeaderBytes + _builder.Length;
        if (_pieceLength + length > _piece.Length)
        {
            WritePiece();
            _piece = length > _piece.Length ? new byte[length] : _piece;
        }

        var offset = _written + _pieceLength;
        var frame = _piece.AsSpan(_pieceLength, length);
        _builder.Build(frame[SegmentLayout.FrameHeaderBytes..], _next, last);
        SegmentLayout.SealFrame(frame, _key, offset, _logIndex);
        _index.Add(_next, _frameTime.First, offset);
        _time = (offset == SegmentLayout.HeaderBytes ? _frameTime.First : _time.First, _frameTime.Last);
        _pieceLength += length;
        (_next, _frameTime) = (last + 1, default);
    }

    private void WritePiece()
    {
        var piece = _piece.AsSpan(0, _pieceLength);
        _hash.Append(piece);
        _file.Write(piece, _written);
        _file.Sync();
        _written += _pieceLength;
        _pieceLength = 0;
    }
}
