namespace Bayou.Grains.Backups;

/// <summary>The place of a backup has not handed over a file. That says nothing against the file, so it must not be called damaged.</summary>
public sealed class BackupNotReadException(IOException cause) : IOException(cause.Message, cause);
