using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Orleans.Concurrency;

namespace Bayou.Grains.Backups;

/// <summary>Takes the calls of other silos for the pins on this one. Stateless.</summary>
[NamedSiloPlacement, Reentrant]
[GrainType("backup")]
public sealed class BackupGrain(ReplicaHost host, StreamingOptions options) : Grain, IBackupGrain
{
    public Task<bool> KeepAsync(string backup) => Task.FromResult(host.Pins.Keep(backup));

    public Task<PausedReplica[]?> PauseAsync(string backup, int round) => host.Pins.PauseAsync(backup, round);

    public Task<bool> ResumeAsync(string backup, int round) => Task.FromResult(host.Pins.Resume(backup, round));

    public Task<BatchBytes?> CaptureAsync(string backup, ulong group) => Task.FromResult(host.Pins.FindState(backup, new GroupId(group)));

    public Task<BatchBytes?> ReadAsync(string backup, ulong group, ulong first, ulong last) =>
        host.Pins.ReadBatchesAsync(backup, new GroupId(group), first, last, options.BackupReadBytes);

    public Task<bool> ReleaseAsync(string backup) => Task.FromResult(host.Pins.Release(backup));
}
