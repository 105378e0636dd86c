namespace Bayou.Grains.Interfaces;

/// <summary>A cluster as a backup reads it, step by step, so that a caller can leave out what it has already.</summary>
public interface IBackupSource
{
    /// <summary>The channels and streams that match a pattern, in the order in which to save them.</summary>
    Task<ReadOnlyMemory<byte>> ListAsync(string pattern);

    /// <summary>The same, and pins them as they are at one moment. The list has an id for <see cref="ReleaseAsync"/>, unless a server is older.</summary>
    Task<ReadOnlyMemory<byte>> PinAsync(string pattern);

    /// <summary>The state of a channel under its pin, or without one as it is now; empty if the pin has ended, or the channel is gone.</summary>
    Task<ReadOnlyMemory<byte>> CaptureAsync(string channel, ulong group, string? pin = null);

    /// <summary>
    /// Some batches as they are stored, from the one with <paramref name="first"/> on; empty if none begins up to <paramref name="last"/>. If the pin has
    /// ended, these are the batches that the channel has now.
    /// </summary>
    Task<ReadOnlyMemory<byte>> ReadAsync(string channel, ulong group, ulong first, ulong last, string? pin = null);

    /// <summary>Ends the pins of a backup. Those that this does not reach end by themselves.</summary>
    Task ReleaseAsync(string backup);
}
