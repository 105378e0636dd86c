using System.Runtime.InteropServices;

namespace Bayou.Storage.Disk;

/// <summary>
/// Has large writes leave the system's cache a piece at a time, ahead of the sync that makes them durable. A sync by itself gives the disk all of them at
/// once, and every publisher then waits behind them. No promise depends on this. Any thread.
/// </summary>
/// <param name="writePiece">Gives a range of a file to the disk, by path, offset and length, and waits for it.</param>
/// <param name="time">The clock.</param>
internal sealed class WriteBack(Action<string, long, long> writePiece, TimeProvider time)
{
    /// <summary>A sync of the journal waits for one such piece, which takes a disk a millisecond or two.</summary>
    public const int PieceBytes = 256 << 10;

    /// <summary>Smaller writes are those of quiet channels. There may be thousands, which would take long one by one.</summary>
    private const int LeastWriteBytes = 64 << 10;

    /// <summary>The pieces take longer on a slow disk and after an import. The sync then gets the rest, or the journal would fill up meanwhile.</summary>
    private static readonly TimeSpan LongestRun = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Dictionary<string, (long From, long To)> _cached = new(StringComparer.Ordinal);

    public void NoteWrite(string path, long offset, int length)
    {
        if (length < LeastWriteBytes)
        {
            return;
        }

        lock (_gate)
        {
            ref var range = ref CollectionsMarshal.GetValueRefOrAddDefault(_cached, path, out var isKnown);
            range = (isKnown ? Math.Min(range.From, offset) : offset, Math.Max(range.To, offset + length));
        }
    }

    public void NoteSync(string path)
    {
        lock (_gate)
        {
            _cached.Remove(path);
        }
    }

    /// <summary>Writes what was noted since the last call.</summary>
    public void Run()
    {
        Dictionary<string, (long From, long To)> files;
        lock (_gate)
        {
            (files, _cached) = (_cached, new(StringComparer.Ordinal));
        }

        var begun = time.GetTimestamp();
        foreach (var (path, (from, to)) in files)
        {
            for (var offset = from; offset < to && time.GetElapsedTime(begun) < LongestRun; offset += PieceBytes)
            {
                writePiece(path, offset, Math.Min(PieceBytes, to - offset));
            }
        }
    }
}
