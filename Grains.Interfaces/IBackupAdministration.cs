using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces;

/// <summary>Takes backups of channels while they are in use. Any server of the cluster can do this.</summary>
public interface IBackupAdministration
{
    /// <summary>
    /// Writes the channels that match a pattern, as they are at one moment. If it throws, the output is not a valid backup, and a reader can detect that.
    /// With <paramref name="mayLackStreams"/>, those whose servers are down are left out, and the backup's last part names them.
    /// </summary>
    Task WriteAsync(string pattern, bool mayLackStreams, Stream target, CancellationToken cancellation);

    /// <summary>Notes that a complete backup, which began at this time, is saved.</summary>
    Task<AdminResult> NoteSavedAsync(DateTimeOffset takenAt);
}
