using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// The pins of backups on the silo whose name is the key. Only silos that know <see cref="FormatLevels.Moments"/> have it. A backup is named by a random id.
/// </summary>
[Alias("Bayou.IBackupGrain")]
public interface IBackupGrain : IGrainWithStringKey
{
    /// <summary>Notes that the backup is still at work, so that its pins stay. Always true.</summary>
    [Alias("Keep")]
    Task<bool> KeepAsync(string backup);

    /// <summary>Stops the silo's channels for a moment, and moves the pins up to that state. Returns its replicas; null if it could not stop.</summary>
    [Alias("Pause")]
    Task<PausedReplica[]?> PauseAsync(string backup, int round);

    /// <summary>Ends the pause. True if it has lasted until now.</summary>
    [Alias("Resume")]
    Task<bool> ResumeAsync(string backup, int round);

    /// <summary>The state of a pinned channel; null if the pin has ended.</summary>
    [Alias("Capture")]
    Task<BatchBytes?> CaptureAsync(string backup, ulong group);

    /// <summary>Reads a pinned channel like <see cref="IChannelGrain.ReadMessagesAsync"/>; null if the pin has ended or cannot be read.</summary>
    [Alias("Read")]
    Task<BatchBytes?> ReadAsync(string backup, ulong group, ulong first, ulong last);

    /// <summary>Ends the backup's pins; false if it was not known.</summary>
    [Alias("Release")]
    Task<bool> ReleaseAsync(string backup);
}

/// <summary>A replica while its silo stood still.</summary>
/// <param name="Group">Its group.</param>
/// <param name="Term">The latest term that it knows.</param>
/// <param name="PinnedTerm">The term in which it leads, if the backup has pinned it; otherwise 0. The largest number if its channel has stopped.</param>
/// <param name="HasMessages">Whether the channel has ever had a message.</param>
[GenerateSerializer, Immutable, Alias("Bayou.PausedReplica")]
public readonly record struct PausedReplica(
    [property: Id(0)] ulong Group, [property: Id(1)] ulong Term, [property: Id(2)] ulong PinnedTerm, [property: Id(3)] bool HasMessages);
