using System.Runtime.InteropServices;

namespace Bayou.Load.SideBySide;

/// <summary>The files in which a server of this tool keeps messages: the segments of Bayou, or the blocks of nats-server.</summary>
public sealed partial class MessageFiles(string folder)
{
    private const int ReadOnly = 0;
    private const int DontNeed = 4;

    private readonly Dictionary<string, long> _lengths = new(StringComparer.Ordinal);
    private long _rewritten;

    /// <summary>Bytes that compactions were seen to write since the first call: blocks that have shrunk, and segments with a generation in the name.</summary>
    public long CountRewritten()
    {
        foreach (var file in List().Where(static file => file.Exists))
        {
            var before = _lengths.GetValueOrDefault(file.FullName);
            _rewritten += file.Name.Contains('-', StringComparison.Ordinal) ? Math.Max(0, file.Length - before) : file.Length < before ? file.Length : 0;
            _lengths[file.FullName] = file.Length;
        }

        return _rewritten;
    }

    /// <summary>Syncs the large files of this moment, since only clean pages can be dropped. Returns what drops them from the page cache.</summary>
    public Action PrepareEviction()
    {
        List<string> paths = [.. List().Where(static file => file.Exists && file.Length >= 1 << 20).Select(static file => file.FullName)];
        paths.ForEach(static path => Use(path, Sync));
        return () => paths.ForEach(static path => Use(path, static file => Advise(file, offset: 0, length: 0, DontNeed)));
    }

    /// <summary>Opens a file without the lock that .NET would take, which could be in the way of the server.</summary>
    private static void Use(string path, Func<int, int> call)
    {
        var file = Open(path, ReadOnly);

        // The server removes the files of the warm-up's stream in its own time.
        if (file < 0 ? File.Exists(path) : (call(file) | Close(file)) != 0)
        {
            throw new LoadException($"{path} cannot be dropped from the page cache.");
        }
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fdatasync")]
    private static partial int Sync(int file);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(int file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int file);

    private IEnumerable<FileInfo> List() =>
        new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories).Where(static file => file.Extension is ".seg" or ".blk");
}
