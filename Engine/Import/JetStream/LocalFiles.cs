using System.IO.Enumeration;
using System.Security.Cryptography;
using System.Text;
using Bayou.Records;
using Microsoft.Win32.SafeHandles;

namespace Bayou.Import.JetStream;

/// <summary>nats-server's files in a directory of this machine. They are only ever opened for reading.</summary>
public sealed class LocalFiles : IStoreFiles
{
    public const string Folder = "jetstream";

    /// <summary>A folder at the top of a volume that is no account, and that only root may read.</summary>
    private const string RecoveredFiles = "lost+found";

    /// <summary>Names that begin with a dot count as hidden, and a folder that cannot be read must not pass for an empty one.</summary>
    private static readonly EnumerationOptions Everything = new() { AttributesToSkip = FileAttributes.None, IgnoreInaccessible = false };

    private LocalFiles(string root, IReadOnlyList<string> nestedAccounts) =>
        (Name, NestedAccounts) = (Path.TrimEndingDirectorySeparator(Path.GetFullPath(root)), nestedAccounts);

    /// <summary>The full path of the folder <c>jetstream</c>.</summary>
    public string Name { get; }

    /// <inheritdoc cref="NatsDirectory.NestedAccounts"/>
    public IReadOnlyList<string> NestedAccounts { get; }

    /// <summary>Finds the data in a <c>store_dir</c>, or in the folder <c>jetstream</c> itself; null if there is no stream and no cluster.</summary>
    /// <exception cref="UnauthorizedAccessException">The folder <c>jetstream</c> has one that this user cannot read.</exception>
    public static LocalFiles? Find(string directory, params IReadOnlyList<string> nestedAccounts)
    {
        var usual = Path.Combine(directory, Folder);
        try
        {
            if (HasData(usual, nestedAccounts, ListsFolder))
            {
                return new LocalFiles(usual, nestedAccounts);
            }
        }
        catch (UnauthorizedAccessException exception)
        {
            throw new UnauthorizedAccessException(
                $"{Path.GetFullPath(usual)} may have streams of nats-server, and this user needs the right to read all of it: {exception.Message}", exception);
        }

        // The directory itself may have folders of other programs and users.
        return HasData(directory, nestedAccounts, static (parent, name) => Directory.Exists(Path.Combine(parent, name)))
            ? new LocalFiles(directory, nestedAccounts)
            : null;
    }

    public IReadOnlyList<StoreEntry> List(string folder) =>
    [
        .. new FileSystemEnumerable<StoreEntry>(Resolve(folder), static (ref entry) => Describe(ref entry), Everything)
            .Where(entry => folder.Length > 0 || entry.Name != RecoveredFiles),
    ];

    public void Read(string path, long offset, Span<byte> target)
    {
        using var file = Open(path);
        while (!target.IsEmpty)
        {
            var count = RandomAccess.Read(file, target, offset);
            offset += count > 0 ? count : throw new EndOfStreamException($"{Resolve(path)} has become shorter. Is nats-server still running?");
            target = target[count..];
        }
    }

    public long? TimeOf(string path)
    {
        // By its name, a link would have a time of its own.
        using var file = Open(path);
        return UnixTime.ToNanoseconds(new DateTimeOffset(File.GetLastWriteTimeUtc(file), TimeSpan.Zero));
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
            new EnumerationOptions { AttributesToSkip = FileAttributes.None, RecurseSubdirectories = true, IgnoreInaccessible = false })
        {
            ShouldRecursePredicate = static (ref entry) => entry.FileName is not RecoveredFiles,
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

    private static bool HasData(string root, IReadOnlyList<string> nestedAccounts, Func<string, string, bool> has) => Directory.Exists(root)
        && Directory.EnumerateDirectories(root).Concat(nestedAccounts.Select(account => Path.Join(root, account)).Where(Directory.Exists)).Any(account =>
            Path.GetFileName(account) != RecoveredFiles
            && ((has(account, "_js_") && has(Path.Combine(account, "_js_"), "_meta_"))
                || (has(account, "streams") && Directory.EnumerateDirectories(Path.Combine(account, "streams")).Any())));

    /// <summary>Throws where access is denied, which <see cref="Directory.Exists"/> does not.</summary>
    private static bool ListsFolder(string parent, string name) => Directory.EnumerateDirectories(parent, name).Any();

    private SafeFileHandle Open(string path) => File.OpenHandle(Resolve(path), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>Paths may come from another server, and must not lead out of the folder.</summary>
    private string Resolve(string path) =>
        Path.GetFullPath(Path.Join(Name, path)) is var full && (full == Name || full.StartsWith(Name + Path.DirectorySeparatorChar, StringComparison.Ordinal))
            ? full
            : throw new IOException($"{path} is not in {Name}.");
}
