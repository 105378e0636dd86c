namespace Bayou.Import.JetStream;

/// <summary>The files below nats-server's folder <c>jetstream</c>, on this machine or on another. Paths are relative, with slashes. Any thread.</summary>
public interface IStoreFiles
{
    /// <summary>Names the place of the files to the operator.</summary>
    string Name { get; }

    /// <exception cref="IOException">The folder cannot be read.</exception>
    IReadOnlyList<StoreEntry> List(string folder);

    /// <summary>Fills the target with the bytes of a file from an offset on.</summary>
    /// <exception cref="IOException">The file cannot be read, or is too short.</exception>
    void Read(string path, long offset, Span<byte> target);

    /// <summary>When a file was last written, in Unix nanoseconds; null if that is not known. A copy of the file may have a later time.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    long? TimeOf(string path);
}

public readonly record struct StoreEntry(string Name, bool IsFolder, long Length);

/// <summary>A folder of nats-server's store, as it was when it was listed. One that does not exist is empty.</summary>
internal sealed class NatsFolder
{
    /// <summary>A file is read whole. The largest ones are the indexes of streams with many millions of subjects.</summary>
    private const int MaxFileBytes = 1 << 30;

    private readonly IStoreFiles _files;
    private readonly Dictionary<string, StoreEntry> _entries;

    public NatsFolder(IStoreFiles files)
        : this(files, string.Empty, exists: true)
    {
    }

    private NatsFolder(IStoreFiles files, string path, bool exists)
    {
        (_files, Path) = (files, path);
        _entries = (exists ? files.List(path) : []).ToDictionary(static entry => entry.Name, StringComparer.Ordinal);
    }

    public string Path { get; }

    public IEnumerable<string> Folders => Names(areFolders: true);

    public IEnumerable<string> Files => Names(areFolders: false);

    public bool Has(string name) => _entries.ContainsKey(name);

    public NatsFolder Open(string name) => new(_files, PathOf(name), _entries.GetValueOrDefault(name).IsFolder);

    /// <summary>Bytes of a file; 0 if there is none.</summary>
    public long LengthOf(string name) => _entries.GetValueOrDefault(name).Length;

    /// <inheritdoc cref="IStoreFiles.TimeOf"/>
    public long? TimeOf(string name) => _files.TimeOf(PathOf(name));

    /// <summary>Reads a file; null if there is none.</summary>
    /// <exception cref="InvalidDataException">The file is too large to be one of nats-server.</exception>
    public byte[]? Read(string name)
    {
        if (_entries.GetValueOrDefault(name) is not { Name: not null, IsFolder: false } file)
        {
            return null;
        }

        var bytes = new byte[file.Length <= MaxFileBytes ? file.Length : throw new InvalidDataException("it is too large")];
        Read(name, bytes);
        return bytes;
    }

    public void Read(string name, Span<byte> target) => _files.Read(PathOf(name), 0, target);

    /// <summary>Describes damage in one of the folder's files. Its path names account and stream.</summary>
    public Damage DamageIn(string name, string reason, long offset = 0) => new($"{_files.Name}/{PathOf(name)}", offset, reason);

    private string PathOf(string name) => Path.Length == 0 ? name : $"{Path}/{name}";

    private IEnumerable<string> Names(bool areFolders) =>
        _entries.Values.Where(entry => entry.IsFolder == areFolders).Select(static entry => entry.Name).Order(StringComparer.Ordinal);
}
