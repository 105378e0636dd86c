using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Grains.Backups;

/// <summary>
/// Calls the silos that hold the pins of a backup. A silo that does not answer counts as one that has lost its pins: the result is null or false. This silo is
/// called directly, since a standalone server has no name by which Orleans could find it.
/// </summary>
internal sealed class PinHolders(ReplicaHost host, IGrainFactory grains, SiloDirectory silos, StreamingOptions options, TimeProvider time)
{
    /// <summary>The names of the silos that are up.</summary>
    public string[] Present =>
        [.. host.Services.Peers.Current.Silos.Values.Select(static silo => silo.Name).Append(Own).Distinct().Where(IsUp).Order(StringComparer.Ordinal)];

    /// <summary>The name of a silo that is up and knows no pins; null if there is none.</summary>
    public string? Older => host.Services.Peers.Current.Silos
        .Where(silo => host.Services.Level.KnownBy(silo.Key) < FormatLevels.Moments && host.Services.Liveness.IsAlive(silo.Key))
        .Select(static silo => silo.Value.Name).Min(StringComparer.Ordinal);

    private string Own => host.Services.Peers.Current.OwnName;

    private TimeSpan ShortTimeout => CallTimes.Of(time).StepTimeout / 2;

    private TimeSpan ReadTimeout => CallTimes.Of(time).Timeout * 0.8;

    public Task<bool> KeepAsync(string silo, string backup) =>
        AskAsync(silo, ShortTimeout, () => Task.FromResult(host.Pins.Keep(backup)), grain => grain.KeepAsync(backup));

    public Task<PausedReplica[]?> PauseAsync(string silo, string backup, int round) =>
        AskAsync(silo, ShortTimeout, () => host.Pins.PauseAsync(backup, round), grain => grain.PauseAsync(backup, round));

    public Task<bool> ResumeAsync(string silo, string backup, int round) =>
        AskAsync(silo, ShortTimeout, () => Task.FromResult(host.Pins.Resume(backup, round)), grain => grain.ResumeAsync(backup, round));

    public Task<BatchBytes?> CaptureAsync(BackupPin pin, ulong group) => AskAsync(
        pin.Silo, ReadTimeout, () => Task.FromResult(host.Pins.FindState(pin.Backup, new GroupId(group))), grain => grain.CaptureAsync(pin.Backup, group));

    public Task<BatchBytes?> ReadAsync(BackupPin pin, ulong group, ulong first, ulong last) => AskAsync(
        pin.Silo,
        ReadTimeout,
        () => host.Pins.ReadBatchesAsync(pin.Backup, new GroupId(group), first, last, options.BackupReadBytes),
        grain => grain.ReadAsync(pin.Backup, group, first, last));

    /// <summary>Tells all silos from time to time that a backup is at work, since one large stream may take longer than their pins would last.</summary>
    public async Task KeepAllAsync(string backup)
    {
        if (host.Pins.KeepAndIsDue(backup))
        {
            await Task.WhenAll(Present.Select(silo => KeepAsync(silo, backup)));
        }
    }

    public Task ReleaseAllAsync(string backup) => Task.WhenAll(Present.Select(silo =>
        AskAsync(silo, ShortTimeout, () => Task.FromResult(host.Pins.Release(backup)), grain => grain.ReleaseAsync(backup))));

    private bool IsUp(string silo) => silo == Own || (silos.Find(silo) is not null && !host.AbsentPeers.Contains(silo, StringComparer.Ordinal));

    private async Task<T?> AskAsync<T>(string silo, TimeSpan timeout, Func<Task<T?>> askOwn, Func<IBackupGrain, Task<T?>> ask)
    {
        if (silo == Own)
        {
            return await askOwn();
        }

        Task<T?>? asked = null;
        try
        {
            asked = IsUp(silo) ? ask(grains.GetGrain<IBackupGrain>(silo)) : null;
            return asked is null ? default : await asked.WaitAsync(timeout, time);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            asked?.Ignore();
            return default;
        }
    }
}

/// <summary>The place of a channel's pin.</summary>
/// <param name="Backup">The backup's id.</param>
/// <param name="Silo">The name of the silo that holds the pin.</param>
internal readonly record struct BackupPin(string Backup, string Silo)
{
    /// <summary>Null for a channel that is not pinned.</summary>
    public static BackupPin? Parse(string? text) => text?.Split('/', 2) is [var backup, var silo] ? new BackupPin(backup, silo) : null;

    public override string ToString() => $"{Backup}/{Silo}";
}
