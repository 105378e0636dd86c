using Bayou.Grains.Backups;

namespace Bayou.Silo.BackupPlaces;

/// <summary>The files and directories in which commands keep backups. They fail as real files do.</summary>
internal interface IBackupFiles
{
    bool IsFolder(string path);

    /// <summary>Whether a name is that of a link, a named pipe or a device.</summary>
    bool IsSpecial(string path) => false;

    /// <summary>A repository in a directory, which need not exist yet.</summary>
    IBackupFolder OpenFolder(string path);

    Stream OpenRead(string path);

    /// <summary>Creates a file, or empties it. No other command can open it until the stream is closed.</summary>
    Stream Create(string path);

    /// <summary>Gives a new file the permissions of the one that it will replace, if there is one and files have any.</summary>
    void CopyMode(string source, string target)
    {
    }

    /// <summary>Makes durable what was written to a stream from <see cref="Create"/>.</summary>
    void Sync(Stream file);

    /// <summary>Renames a file, in place of any file of the new name.</summary>
    void Replace(string source, string target);

    void Delete(string path);
}
