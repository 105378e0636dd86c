using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces;

/// <summary>Takes backups of channels while they are in use. Any server of the cluster can do this.</summary>
public interface IBackupAdministration
{
    /// <summary>
    /// Writes the channels that match a pattern, one after the other, each in its state at that moment. If it throws, the output is not a valid backup, and a
    /// reader can detect that.
    /// </summary>
    Task WriteAsync(string pattern, Stream target, CancellationToken cancellation);

    /// <summary>Notes that a complete backup, which began at this time, is saved.</summary>
    Task<AdminResult> NoteSavedAsync(DateTimeOffset takenAt);
}
