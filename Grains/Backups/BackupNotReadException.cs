namespace Bayou.Grains.Backups;

/// <summary>The place of a backup has not handed over a file. That says nothing against the file, so it must not be called damaged.</summary>
public sealed class BackupNotReadException(string message, IOException? cause = null) : IOException(message, cause)
{
    /// <summary>Whether the generation is not there. Reading takes no lock, so a newer backup may push it out at any time.</summary>
    public bool IsGone { get; init; }
}
