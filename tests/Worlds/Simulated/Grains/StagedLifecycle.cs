using Microsoft.Extensions.Logging.Abstractions;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>Orleans' own start and stop in stages, for a client or a grain. A grain that moves takes nothing along, and reads its state again.</summary>
internal sealed class StagedLifecycle() : LifecycleSubject(NullLogger.Instance), IGrainLifecycle, IClusterClientLifecycle
{
    public void AddMigrationParticipant(IGrainMigrationParticipant participant)
    {
    }

    public void RemoveMigrationParticipant(IGrainMigrationParticipant participant)
    {
    }
}
