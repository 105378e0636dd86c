using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces;

/// <summary>Operator actions on the live migration of another server's channels and streams, through this process's current silo.</summary>
public interface ILiveMigrationAdministration
{
    /// <summary>Reports the progress of the copies.</summary>
    Task<MirrorSummary> DescribeAsync();

    /// <summary>
    /// Finishes the migration of one channel, or of all channels and streams: clients publish here from now on, and durables are taken over. Without
    /// <paramref name="force"/> it is refused while something is missing here, or clients are still connected to the other server. It may be repeated.
    /// </summary>
    Task<AdminResult> FinishAsync(string? channel, bool force, bool dryRun);

    /// <summary>The same for one stream, with its account in front: it gets its subjects, its limits and the other server's consumers.</summary>
    Task<AdminResult> FinishStreamAsync(string stream, bool force, bool dryRun);
}
