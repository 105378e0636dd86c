using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>The file system of the operator's machine, which never loses power. Paths are absolute.</summary>
internal sealed class SharedFiles
{
    private readonly SortedDictionary<string, SharedFile> _files = new(StringComparer.Ordinal);
    private readonly HashSet<string> _folders = new(StringComparer.Ordinal);

    public SharedFiles() => MakeFolder(Root);

    /// <summary>A folder that exists from the start.</summary>
    public string Root { get; } = "/backups";

    public static string FolderOf(string path) => path[..Math.Max(0, path.LastIndexOf('/'))];

    public bool IsFolder(string path) => path.Length == 0 || _folders.Contains(path);

    public SharedFile? Find(string path) => _files.GetValueOrDefault(path);

    public IEnumerable<KeyValuePair<string, SharedFile>> Below(string folder) =>
        _files.Where(pair => pair.Key.StartsWith(folder + "/", StringComparison.Ordinal));

    public void MakeFolder(string path)
    {
        if (!IsFolder(path))
        {
            MakeFolder(FolderOf(path));
            _folders.Add(_files.ContainsKey(path) ? throw new IOException($"The file '{path}' already exists.") : path);
        }
    }

    /// <summary>Creates a file or empties it, and locks it for a process.</summary>
    public SharedFile Create(string path, VirtualProcess writer)
    {
        var file = Find(path) ?? new SharedFile();
        file.RequireFree(path);
        Put(path, file);
        file.Writer = writer;
        file.Bytes.Clear();
        return file;
    }

    public void Move(string source, string target)
    {
        Put(target, Find(source) ?? throw new FileNotFoundException($"Could not find file '{source}'.", source));
        _files.Remove(source);
    }

    /// <summary>Copies a file, or a folder with all below it.</summary>
    public void Copy(string source, string target)
    {
        foreach (var (path, file) in Find(source) is { } single ? [KeyValuePair.Create(source, single)] : Below(source).ToList())
        {
            var (copy, copyPath) = (new SharedFile(), target + path[source.Length..]);
            copy.Bytes.AddRange(file.Bytes);
            MakeFolder(FolderOf(copyPath));
            Put(copyPath, copy);
        }
    }

    public void Delete(string path) => _files.Remove(path);

    private void Put(string path, SharedFile file) => _files[path] =
        IsFolder(path) ? throw new IOException($"Is a directory : '{path}'")
        : IsFolder(FolderOf(path)) ? file
        : throw new DirectoryNotFoundException($"Could not find a part of the path '{path}'.");
}

/// <summary>Content of a file. An open stream keeps it after its name is gone.</summary>
internal sealed class SharedFile
{
    public List<byte> Bytes { get; } = [];

    /// <summary>Process that has locked it. As with the system's locks, the end of the process frees the file.</summary>
    public VirtualProcess? Writer { get; set; }

    public void RequireFree(string path)
    {
        if (Writer is { IsAlive: true })
        {
            throw new IOException($"The process cannot access the file '{path}' because it is being used by another process.");
        }
    }
}
