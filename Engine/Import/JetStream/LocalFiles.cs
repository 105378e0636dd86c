using System.IO.Enumeration;
using System.Security.Cryptography;
using System.Text;

namespace Bayou.Import.JetStream;

/// <summary>nats-server's files in a directory of this machine. They are only ever opened for reading.</summary>
public sealed class LocalFiles : IStoreFiles
{
    private const string Folder = "jetstream";

    /// <summary>A folder at the top of a volume that is no account, and that only root may read.</summary>
    private const string RecoveredFiles = "lost+found";

    /// <summary>Names that begin with a dot count as hidden, and a folder that cannot be read must not pass for an empty one.</summary>
    private static readonly EnumerationOptions Everything = new() { AttributesToSkip = FileAttributes.None, IgnoreInaccessible = false };

    private LocalFiles(string root) => Name = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));

    /// <summary>The full path of the folder <c>jetstream</c>.</summary>
    public string Name { get; }

    /// <summary>Finds the data in a <c>store_dir</c>, or in the folder <c>jetstream</c> itself; null if there is no stream and no cluster.</summary>
    public static LocalFiles? Find(string directory) =>
        ((string[])[Path.Combine(directory, Folder), directory]).FirstOrDefault(HasData) is { } root ? new LocalFiles(root) : null;

    public IReadOnlyList<StoreEntry> List(string folder) =>
    [
        .. new FileSystemEnumerable<StoreEntry>(Resolve(folder), static (ref entry) => Describe(ref entry), Everything)
            .Where(entry => folder.Length > 0 || entry.Name != RecoveredFiles),
    ];

    public void Read(string path, long offset, Span<byte> target)
    {
        using var file = File.OpenHandle(Resolve(path), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        while (!target.IsEmpty)
        {
            var count = RandomAccess.Read(file, target, offset);
            offset += count > 0 ? count : throw new EndOfStreamException($"{Resolve(path)} has become shorter. Is nats-server still running?");
            target = target[count..];
        }
    }

    /// <summary>
    /// Sums up the names and sizes of the files with messages, settings and positions, to tell later whether nats-server has written again. Without
    /// <paramref name="withTimes"/> a copy of the directory has the same sum.
    /// </summary>
    public string Fingerprint(bool withTimes)
    {
        var files = new FileSystemEnumerable<string>(
            Name,
            (ref entry) => $"{entry.ToFullPath()[Name.Length..]} {entry.Length} "
                + (withTimes ? $"{entry.LastWriteTimeUtc.UtcTicks}" : entry.FileName is "o.dat" ? HashOf(entry.ToFullPath()) : ""),
            new EnumerationOptions { AttributesToSkip = FileAttributes.None, RecurseSubdirectories = true })
        {
            ShouldIncludePredicate = static (ref entry) => entry.FileName is "meta.inf" or "o.dat" || entry.FileName.EndsWith(".blk"),
        };
        var sum = files.Aggregate(UInt128.Zero, static (sum, file) => sum + BitConverter.ToUInt128(SHA256.HashData(Encoding.UTF8.GetBytes(file))));
        return sum.ToString("x32", provider: null);
    }

    /// <summary>The file of a consumer's progress may keep its size through any number of acks.</summary>
    private static string HashOf(string path) => Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)));

    /// <summary>The length of an entry that is a link is that of the link itself.</summary>
    private static StoreEntry Describe(ref FileSystemEntry entry) => new(
        entry.FileName.ToString(),
        entry.IsDirectory,
        entry.IsDirectory ? 0
        : entry.Attributes.HasFlag(FileAttributes.ReparsePoint) && File.ResolveLinkTarget(entry.ToFullPath(), returnFinalTarget: true) is FileInfo real
            ? real.Length
            : entry.Length);

    private static bool HasData(string root) => Directory.Exists(root) && Directory.EnumerateDirectories(root).Any(static account =>
        Directory.Exists(Path.Combine(account, "_js_", "_meta_"))
        || (Path.Combine(account, "streams") is var streams && Directory.Exists(streams) && Directory.EnumerateDirectories(streams).Any()));

    /// <summary>Paths may come from another server, and must not lead out of the folder.</summary>
    private string Resolve(string path) =>
        Path.GetFullPath(Path.Join(Name, path)) is var full && (full == Name || full.StartsWith(Name + Path.DirectorySeparatorChar, StringComparison.Ordinal))
            ? full
            : throw new IOException($"{path} is not in {Name}.");
}
