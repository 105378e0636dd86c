namespace Bayou.Grains.Replicas;

/// <summary>The pins of backups, made on first use.</summary>
public sealed partial class ReplicaHost
{
    private BackupPins? _pins;

    /// <summary>The channels that backups and snapshots keep readable on this silo.</summary>
    internal BackupPins Pins => LazyInitializer.EnsureInitialized(ref _pins, () => new BackupPins(_services, _workers, _channels));
}
