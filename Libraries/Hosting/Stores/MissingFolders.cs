namespace Bayou.Hosting.Stores;

/// <summary>The folders of a path that do not exist now. An attempt that makes them and then fails removes them again.</summary>
internal sealed class MissingFolders
{
    /// <summary>The deepest comes first.</summary>
    private readonly List<string> _paths = [];

    public MissingFolders(string directory)
    {
        var folder = new DirectoryInfo(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)));
        for (; folder is { Exists: false, Parent: { } parent }; folder = parent)
        {
            _paths.Add(folder.FullName);
        }

        Base = folder.FullName;
    }

    /// <summary>The deepest folder of the path that exists.</summary>
    public string Base { get; }

    /// <summary>Why no user could make the folders; null if nothing is in their way.</summary>
    public string? FindObstacle() => _paths.Find(File.Exists) is { } file ? $"The data directory {_paths[0]} cannot be made: {file} is a file." : null;

    /// <summary>Removes those that have stayed empty.</summary>
    public void Remove()
    {
        foreach (var path in _paths.TakeWhile(static path => Directory.Exists(path) && !Directory.EnumerateFileSystemEntries(path).Any()))
        {
            Directory.Delete(path);
        }
    }
}
