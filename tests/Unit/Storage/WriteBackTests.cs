using Bayou.Storage.Disk;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Storage;

public sealed class WriteBackTests
{
    private const int Piece = WriteBack.PieceBytes;

    private readonly List<(string Path, long Offset, long Length)> _pieces = [];
    private readonly FakeTimeProvider _time = new();
    private readonly WriteBack _writeBack;

    public WriteBackTests() => _writeBack = new((path, offset, length) => _pieces.Add((path, offset, length)), _time);

    [Fact]
    public void LargeWrites_LeaveInPieces_Once()
    {
        _writeBack.NoteWrite("a", 4096 + Piece, Piece + 100);
        _writeBack.NoteWrite("a", 4096, Piece);

        _writeBack.Run();
        _writeBack.Run();

        Assert.Equal([("a", 4096, Piece), ("a", 4096 + Piece, Piece), ("a", 4096 + (2 * Piece), 100)], _pieces);
    }

    [Fact]
    public void SmallWrites_AndFilesThatWereSynced_AreLeftOut()
    {
        _writeBack.NoteWrite("quiet", 0, 1000);
        _writeBack.NoteWrite("burst", 0, Piece);
        _writeBack.NoteSync("burst");
        _writeBack.NoteWrite("burst", Piece, Piece);

        _writeBack.Run();

        Assert.Equal([("burst", Piece, Piece)], _pieces);
    }

    [Fact]
    public void SlowDisk_GetsPiecesForASecond()
    {
        _writeBack.NoteWrite("a", 0, 100 * Piece);
        _time.AutoAdvanceAmount = TimeSpan.FromMilliseconds(300);

        _writeBack.Run();

        Assert.Equal(3, _pieces.Count);
    }
}
